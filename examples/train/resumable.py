"""Runs many trainings, and keeps their learning curves in a file, so that none is repeated after an interruption."""

import json
import os
import pathlib
from collections.abc import Callable, Mapping
from concurrent.futures import ProcessPoolExecutor
from typing import Any


def curves_of[Name](
    training: Callable[..., Any], runs: Mapping[Name, dict[str, Any]], out: pathlib.Path, processes: int
) -> dict[Name, Any]:
    """Returns `training(**run)` for each run. Each one that the file `out` lacks adds a line to it."""
    os.environ["GOMAXPROCS"] = "1"
    out.parent.mkdir(parents=True, exist_ok=True)
    out.touch()
    done = [json.loads(line) for line in out.read_text().splitlines()]
    missing = {name: run for name, run in runs.items() if all(line["run"] != run for line in done)}
    pool = ProcessPoolExecutor(processes)
    try:
        for name, curve in [(name, pool.submit(training, **run)) for name, run in missing.items()]:
            done.append({"run": runs[name], "curve": curve.result()})
            with out.open("a") as file:
                print(json.dumps(done[-1]), file=file)
            print(name, "ends with", curve.result()[-1], flush=True)
    finally:
        pool.shutdown(cancel_futures=True)
    return {name: next(line["curve"] for line in done if line["run"] == run) for name, run in runs.items()}
