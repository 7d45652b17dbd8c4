"""Plays each arm of a plan with each seed, prints the paired differences, and draws their chart.

    examples/train/run.sh arms/run.py examples/train/arms/notes/plan.yaml --jobs 2

Each trial adds a line to the file of --out. After a stop, the same command plays only the missing trials.
"""

import argparse
import dataclasses
import fcntl
import functools
import hashlib
import json
import multiprocessing
import multiprocessing.connection
import os
import pathlib
import shutil
import sys
import tempfile
from collections.abc import Callable
from typing import Any

from measure import Point, Trial
from plan import Plan, PlanError, read_plan


def main() -> None:
    args = arguments()
    # The libraries read these when they are imported, and focus when it starts.
    os.environ.update(GOMAXPROCS="1", OMP_NUM_THREADS="1", OPENBLAS_NUM_THREADS="1")
    plan = read_plan(args.plan)
    if not args.show:
        play_missing(plan, args.out, args.focus, args.jobs)
    lines = read_results(args.out)
    if is_of_other_plan(lines, plan):
        print(f"warning: the plan or one of its files has changed since {args.out} was written", file=sys.stderr)
    if len({line["program"] for line in lines}) > 1:
        print(f"warning: {args.out} has results of several builds of focus, whose costs can differ", file=sys.stderr)
    show(plan, lines, args.out.with_suffix(".svg"))


def arguments() -> argparse.Namespace:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("plan", type=pathlib.Path, help="the file with the seeds and the arms")
    p.add_argument("--focus", default="focus", help="the program")
    p.add_argument("--out", type=pathlib.Path, help="the file of results (runs/FOLDER-PLAN.jsonl), beside the chart")
    p.add_argument("--jobs", type=int, default=1, help="trials at the same time, each on one thread (%(default)s)")
    p.add_argument("--show", action="store_true", help="play nothing, and show the results so far")
    args = p.parse_args()
    if args.jobs < 1:
        p.error("--jobs must be at least 1")
    if args.out is None:
        args.out = pathlib.Path("runs", f"{args.plan.resolve().parent.name}-{args.plan.stem}.jsonl")
    if args.out.suffix != ".jsonl":
        p.error(f"--out {args.out} must be a file whose name ends with .jsonl")
    return args


def play_missing(plan: Plan, out: pathlib.Path, focus: str, jobs: int) -> None:
    program = shutil.which(focus)
    if program is None:
        raise PlanError(f"--focus {focus}: there is no such program")
    for arm in plan.arms:
        plan.trial(arm)  # finds wrong keys before anything is played, and imports once for all trials
    out.parent.mkdir(parents=True, exist_ok=True)
    with out.open("ab") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise PlanError(f"another comparison writes to {out}: wait for it, or add --show") from None
        lines = read_results(out)
        if is_of_other_plan(lines, plan):
            raise PlanError(f"{out} is from another plan, or a file of the plan has changed: name another --out")
        file.truncate(out.read_bytes().rfind(b"\n") + 1)  # a stop can leave half a line
        done = {(line["arm"], line["seed"]) for line in lines}
        origin = {"plan": plan.digest(), "program": hashlib.sha256(pathlib.Path(program).read_bytes()).hexdigest()[:16]}
        play = functools.partial(play_trial, plan, origin, os.path.abspath(program), out.resolve())
        # Seed after seed, so that all arms are equally far after a stop.
        missing = [(arm, seed) for seed in plan.seeds for arm in arms_of(plan, seed) if (arm, seed) not in done]
        in_processes({f"{arm}, seed {seed}": functools.partial(play, arm, seed) for arm, seed in missing}, jobs)


def arms_of(plan: Plan, seed: int) -> list[str]:
    return [arm for arm in plan.arms if seed in plan.seeds_of(arm)]


def in_processes(calls: dict[str, Callable[[], None]], jobs: int) -> None:
    """Makes each call in a new process. After a failure, it starts no more, and waits for those that run."""
    context = multiprocessing.get_context("fork")  # a fresh Python would import torch for each trial
    waiting = [context.Process(target=call, name=name) for name, call in calls.items()]
    running: dict[Any, multiprocessing.process.BaseProcess] = {}
    failed = []
    while waiting or running:
        while waiting and len(running) < jobs:
            started = waiting.pop(0)
            started.start()
            running[started.sentinel] = started
        for sentinel in multiprocessing.connection.wait(list(running)):
            ended = running.pop(sentinel)
            ended.join()
            if ended.exitcode != 0:
                failed.append(f"{ended.name} ended with the status {ended.exitcode}")
                waiting.clear()
            ended.close()
    if failed:
        raise PlanError(f"{'; '.join(failed)}. The same command goes on with the missing trials")


def play_trial(plan: Plan, origin: dict[str, str], program: str, out: pathlib.Path, arm: str, seed: int) -> None:
    function, keys = plan.trial(arm)
    # With the digests in its name, another plan or another build of focus never goes on from this work.
    kept = out.with_name(f"{out.stem}-{origin['plan']}-{origin['program']}-{list(plan.arms).index(arm)}-{seed}")
    kept.mkdir(exist_ok=True)
    os.chdir(plan.path.parent)
    with tempfile.TemporaryDirectory() as folder:
        points = function(Trial(seed, plan.seeds.index(seed), pathlib.Path(folder), program, kept), **keys)
    solved = points[-1].solved
    line = {**origin, "arm": arm, "seed": seed, "points": [dataclasses.asdict(point) for point in points]}
    with out.open("ab", buffering=0) as file:  # one write, because other trials append too
        file.write(json.dumps(line).encode() + b"\n")
        os.fsync(file.fileno())
    shutil.rmtree(kept)
    print(f"{arm}, seed {seed}: {100 * solved:.1f} % solved", file=sys.stderr)


def read_results(path: pathlib.Path) -> list[dict[str, Any]]:
    """Returns the whole lines of a file of results, with their points as objects."""
    if not path.is_file():
        raise PlanError(f"there are no results in {path}: name their file with --out")
    *whole, _unfinished = path.read_text().split("\n")
    lines = []
    for number, text in enumerate(whole, 1):
        try:
            stored = json.loads(text)
            line = {key: stored[key] for key in ("plan", "program", "arm", "seed")}
            line["points"] = [Point(**point) for point in stored["points"]]
        except (ValueError, KeyError, TypeError):
            raise PlanError(f"{path}:{number} is no result of a trial: name another --out") from None
        lines.append(line)
    return lines


def is_of_other_plan(lines: list[dict[str, Any]], plan: Plan) -> bool:
    digest = plan.digest()
    return any(line["plan"] != digest for line in lines)


def show(plan: Plan, lines: list[dict[str, Any]], chart: pathlib.Path) -> None:
    """Prints and draws the seeds that all arms have played."""
    import report  # only now, because NumPy starts its threads when it is imported

    found = {(line["arm"], line["seed"]): line["points"] for line in lines}
    seeds = [seed for seed in plan.seeds if all((arm, seed) in found for arm in arms_of(plan, seed))]
    if len(seeds) < 2:
        raise PlanError(f"an interval needs two seeds, and all arms have played {len(seeds)}: go on without --show")
    curves = {arm: [found[arm, seed] for seed in seeds if seed in plan.seeds_of(arm)] for arm in plan.arms}
    if missing := [arm for arm in curves if not curves[arm]]:
        raise PlanError(f"the seeds of {missing[0]!r} are not finished: go on without --show")
    print(report.arms_table(curves), end="\n\n")
    print(report.differences_table(curves, plan.differences), end="\n\n")
    print(f"The figures are means of {len(seeds)} of the plan's {len(plan.seeds)} seeds, with 95 % t-intervals.")
    for arm, own in curves.items():
        if len(own) < len(seeds):
            print(f"The arm {arm!r} and its differences have only {len(own)} of them.")
    report.draw(curves, chart)


if __name__ == "__main__":
    try:
        main()
    except PlanError as error:
        raise SystemExit(error) from None
    except KeyboardInterrupt:
        raise SystemExit("stopped: the same command goes on with the missing trials") from None
