/** The write actions of the pages for releases and workloads. Only their bundle loads them. */
import { count } from "../base/format";
import { act, at, type Act } from "./act";
import type { Release, Rollout, Workload } from "./types";

const DIGEST_SHOWN = 32; // whoever makes what has it could make another one with the same 16

const onNodes = (w: Workload): string => count(w.nodes_count, "node");

/** Whoever approves has read the manifest: it is all that they let run. */
export const approveWorkload = (w: Workload): Act => act("workload.approve", "platform_admin", {
  verb: "Approve",
  title: `Approve the privileges of ${w.name}`,
  effects: [
    `The workload will run on ${onNodes(w)} with this manifest from ${w.applied_by?.startsWith("user:") === true ? w.applied_by.slice("user:".length) : "root"}: ${w.manifest ?? ""}`,
    "A program that runs as root or with privileges can take over its host. A change to the manifest or placement needs a new approval.",
  ],
  command: `rap workload approve ${w.name} --digest ${(w.digest ?? "").slice(0, DIGEST_SHOWN)}`,
  ask: ["POST", at("workloads", w.id, "/approve")], body: { digest: w.digest },
  about: w.name, did: `approved the privileges of ${w.name}`, danger: true,
});

export const stopWorkload = (w: Workload): Act => act("workload.stop", "cluster_admin", {
  verb: "Stop",
  title: `Stop ${w.name}`,
  effects: [`The workload stops on ${onNodes(w)} and stays stopped until you start it.`, "Its files and logs are kept."],
  command: `rap workload stop ${w.name}`,
  ask: ["POST", at("workloads", w.id, "/stop")],
  about: w.name, did: `stopped ${w.name}`, danger: true,
});

export const startWorkload = (w: Workload): Act => act("workload.start", "cluster_admin", {
  verb: "Start",
  title: `Start ${w.name}`,
  effects: [`The workload starts on ${onNodes(w)} within seconds.`],
  command: `rap workload start ${w.name}`,
  ask: ["POST", at("workloads", w.id, "/start")],
  about: w.name, did: `started ${w.name}`,
});

export const restartWorkload = (w: Workload): Act => act("workload.restart", "cluster_admin", {
  verb: "Restart",
  title: `Restart ${w.name}`,
  effects: [`The workload restarts on ${onNodes(w)} at the same time.`],
  command: `rap workload restart ${w.name}`,
  ask: ["POST", at("workloads", w.id, "/restart")],
  about: w.name, did: `restarted ${w.name}`,
});

/** Selects the rollout of a workload's manifest, of a channel, or else of the cluster. */
const target = (r: Rollout): [string, string] | null =>
  r.workload != null ? ["workload", r.workload] : r.scope?.startsWith("channel:") ? ["channel", r.scope.slice("channel:".length)] : null;
function which(r: Rollout): Pick<Act, "body"> {
  const option = target(r);
  return option === null ? {} : { body: Object.fromEntries([option]) };
}
const whichTyped = (r: Rollout): string => (target(r) === null ? "" : ` --${target(r)?.join(" ")}`);
const forChannel = (r: Rollout): string => (target(r)?.[0] === "channel" ? ` in channel ${target(r)?.[1]}` : "");

export const pauseRollout = (r: Rollout): Act => act("rollout.pause", "cluster_admin", {
  verb: "Pause",
  title: `Pause the rollout of ${r.version}${forChannel(r)}`,
  effects: ["No more nodes start to upgrade.", "Upgrades that are in progress continue."],
  command: `rap rollout pause${whichTyped(r)}`,
  ask: ["POST", "/v1/rollouts/pause"], ...which(r),
  about: r.version, did: `paused the rollout of ${r.version}`, why: "optional",
});

export const resumeRollout = (r: Rollout): Act => act("rollout.resume", "cluster_admin", {
  verb: "Resume",
  title: `Resume the rollout of ${r.version}${forChannel(r)}`,
  effects: ["The remaining nodes are upgraded.", r.workload == null && !r.back ? "The failure count is reset. Nodes that failed keep their current version."
    : "Nodes that failed try again."],
  command: `rap rollout resume${whichTyped(r)}`,
  ask: ["POST", "/v1/rollouts/resume"], ...which(r),
  about: r.version, did: `resumed the rollout of ${r.version}`, why: "optional",
});

const before = (r: Rollout): string => (r.workload == null ? r.before_version ?? "" : "the previous manifest");

export const backRollout = (r: Rollout): Act => act("rollout.back", "platform_admin", {
  verb: "Roll back",
  title: `Roll back to ${before(r)}${forChannel(r)}`,
  effects: [`All nodes${forChannel(r)} roll back to ${before(r)}, a few at a time.`,
    r.workload == null ? "Each node restarts. Open connections stay open." : `${r.workload} restarts on each node.`,
    ...(r.workload == null ? [] : ["If the newer release has migrated the data, each node sets that data aside and uses the data from before the migration."])],
  command: `rap rollout back${whichTyped(r)}`,
  ask: ["POST", "/v1/rollouts/back"], ...which(r),
  about: r.version, did: `started a rollback to ${before(r)}`, danger: true,
});

export const cancelRollout = (r: Rollout): Act => act("rollout.cancel", "cluster_admin", {
  verb: "Cancel rollout",
  title: `Cancel rollout of ${r.version}`,
  effects: ["No more nodes receive the release.", "Nodes that have the release keep it."],
  command: `rap rollout cancel${whichTyped(r)}`,
  ask: ["POST", "/v1/rollouts/cancel"], ...which(r),
  about: r.id, did: `canceled the rollout of ${r.version}`, why: "optional",
});

export function promoteRelease(r: Release): Act {
  const channel = r.channel === "current" ? "stable" : r.channel === "candidate" ? "current" : "candidate";
  return act("release.promote", "platform_admin", {
    verb: "Promote",
    title: `Promote ${r.version} to ${channel}`,
    effects: [`Release ${r.version} replaces the release in channel ${channel}.`,
      ...(r.version.includes("@") ? [] : ["The nodes that follow the channel upgrade, a few at a time."])],
    command: `rap release channel ${r.version} next`,
    ask: ["POST", at("releases", r.id, "/promote")],
    about: r.id, did: `promoted ${r.version} to ${channel}`,
  });
}

export const blockRelease = (r: Release): Act => act("release.block", "cluster_admin", {
  verb: "Block",
  title: `Block ${r.version}`,
  effects: ["No more nodes receive the release, and its rollouts halt.", "Nodes that run the release keep it until you roll back."],
  command: `rap release block ${r.version}`,
  ask: ["POST", at("releases", r.id, "/block")],
  about: r.id, did: `blocked ${r.version}`, danger: true, why: "optional",
});

export const unblockRelease = (r: Release): Act => act("release.unblock", "platform_admin", {
  verb: "Unblock",
  title: `Unblock ${r.version}`,
  effects: ["The release can be rolled out again.", "Its halted rollouts stay halted until you resume them."],
  command: `rap release unblock ${r.version}`,
  ask: ["POST", at("releases", r.id, "/unblock")],
  about: r.id, did: `unblocked ${r.version}`, why: "optional",
});

export const unpinNode = (name: string): Act => act("rollout.unpin", "cluster_admin", {
  verb: "Unpin",
  title: `Unpin ${name}`,
  effects: ["The node installs the release of its channel, or of the last cluster rollout."],
  command: `rap release pin none ${name}`,
  ask: ["DELETE", at("rollouts/pins", name)],
  about: name, did: `unpinned ${name}`,
});
