/** Which version runs where: the cluster rollout, the channels, the pinned nodes and the releases. */
import { optional, reads } from "../api/reads";
import { backRollout, blockRelease, cancelRollout, pauseRollout, promoteRelease, resumeRollout, unblockRelease, unpinNode } from "../api/release_acts";
import type { Channel, Release, Rollout } from "../api/types";
import { href } from "../base/address";
import { count } from "../base/format";
import { ActButton } from "../parts/deciding";
import { Head, Section, With } from "../parts/page";
import { Table } from "../parts/table";
import { Words } from "../parts/words";

export const acts = (r: Rollout) =>
  r.status === "running" ? [pauseRollout(r), backRollout(r)]
  : r.status === "done" || (r.status === "ended" && r.workload == null) ? [backRollout(r)]
  : [resumeRollout(r), backRollout(r), ...(r.workload == null ? [cancelRollout(r)] : [])];

export const SAYS: Record<string, string> = {
  running: "The rollout is in progress.",
  paused: "The rollout is paused.",
  halted: "The rollout halted because nodes failed and rolled back.",
  done: "The rollout is complete on all nodes that are online.",
};

const isSkipped = (state: string): boolean => state === "pinned" || state === "follows a channel";

function summary(r: Rollout): string {
  const state = r.status === "ended" ? "The rollout was canceled."
    : r.status === "halted" && (r.failed_count === 0 || r.back) ? `The rollout halted: ${r.detail?.split(";")[0]}.`
    : SAYS[r.status] ?? r.status;
  const nodes = r.nodes.filter((n) => !isSkipped(n.state));
  return `${state} ${nodes.filter((n) => n.state === "done").length} of ${count(nodes.length, "node")} upgraded.`;
}

const Buttons = ({ rollout }: { rollout: Rollout }) => <>{acts(rollout).map((act) => <ActButton key={act.verb} act={act} />)}</>;

const Nodes = ({ label, rollout }: { label: string; rollout: Rollout }) => (
  <Table label={label} rows={rollout.nodes} id={(n) => n.node_id} to={(n) => href("nodes", n.node_name)} columns={[
    { name: "Node", cell: (n) => n.node_name, under: (n) => <Words text={n.detail} /> },
    { name: "Version", cell: (n) => n.version ?? "unknown" },
    { name: "Status", cell: (n) => n.state.replaceAll("_", " ") },
    { name: "Details", cell: (n) => <Words text={n.detail} />, wide: true },
  ]} />
);

const ChannelRollout = ({ channel }: { channel: Channel }) => (
  <With reads={{ rollout: reads.channelRollout(channel.id) }}>
    {({ rollout }) => (
      <Section title={`Rollout of ${rollout.version} to channel ${channel.id}`} note={<Words text={summary(rollout)} />}>
        <Nodes label={`Nodes of channel ${channel.id}`} rollout={rollout} />
        <div class="acts"><Buttons rollout={rollout} /></div>
      </Section>
    )}
  </With>
);

const Channels = ({ channels }: { channels: Channel[] }) => (
  <Section title="Channels" note={<>Add a group with <code>rap channel follow GROUP CHANNEL</code>.</>}>
    <Table label="Channels" rows={channels} byName id={(c) => c.id} columns={[
      { name: "Channel", cell: (c) => c.id, under: (c) => c.group_names.join(", ") },
      { name: "Release", cell: (c) => c.version ?? "none" },
      { name: "Groups", cell: (c) => c.group_names.join(", "), wide: true },
      { name: "Nodes", cell: (c) => c.nodes_count, wide: true },
      { name: "Rollout", cell: (c) => (c.rollout_id == null ? "none" : `${c.rollout_version}: ${c.rollout_status}`) },
    ]} />
  </Section>
);

const pinnedNode = (r: Rollout): string => r.scope?.slice("node:".length) ?? "";

const Pins = ({ pins }: { pins: Rollout[] }) => (
  <Section title="Pinned nodes">
    <Table label="Pinned nodes" rows={pins} byName id={(r) => r.id} columns={[
      { name: "Pinned node", cell: pinnedNode, under: (r) => `${r.version}: ${r.status}` },
      { name: "Release", cell: (r) => r.version, wide: true },
      { name: "Rollout", cell: (r) => r.status, wide: true },
      { name: "Actions", cell: (r) => <ActButton act={unpinNode(pinnedNode(r))} />, end: true },
    ]} />
  </Section>
);

const releaseActs = (r: Release) =>
  r.blocked ? [unblockRelease(r)] : r.channel === "stable" ? [blockRelease(r)] : [promoteRelease(r), blockRelease(r)];

const ReleaseList = ({ releases }: { releases: Release[] }) => (
  <Section title="Releases">
    <Table label="Releases" rows={releases.toReversed()} id={(r) => r.id}
      empty={<p class="none">No releases. Add one with <code>rap release add</code>.</p>} columns={[
        { name: "Version", cell: (r) => r.version, under: (r) => (r.blocked ? "blocked" : r.channel) },
        { name: "Channel", cell: (r) => (r.blocked ? "blocked" : r.channel ?? "none"), wide: true },
        { name: "Systems", cell: (r) => r.systems.join(", "), wide: true },
        { name: "Actions", cell: (r) => releaseActs(r).map((act) => <> <ActButton key={act.verb} act={act} /></>), end: true },
      ]} />
  </Section>
);

export const Releases = () => (
  <With reads={{ rollout: optional(reads.rollout), rollouts: optional(reads.rollouts), channels: optional(reads.channels),
    releases: optional(reads.releases) }}>
    {({ rollout, rollouts, channels, releases }) => {
      const pins = rollouts?.items.filter((r) => r.status !== "ended" && r.scope?.startsWith("node:")) ?? [];
      return (
        <>
          {rollout === null ? (
            <Head title="Releases" command="rap rollout start VERSION">
              No cluster rollout has run. Nodes without a channel or a pin run the version of their installed package.
            </Head>
          ) : (
            <>
              <Head title={`Rollout of ${rollout.version}`} command="rap rollout show" acts={<Buttons rollout={rollout} />}>
                <Words text={summary(rollout)} />
              </Head>
              <Nodes label="Nodes" rollout={rollout} />
            </>
          )}
          {channels !== null && <Channels channels={channels.items} />}
          {channels?.items.filter((c) => c.rollout_id != null).map((c) => <ChannelRollout key={c.id} channel={c} />)}
          {pins.length > 0 && <Pins pins={pins} />}
          {releases !== null && <ReleaseList releases={releases.items} />}
        </>
      );
    }}
  </With>
);
