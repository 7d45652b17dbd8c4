"""Plays tiny jobs in which features meet, and checks every row. $FOCUS is the program. See .ci/README.md."""

import argparse
import os
import secrets
import shutil
import sys
import tempfile
import traceback
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from multiprocessing import get_context
from pathlib import Path

from features import (
    ACCEPTED,
    OPTIONAL,
    PLAIN,
    REFUSED,
    VALUES,
    Features,
    covering,
    pairs,
    words,
)
from findings import Findings
from trial import Trial

AT_ONCE = 3  # a job waits for much of its time
# A covering set must meet each of these, or some check has had nothing to look at.
EVENTS = [
    "advantages",
    "advantages from scores",
    "batches",
    "branches with a full context",
    "broken rewards",
    "broken scores",
    "broken steps",
    "broken steps scored 0",
    "calls between given turns",
    "calls in segments",
    "cuts by a tool in Python",
    "edited replies",
    "episodes",
    "targets of a critic",
    "turns after a reward",
    "twins that differ",
    "typed episodes",
    "typed prefills",
    "exported targets",
    "folds in place by list",
    "folds in place by summarize",
    "folds of a program",
    "folds retold for lack of room",
    "folds that max_folds prevents",
    "functions of sub-agents",
    "gathered questions",
    "get_reward beside step",
    "guided notes as a message",
    "guided notes as a result",
    "groups with a memory",
    "hinted replies",
    "jobs with objects",
    "kills",
    "last steps after a free rewrite",
    "late starts",
    "left out as overlong",
    "left out as zero-spread",
    "loops",
    "loops in segments",
    "masked results",
    "moves within a fold",
    "notes",
    "observations that focus wrote",
    "outages",
    "punished turns",
    "questions before None",
    "questions in a conversation of their own",
    "questions in place",
    "questions inside a reply",
    "questions of a search",
    "questions of a tool",
    "questions with begin and stop",
    "recalled texts",
    "refusals of a tool in Python",
    "replies without seeds",
    "rewinds",
    "rewrites of an open reply",
    "rewritten by context_tools",
    "requests that outlast a fold",
    "rewritten by keep_recent",
    "rewritten by list",
    "rewritten by mask_observations",
    "rewritten by prefix_summary",
    "rewritten by python",
    "rewritten by summarize",
    "rollouts of open calls across an update",
    "rivals from Python",
    "rows with top logprobs",
    "scores of a manager",
    "standstills",
    "stopped rollouts",
    "steps that read the reasoning",
    "segments that end at a text",
    "sub-agents without steps",
    "tags after a rewrite",
    "openings by reset",
    "texts appended to a reply",
    "texts written into a reply",
    "trained side questions",
    "turns after a change of tools",
    "turns masked by Python",
    "turns with the tools of a task",
    "untrained questions",
    "values from Python",
]


def play(features: Features, seed: int, keep: Path | None, *, repeat: bool = False) -> Findings:
    # The Python processes of a killed job can still write for a moment.
    with (
        tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder,
        Trial(features, seed, Path(folder)) as trial,
    ):
        try:
            if pairs(features) & REFUSED:
                trial.expect_refusal()
            elif repeat:
                trial.repeat()
            else:
                trial.play()
        except Exception:  # noqa: BLE001 (it is this job's finding, and the other jobs go on)
            trial.found.wrong["error"] = traceback.format_exc(limit=-2) + Path("stderr.txt").read_text()[-600:]
        if keep and trial.found.wrong:
            shutil.copytree(folder, keep / str(seed), dirs_exist_ok=True)
        return trial.found


def feature(word: str) -> tuple[str, str]:
    name, _, value = word.partition("=")
    if value not in VALUES.get(name, []):
        raise argparse.ArgumentTypeError(f"{word} is unknown; choose from {', '.join(VALUES.get(name, VALUES))}")
    return name, value


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("seed", type=int, help="chooses the covering set, and is the seed of the first job")
    parser.add_argument(
        "features",
        nargs="*",
        type=feature,
        metavar="FEATURE=VALUE",
        help="play only this job; its other features are plain",
    )
    parser.add_argument(
        "--refused", action="store_true", help="check that focus still refuses the pairs that no covering set has"
    )
    parser.add_argument("--optional", action="store_true", help="let the covering set have the optional pairs too")
    parser.add_argument(
        "--repeat",
        action="store_true",
        help="compare digests: after --resume or --reuse, with random delays, at another concurrency, and with two workers",
    )
    parser.add_argument("--meets", nargs="+", default=[], metavar="EVENT", help="fail unless the job has these events")
    parser.add_argument("--keep", type=lambda path: Path(path).resolve(), help="a folder for the files of wrong jobs")
    return parser.parse_args()


def main() -> int:
    args = arguments()
    os.environ.update(FOCUS_QUEUE_TOKEN=secrets.token_hex(16), OPENBLAS_NUM_THREADS="1")
    expected = args.meets
    if args.features:
        jobs = [PLAIN | dict(args.features)]
    elif args.refused:
        jobs = [PLAIN | dict(pair) for pair in sorted(REFUSED, key=sorted)]
    else:
        jobs = covering(args.seed, ACCEPTED if args.optional else ACCEPTED - OPTIONAL)
        expected = EVENTS
    seeds = range(args.seed, args.seed + len(jobs))
    met: Counter[str] = Counter()
    wrong = []
    with ProcessPoolExecutor(AT_ONCE, get_context("spawn")) as pool:
        for features, seed, found in zip(
            jobs, seeds, pool.map(partial(play, keep=args.keep, repeat=args.repeat), jobs, seeds)
        ):
            met += found.met
            if found.wrong:
                command = f".ci/run pairs {seed} {words(features) or 'mode=run'}{' --repeat' * args.repeat}"
                check, why = next(iter(found.wrong.items()))
                wrong.append(f"{command}\n    {check}: {str(why)[:200]}")
                print(
                    "wrong: " + command,
                    *(f"    {check}: {why}" for check, why in found.wrong.items()),
                    sep="\n",
                    flush=True,
                )
    if met:
        print("met:", ", ".join(f"{count} {event}" for event, count in sorted(met.items())))
    unmet = [event for event in expected if not met[event]]
    if unmet:
        print("no job had:", ", ".join(unmet))
    # CI repeats only the end of this output, so the first finding stands there again.
    print(f"{len(wrong)} of {len(jobs)} jobs are wrong", *wrong[:1], sep="; the first: ")
    return 1 if wrong or unmet else 0


if __name__ == "__main__":
    sys.exit(main())
