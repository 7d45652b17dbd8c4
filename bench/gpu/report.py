"""Keeps the results in results.json, which is whole and current at all times, and makes the table."""

import dataclasses
import json
import pathlib
import sys
import textwrap
import time
from typing import Any

from machine import Machine
from trial import Settings


@dataclasses.dataclass
class Result:
    status: str = "unfinished"  # or ok, missed, failed, left out
    seconds: float = 0
    lines: list[str] = dataclasses.field(default_factory=list)
    floors: list[dict[str, Any]] = dataclasses.field(default_factory=list)
    failures: list[str] = dataclasses.field(default_factory=list)
    figures: dict[str, Any] = dataclasses.field(default_factory=dict)

    def described(self) -> list[str]:
        floors = ["{what}: {value:.2f}, {bound} {limit:g}: {verdict}".format(**floor) for floor in self.floors]
        return [*self.lines, *floors, *(textwrap.shorten(failure, 300) for failure in self.failures)]


class Report:
    def __init__(self, out: pathlib.Path, machine: Machine, settings: Settings) -> None:
        out.mkdir(parents=True, exist_ok=True)
        self._out, self._machine, self._settings = out.resolve(), machine, settings
        self._results: dict[str, Result] = {}
        self._began = time.monotonic()

    def log(self, name: str) -> pathlib.Path:
        return self._out / f"{name}.log"

    def add(self, name: str) -> None:
        self._results[name] = Result()
        self._write()

    def record(self, name: str, kind: str, value: Any) -> None:
        """Adds a value to the field of the result that `kind` names."""
        result = self._results[name]
        if kind == "figures":
            result.figures |= value
        else:
            getattr(result, kind).append(value)
        self._write()

    def end(self, name: str, seconds: float, why_left_out: str) -> None:
        result = self._results[name]
        result.seconds = round(seconds, 1)
        if result.failures:
            result.status = "failed"
        elif why_left_out:
            result.status = "left out"
            result.lines.append(why_left_out)
        else:
            result.status = "missed" if any(floor["verdict"] == "missed" for floor in result.floors) else "ok"
        self._write()
        print(f"{self._seconds():4} s  {name}: {result.status}", file=sys.stderr, flush=True)

    def table(self) -> str:
        versions = ", ".join(f"{name} {version}" for name, version in self._machine.versions.items())
        lines = [f"{self._machine.card}, {self._settings.size} shapes, seed {self._settings.seed}; {versions}", ""]
        width = max(map(len, self._results), default=0)
        for name, result in self._results.items():
            start = f"{name:{width}}  {result.status:10} {result.seconds:4.0f} s  "
            lines.append(start + ("\n" + " " * len(start)).join(result.described()))
        return "\n".join([*lines, "", f"{self._seconds()} s in all. results.json and the logs are in {self._out}"])

    def exit_status(self) -> int:
        statuses = {result.status for result in self._results.values()}
        if statuses & {"failed", "unfinished"}:
            return 1
        return 3 if "missed" in statuses else 0

    def _seconds(self) -> int:
        return round(time.monotonic() - self._began)

    def _write(self) -> None:
        whole = {
            "machine": dataclasses.asdict(self._machine),
            "settings": dataclasses.asdict(self._settings),
            "seconds": self._seconds(),
            "checks": {name: dataclasses.asdict(result) for name, result in self._results.items()},
        }
        new = self._out / "results.json.new"
        new.write_text(json.dumps(whole, indent=1, default=str) + "\n")
        new.replace(self._out / "results.json")
