/** The form for the cluster's settings. */
import type { Cluster } from "../api/types";
import { durationOption } from "../base/format";
import { editStep, form, onOff, sentences, type Field, type Values } from "./form";

function jsonError(text: string): string | undefined {
  try {
    return JSON.parse(text)?.constructor === Object ? undefined : 'The metadata must be a JSON object, such as {"team": "it"}.';
  } catch (e) {
    return `The metadata is not valid JSON: ${(e as Error).message}.`;
  }
}

/** Only an owner can change the settings that are marked. */
export const SETTINGS: (Field & { needsOwner?: true })[] = [
  { key: "name", option: "name", label: "Name" },
  { key: "region", option: "region", label: "Region" },
  { key: "factors", option: "factors", label: "MFA policy", needsOwner: true,
    choices: [["optional", "Optional"], ["privileged", "Required for owners and platform administrators"], ["required", "Required for all administrators and reviewers"]] },
  { key: "workloads", option: "workloads", label: "Workload policy", needsOwner: true,
    choices: [["any", "Any workload"], ["signed", "Only signed releases and images with a digest"]] },
  { key: "capabilities", option: "capabilities", label: "Capabilities for node roles",
    choices: [["reported", "As the node reports them"], ["verified", "Only after verification"]] },
  { key: "recording_retention", option: "recording-retention", kind: "duration", label: "Keep session recordings for" },
  { key: "recording_size_mib", option: "recording-size-mib", kind: "number", label: "Size limit of one recording (MiB)", advanced: true },
  { key: "recording_storage_mib", option: "recording-storage-mib", kind: "number", label: "Recordings per authority (MiB)", advanced: true },
  { key: "unix_uids", option: "unix-uids", label: "UIDs of new personal Unix accounts", hint: "A range such as 70000-99999.", advanced: true },
  { key: "metadata", option: "metadata", kind: "textarea", label: "Metadata", cleared: "{}", hint: "Your own data, as a JSON object.", advanced: true, validate: jsonError },
  { key: "test_telemetry", option: "test-telemetry", kind: "switch", label: "Mark telemetry as test data", advanced: true },
];

/** The API takes the metadata as text, and returns it as an object. */
function metadataText(metadata: unknown): string {
  const text = typeof metadata === "string" ? metadata : JSON.stringify(metadata ?? {});
  return text === "{}" ? "" : text;
}

export const settingsOf = (c: Cluster): Values => ({
  name: c.name, region: c.region ?? "", factors: c.factors ?? "optional", workloads: c.workloads ?? "any", capabilities: c.capabilities ?? "reported",
  unix_uids: c.unix_uids ?? "", metadata: metadataText(c.metadata), test_telemetry: onOff(c.test_telemetry),
  recording_retention: durationOption(c.recording_retention_ms), recording_size_mib: String(c.recording_size_mib ?? ""), recording_storage_mib: String(c.recording_storage_mib ?? ""),
});

export const editSettings = (cluster: Cluster) => form({
  method: "cluster.update", button: "Edit", title: "Edit the cluster settings", verb: "Save", reads: {},
  layout: (_, person) => ({
    current: settingsOf(cluster),
    fields: () => [
      // The API cannot empty a setting that has a value, except for the metadata.
      ...SETTINGS.filter((field) => field.needsOwner !== true || person.roles.includes("owner"))
        .map((field) => ({ ...field, required: field.key !== "metadata" && field.kind !== "switch" && settingsOf(cluster)[field.key] !== "" })),
      { key: "heartbeat_sample", option: "heartbeat-sample", kind: "duration", label: "Interval of stored heartbeats", placeholder: "unchanged", hint: "A new cluster uses 15m.", advanced: true },
    ],
    plan: (input) => ({
      effects: sentences(...input.differences(["heartbeat_sample"]),
        input.changed("heartbeat_sample") && `A heartbeat of each node is stored every ${input.text("heartbeat_sample")}.`,
        input.changed("factors") && input.text("factors") !== "optional" && "A user whom the policy covers cannot make sensitive changes without an MFA factor. Such a user without a factor needs a new invite link to add one.",
        input.changed("recording_retention") && `Recordings that are older than ${input.text("recording_retention")} are deleted permanently.`,
        input.changed("capabilities") && input.text("capabilities") === "verified" && "A node role has no effect until its capability is verified."),
      steps: editStep(input, "cluster update", [], "PATCH", "/v1/cluster"),
      did: "changed the cluster settings", about: "cluster_updated",
    }),
  }),
});
