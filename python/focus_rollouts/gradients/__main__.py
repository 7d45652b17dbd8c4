"""Compares search strategies on fixed weights: how close is the gradient of each to that of many independent rollouts, for the same generated tokens?"""

from __future__ import annotations

import argparse
import json
import pathlib
import sys
from collections.abc import Sequence

from .._protocol._wire import JobError
from .._running._program import find
from ..run import RunError
from . import _report
from ._cosine import MIN_TASKS
from ._play import GROUP, Player, Refused

STRATEGIES = (
    "{kind: pairs, steps: 2}",
    "{kind: tree-grpo, trees: 3, keep: 0}",
    "{kind: treepo, size: 12}",
    "{kind: treerl, chains: 3, places: 1}",
    "{kind: spo-tree, widths: [3, 2, 2]}",
    "{kind: vineppo, chains: 2, probes: 1}",
    "{kind: arpo, roots: 4, size: 8}",
    "{kind: beam, keep: 3, children: 2}",
    "best-first",
    "{kind: puct, simulations: 8}",
    "{kind: value-refinement, leaves: 12}",
)
"""With a few turns, each generates about as many tokens as a group of 8."""


def arguments(argv: Sequence[str] | None) -> argparse.Namespace:
    p = argparse.ArgumentParser(prog="focus-gradients", description=__doc__)
    p.add_argument("job", help="the job file")
    p.add_argument(
        "--model",
        required=True,
        help="the weights that the job's policy samples with: a folder, or a name on Hugging Face",
    )
    p.add_argument(
        "--search",
        action="append",
        help="a strategy to compare with groups of 8, as in a job file; can be repeated (default: all)",
    )
    p.add_argument(
        "--credit", action="append", default=[], help="an estimator to try besides the default; can be repeated"
    )
    p.add_argument(
        "--set", action="append", default=[], metavar="KEY=VALUE", help="changes a key of the job; can be repeated"
    )
    p.add_argument("--tasks", type=int, default=16, help="the number of tasks; 0 keeps that of the job (default: 16)")
    p.add_argument("--draws", type=int, default=4, help="groups of each task for each strategy (default: 4)")
    p.add_argument("--reference", type=int, default=16, help="groups of 8 of each task for the reference (default: 16)")
    p.add_argument(
        "--layers",
        type=int,
        help="use the parameters of this many last layers; 0 is all parameters (default: 2 above 100 million parameters, else 0)",
    )
    p.add_argument(
        "--max-tokens",
        type=int,
        default=2048,
        help="tokens of one forward pass, unless a training sequence is longer (default: 2048)",
    )
    p.add_argument("--device", help="the device of torch (default: cuda if there is one, else cpu)")
    p.add_argument(
        "--out", type=pathlib.Path, help="the folder for the runs and results.json (default: runs/gradients/JOB)"
    )
    p.add_argument("--focus", help="the program (default: the installed one)")
    args = p.parse_args(argv)
    for name, least in {
        "tasks": MIN_TASKS if args.tasks else 0,
        "draws": 2,
        "reference": 2,
        "layers": 0,
        "max_tokens": 1,
    }.items():
        if (getattr(args, name) or 0) < least:
            p.error(f"--{name.replace('_', '-')} must be at least {least}")
    if not pathlib.Path(args.job).is_file():
        p.error(f"there is no job file {args.job}")
    args.out = args.out or pathlib.Path("runs/gradients", pathlib.Path(args.job).stem)
    return args


def compare(args: argparse.Namespace) -> None:
    # --help works without torch.
    from ._measure import measure, tasks_of
    from ._sketch import Sketcher

    player = Player(
        find(args.focus), args.job, args.out, args.set + ([f"tasks.count={args.tasks}"] if args.tasks else [])
    )
    sketcher = Sketcher(args.model, args.layers, args.device, args.max_tokens)
    print(
        f"Gradients of {sketcher.parameters:,} of {sketcher.model.num_parameters():,} parameters. The runs are in {args.out}.",
        flush=True,
    )
    if sketcher.unpackable:
        print(f"Each training sequence takes its own forward pass, because {sketcher.unpackable}.", flush=True)
    credits = list(dict.fromkeys(["default", *args.credit]))
    # The small runs come first, to show a mistake early.
    groups = player.versions(GROUP, credits, args.draws)
    tasks = tasks_of(groups[0])
    plain = measure(sketcher, groups, tasks)
    # The first draws have the seeds of the strategies' rollouts, so the reference leaves them out.
    [reference] = measure(
        sketcher, [player.play(GROUP, "rloo", args.draws + args.reference, groups[0])], tasks, first_draw=args.draws
    )
    if (useful := int((reference.useful > 0).sum())) < 4:
        raise ValueError(
            f"the rewards differ in {useful} of {len(tasks)} tasks, and a comparison needs 4: raise --tasks, or choose tasks that the model solves sometimes"
        )
    about, results, failed = _report.of_reference(reference), [], []
    print(_report.head(about), flush=True)
    named = args.search or ["all"]
    for search in dict.fromkeys([GROUP, *(one for name in named for one in (STRATEGIES if name == "all" else [name]))]):
        try:
            found = (
                plain
                if search == GROUP
                else measure(sketcher, player.versions(search, credits, args.draws, groups[0]), tasks)
            )
        except Refused as error:
            print(f"left out: {error}", file=sys.stderr)
            failed += [search] if search in named else []
            continue
        for credit, sums in zip(credits, found):
            results.append({"search": search, "credit": credit} | _report.of_strategy(sums, plain[0], reference))
            print(_report.line(results[-1]), flush=True)
        (args.out / "results.json").write_text(
            json.dumps({"parameters": sketcher.parameters, "reference": about, "results": results})
        )
    if failed:
        raise ValueError(f"the job does not start with --search {' or '.join(failed)}")


def main(argv: Sequence[str] | None = None) -> None:
    try:
        compare(arguments(argv))
    except ModuleNotFoundError as error:
        sys.exit(f"focus-gradients: {error}: run pip install torch transformers")
    except (JobError, RunError, OSError, ValueError) as error:
        sys.exit(f"focus-gradients: {error}")
    except KeyboardInterrupt:
        sys.exit("focus-gradients: stopped; the same command continues")


if __name__ == "__main__":
    main()
