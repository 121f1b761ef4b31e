"""The history of a run: one event a line, in the order in which they happened (docs/operate/fault-injection.md)."""

import json
import threading
import time
from typing import Any, Dict, List, Union

Event = Dict[str, Any]


class History:
    """Written by many threads. An event is stamped and written under one lock, so the order of the lines is true."""

    def __init__(self, path: str) -> None:
        self.path = path
        self.events: List[Event] = []
        self.start_ns = time.monotonic_ns()
        self._lock = threading.Lock()
        self._file = open(path, "w", encoding="utf-8")  # pylint: disable=consider-using-with

    def add(self, process: Union[int, str], kind: str, f: str, **members: Any) -> Event:
        """kind: invoke, ok, fail or info. members: key, value, error and what reports like to know."""
        event: Event = {"t_ns": 0, "process": process, "type": kind, "f": f, **members}
        with self._lock:
            event["t_ns"] = time.monotonic_ns() - self.start_ns
            self._file.write(json.dumps(event, separators=(",", ":")) + "\n")
            self.events.append(event)
        return event

    def now_s(self) -> float:
        return (time.monotonic_ns() - self.start_ns) / 1e9

    def count(self) -> int:
        return len(self.events)

    def close(self) -> None:
        with self._lock:
            self._file.close()
