/** The CPU, memory, connections and traffic of a node or a cluster. */
import type { Load } from "../api/types";
import { bytes, count, number } from "../base/format";

export const LoadFacts = ({ load: l }: { load: Load | null | undefined }) => l == null ? <p class="none">The load is unknown.</p> : (
  <dl class="facts roomy">
    <div><dt>CPU</dt><dd>{l.cpus === null ? "unknown" : `${l.cpu_percent}% of ${count(l.cpus, "CPU")}`}</dd></div>
    <div><dt>Memory</dt><dd>{l.memory_bytes === null ? "unknown" : `${bytes(l.memory_used_bytes ?? 0)} of ${bytes(l.memory_bytes)}`}</dd></div>
    <div><dt>Connections</dt><dd>{number(l.connections)}</dd></div>
    <div><dt>Traffic</dt><dd>{l.received_bytes_per_second === null ? "unknown"
      : `${bytes(l.received_bytes_per_second)}/s in, ${bytes(l.sent_bytes_per_second ?? 0)}/s out`}</dd></div>
  </dl>
);
