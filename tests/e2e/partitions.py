"""The network partitions that the authorities record."""

from lib import expect, items, wait_until


def wait_partition(via, out):
    """Returns the open partition once it lists only the authority `out`. A stall on a busy machine can leave an earlier
    partition open, and so can a stall while the cluster's template was made."""
    def listed():
        found = [p for p in items(via.cli("partition", "list")) if p["status"] == "open"]
        expect([p["members"] for p in found] == [[out.id]], "the open partitions", found)
        return found[0]
    return wait_until(listed, f"a partition of {out.name}")
