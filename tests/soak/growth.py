"""The rule by which the memory watch tells a leak from other growth.

A run is divided into four quarters, of which the first is the warm-up. The level of a quarter is the lowest sample in
its last third, so buffers and descriptors that are in use only briefly do not count. The four levels give three steps.
Growth that the cluster state explains is subtracted from each step. A resource leaks when both conditions hold:

1. Every step exceeds the tolerance. A single large allocation fails this condition, and so does a cache that is full.
2. The last step is at least half of the smaller of the other two. A cache that is nearly full fails this condition.

A resource that does not leak by this rule is undecided if its average step exceeds the tolerance. It may be a cache
that has filled, or a leak that has paused. The watch then doubles the length of the run, once, and applies the rule to
the whole run.

The tolerance is per step, so a longer run finds a slower leak. A cache that fills at a constant rate for the whole run
cannot be told from a leak."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence

QUARTERS = 4
# Under load, a heap touches a few more of its pages in every quarter although the allocated total stays the same.
MEMORY_TOLERANCE_KIB = {"idle": 16, "busy": 128}

Series = Sequence[tuple[float, int]]  # Seconds since the start of the run, and the value at that time.


@dataclasses.dataclass(frozen=True)
class Trend:
    levels: tuple[int, ...]
    steps: tuple[int, ...]  # Without the explained growth.
    leaks: bool
    undecided: bool


def levels(series: Series, seconds: float) -> tuple[int, ...] | None:
    """Returns the level of each quarter, or None if the series does not cover all quarters."""
    quarter, found = seconds / QUARTERS, []
    for end in (quarter * (n + 1) for n in range(QUARTERS)):
        values = [value for at, value in series if end - quarter / 3 <= at <= end]
        if not values:
            return None
        found.append(min(values))
    return tuple(found)


def trend(series: Series, seconds: float, tolerance: int = 0, explained: Series | None = None) -> Trend | None:
    """Judges a series, or returns None if it does not cover the run. `explained` has the same unit as `series`."""
    measured = levels(series, seconds)
    allowed = (0,) * QUARTERS if explained is None else levels(explained, seconds)
    if measured is None or allowed is None:
        return None
    steps = tuple(measured[n] - measured[n - 1] - (allowed[n] - allowed[n - 1]) for n in range(1, QUARTERS))
    leaks = min(steps) > tolerance and 2 * steps[-1] >= min(steps[:-1])
    return Trend(measured, steps, leaks, not leaks and sum(steps) > tolerance * len(steps))
