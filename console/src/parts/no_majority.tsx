import { Problem } from "../api/problem";
import { useReads } from "../api/read";
import { optional, reads } from "../api/reads";
import { Ago } from "./ago";

/** Reads go on, nothing is decided. */
export function NoMajority() {
  const answers = useReads({ cluster: optional(reads.cluster) });
  if (answers === null || answers instanceof Problem || answers.cluster === null || answers.cluster.health !== "no_quorum") {
    return null;
  }
  const { quorum, authorities_count } = answers.cluster;
  return (
    <div class="no-majority" role="status">
      <p><strong>No quorum{quorum?.lost_at != null && <> for <Ago at={quorum.lost_at} suffix="" /></>}: the cluster is read-only.</strong></p>
      <p>
        {quorum != null && <>{quorum.seen} of {authorities_count} authorities {quorum.seen === 1 ? "is" : "are"} reachable, and {quorum.needed} are required. </>}
        The data shown may be out of date. Open sessions continue. Changes are refused, not queued.
      </p>
    </div>
  );
}
