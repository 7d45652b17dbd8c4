"""Collects what the oracle finds."""

import os
from collections import Counter
from dataclasses import dataclass, field, replace


@dataclass
class Findings:
    # The first failure of each check, by the name of the check.
    wrong: dict[str, str] = field(default_factory=dict)
    # How often the checks have met each kind of event.
    met: Counter[str] = field(default_factory=Counter)
    place: str = ""

    def at(self, place: str) -> "Findings":
        """Returns a view of the same findings, whose failures name a place."""
        return replace(self, place=f"{self.place} {place}")

    def need(self, check: str, holds: object, detail: object = "") -> bool:
        if not holds:
            self.wrong.setdefault(check, f"{self.place} {str(detail)[:600]}".strip())
        return bool(holds)

    def equal(self, check: str, got: object, want: object) -> bool:
        if got == want:
            return True
        if isinstance(got, int | float) and isinstance(want, int | float) and abs(got - want) < 1e-4:
            return True  # rows have float32
        start = max(0, len(os.path.commonprefix([repr(got), repr(want)])) - 80)
        shown = slice(start, start + 240)
        return self.need(check, False, f"is {repr(got)[shown]}, not {repr(want)[shown]}")
