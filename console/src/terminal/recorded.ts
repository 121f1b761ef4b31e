/** The notice that says whether a session is recorded, and the warning about a recording that is incomplete. */

/** The explanations of the API's recording_gaps. */
const GAPS: Record<string, string> = {
  not_started: "the recorder did not start",
  disk_full: "the disk was full",
  size_limit: "it reached the size limit for one recording",
  storage_limit: "the storage limit for recordings was reached",
  recorder_stopped: "the recorder was stopped",
  node_lost: "the serving node was lost",
  output_truncated: "a command without a terminal exceeded the 256 KiB of output that are kept",
  session_limit: "the limit of recorded sessions was reached",
  unreadable: "the serving node could not read the protocol of a connection",
};

export interface RecordingStatus {
  recording_status?: string | null;
  recording_gaps?: string | null;
}

/** "" for a recording that is complete or still active. */
export function recordingWarning({ recording_status: status, recording_gaps: gaps }: RecordingStatus): string {
  return gaps ? `This recording is incomplete: ${gaps.split(",").map((gap) => GAPS[gap] ?? gap).join("; ")}.`
    : status === "unconfirmed" ? "This recording may be incomplete, because its end has not been confirmed." : "";
}

/** Handles the authority's messages "recorded" and "unrecorded REASON". Returns the notice, or undefined for any other message. */
export function recordingNotice(message: string): string | undefined {
  return message === "recorded" ? "This session is recorded."
    : message.startsWith("unrecorded ") ? `This session is not being recorded: ${message.slice(11)}.` : undefined;
}
