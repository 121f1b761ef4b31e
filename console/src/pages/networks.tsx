/** Whole networks behind nodes: which node leads there, who is next, and what happened last. */
import { reads } from "../api/reads";
import type { Network } from "../api/types";
import { href } from "../base/address";
import { count, list, named } from "../base/format";
import { Ago } from "../parts/ago";
import { Empty, Head, With } from "../parts/page";
import { State } from "../parts/state";
import { Table } from "../parts/table";

const CAUSES: Record<string, string> = { created: "made so", moved: "moved by hand", taken_over: "took over", fenced: "the one before was fenced" };
const next = (n: Network): string[] => (n.node_names ?? []).filter((name) => name !== n.owner_name);

export const Networks = () => (
  <With reads={{ networks: reads.networks }}>
    {({ networks: { items } }) => {
      const still = items.filter((n) => n.state !== "running");
      return (
        <>
          <Head title="Networks" command="rap vpn list">
            {items.length === 0 ? "Whole networks that people reach through a node."
              : still.length === 0 ? `${count(items.length, "network")}, each led to by a node.`
              : `Nobody leads to ${named(still.map((n) => n.name), "network")} now.`}
          </Head>
          <Table label="Networks" rows={[...still, ...items.filter((n) => n.state === "running")]} id={(n) => n.id}
            to={(n) => href("resources", n.name)} empty={<NoNetwork />} columns={[
              { name: "Name", cell: (n) => n.name, under: (n) => `${n.network}${n.owner_name == null ? "" : ` by ${n.owner_name}`}` },
              { name: "Network", cell: (n) => (n.real_network == null ? n.network : `${n.real_network} as ${n.network}`) + (n.nat === "off" ? ", without NAT" : ""), wide: true },
              { name: "Led to by", cell: (n) => n.owner_name ?? "nobody", wide: true },
              { name: "State", cell: (n) => <>{n.state !== "running" && n.state !== "disabled" && <State of="unhealthy" />} <span class="note">{n.detail ?? n.state}</span></> },
              { name: "Next in line", cell: (n) => list(next(n)) || "nobody", wide: true },
              { name: "Last change", cell: (n) => <>{CAUSES[n.cause ?? ""] ?? n.cause} {n.owned_at != null && <Ago at={n.owned_at} />}</>, wide: true },
            ]} />
        </>
      );
    }}
  </With>
);

const NoNetwork = () => (
  <Empty title="No network is behind a node yet." command="rap vpn create office --network 10.20.0.0/16 --node N">
    People reach a whole network as if their computer were in it, and another node takes over when the first one fails.
  </Empty>
);
