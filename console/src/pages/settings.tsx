/** The settings of the cluster. */
import { optional, reads, withPages } from "../api/reads";
import type { Cluster, Health, HttpsCertificate, Page } from "../api/types";
import { exact } from "../base/format";
import { caName, retryAcme, setUpAcme, turnOffAcme } from "../forms/acme";
import { editSettings, SETTINGS, settingsOf } from "../forms/cluster";
import { FormButton, PermittedAct } from "../forms/dialog";
import { AcmeProgress, nextAttempt, TrustedAddress } from "../guides/https";
import { trustedUrl } from "../guides/https_state";
import { Facts } from "../parts/facts";
import { Head, Section, With } from "../parts/page";
import { State } from "../parts/state";
import { Table } from "../parts/table";

const CERTIFICATE_PAGES = 8;
const HEALTH: Record<HttpsCertificate["state"], Health> = { pending: "unknown", valid: "healthy", expiring: "degraded", failed: "unhealthy", expired: "unhealthy" };

function Https({ cluster, certificates }: { cluster: Cluster; certificates: Page<HttpsCertificate> | null }) {
  const { acme = null } = cluster;
  const rows = certificates?.items ?? [];
  const url = trustedUrl(cluster, rows);
  return (
    <Section title="HTTPS certificates" note={<code>rap cluster certificates</code>}>
      <div class="https-settings">
        <Facts of={acme === null ? [["Automatic certificates (ACME)", "off"]] : [
          ["DNS name", acme.name], ["Certificate authority", caName(acme.directory)], ["Private root certificate", acme.private_ca && "set"],
          ["Contact email address", acme.email],
          ["Terms accepted", acme.accepted_at !== null && `${exact(acme.accepted_at)} by ${acme.accepted_by?.replace(/^user:/, "").replace(/^uid:0$/, "root").replace(/^init$/, "rap init")}`],
        ]} />
        {url !== null ? <TrustedAddress url={url} /> : acme !== null && <AcmeProgress acme={acme} cluster={cluster} certificates={rows} />}
        <Table label="Certificates" rows={rows} id={(c) => c.id} partial={certificates?.next_cursor != null} failing={(c) => c.problem != null} empty={null} columns={[
          { name: "Name", cell: (c) => c.name, under: (c) => [c.node_name, c.problem].filter(Boolean).join(" · ") },
          { name: "Node", cell: (c) => c.node_name, wide: true },
          { name: "State", cell: (c) => <State of={HEALTH[c.state]} label={c.state} />, sort: (c) => c.state, tight: true },
          { name: "Problem", cell: (c) => c.problem, wide: true },
          { name: "Next attempt", cell: nextAttempt, sort: (c) => c.retry_at ?? "", wide: true, tight: true },
          { name: "Expires", cell: (c) => c.expires_at != null && exact(c.expires_at), sort: (c) => c.expires_at ?? "", wide: true, tight: true, end: true },
        ]} />
        <div class="acts">
          <FormButton form={setUpAcme(acme)} />
          {acme !== null && url !== null && rows.some((c) => c.problem != null) && <PermittedAct act={retryAcme(acme)} />}
          {acme !== null && <PermittedAct act={turnOffAcme(acme)} />}
        </div>
      </div>
    </Section>
  );
}

export const Settings = () => (
  <With reads={{ cluster: reads.cluster, certificates: optional(withPages(reads.certificates(), CERTIFICATE_PAGES)) }}>
    {({ cluster, certificates }) => {
      const values = settingsOf(cluster);
      return (
        <>
          <Head title="Settings" command="rap cluster show" acts={<FormButton form={editSettings(cluster)} />}>
            These settings apply to the whole cluster. Only an owner can change the MFA policy and the workload policy.
          </Head>
          <Facts of={SETTINGS.map(({ key, label, kind, choices }) =>
            [label, choices?.find(([value]) => value === values[key])?.[1] ?? (values[key] || (kind === "switch" ? "off" : "not set"))])} />
          <Https cluster={cluster} certificates={certificates} />
          <Section title="Settings that need the root key" note={<code>rap cluster update</code>}>
            <Facts of={[["Local admin socket", cluster.local_admin], ["Fault injection", cluster.faults_allowed === true ? "allowed" : "forbidden"]]} />
          </Section>
          <Section title="Identity">
            <Facts of={[["Cluster ID", <code>{cluster.id}</code>], ["Root CA fingerprint", <code>{cluster.root_id}</code>]]} />
          </Section>
        </>
      );
    }}
  </With>
);
