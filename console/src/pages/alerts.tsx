/** What is wrong, since when, and what helps? */
import { muteAlert } from "../api/acts";
import { reads } from "../api/reads";
import type { Alert } from "../api/types";
import { count, duration, since } from "../base/format";
import { Ago } from "../parts/ago";
import { Alerts as AlertList, detailOf } from "../parts/matters";
import { ActButton } from "../parts/deciding";
import { Empty, Head, Section, With } from "../parts/page";
import { Table } from "../parts/table";

export const Alerts = () => (
  <With reads={{ open: reads.alerts("open"), over: reads.alerts("over") }}>
    {({ open, over }) => (
      <>
        <Head title="Alerts" command="rap alert list">
          {open.items.length === 0 ? "No alerts are firing." : `${count(open.items.length, "alert is", "alerts are")} firing.`}
        </Head>
        {open.items.length > 0 && (
          <Section title="Firing">
            <ul class="matters with-commands"><AlertList alerts={open.items} commands act={(a) => <ActButton act={muteAlert(a)} />} /></ul>
          </Section>
        )}
        <Section title="Resolved"><Past alerts={over.items} partial={over.next_cursor !== null} /></Section>
      </>
    )}
  </With>
);

const Past = ({ alerts, partial }: { alerts: Alert[]; partial: boolean }) => (
  <Table label="Resolved alerts" rows={alerts} partial={partial} id={(a) => a.id} empty={<Empty title="No recently resolved alerts" />} columns={[
    { name: "Alert", cell: (a) => a.title, under: detailOf },
    { name: "Details", cell: detailOf, wide: true },
    { name: "Resolved", cell: (a) => a.ended_at != null && <Ago at={a.ended_at} />, wide: true, end: true },
    { name: "Duration", cell: (a) => a.ended_at != null && duration(since(a.began_at) - since(a.ended_at)),
      sort: (a) => since(a.began_at) - since(a.ended_at ?? a.began_at), end: true },
  ]} />
);
