"""Scores runs again with transformers.

    python rescore.py < LIST

Each line of LIST has a run and the checkpoints that played it, oldest first, with tabs between them.
The version of a later checkpoint is the name of its folder. Each sampled token must have the logprob
that the checkpoint of its span gives it, and each checkpoint must have spans that no other explains.

In a run whose name ends with "-asked", the replies have no versions. A span may then have an older
version than its true one, but never a newer one.
"""

import functools
import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pyarrow as pa
import torch
from transformers import AutoModelForCausalLM

TOLERANCE = 2e-4


@functools.cache
def model(checkpoint: Path) -> Any:
    return AutoModelForCausalLM.from_pretrained(checkpoint, dtype=torch.float32)


def differences(row: dict[str, Any], checkpoint: Path) -> torch.Tensor:
    """Returns the error of each recorded logprob but the first."""
    ids = torch.tensor(row["token_ids"])
    logits: torch.Tensor = model(checkpoint)(ids[None]).logits[0, :-1]
    return (logits.log_softmax(-1).gather(1, ids[1:, None])[:, 0] - torch.tensor(row["logprobs"][1:])).abs()


def spans(run: Path, checkpoints: list[Path]) -> Iterator[tuple[str, list[float]]]:
    """Yields the version of each sampled span, and its largest error with each checkpoint."""
    for shard in sorted(run.glob("shards/samples-*.arrows")):
        for row in pa.ipc.open_stream(shard).read_all().to_pylist():
            if not row["valid"] or row["reward"] is None:
                raise ValueError(
                    f"a rollout is not trainable: {row['stop_reason']} {json.loads(row['info']).get('volatile')}"
                )
            errors = [differences(row, c) for c in checkpoints]
            ends = [*row["span_start"][1:], len(row["token_ids"])]
            for start, end, version in zip(row["span_start"], ends, row["span_version"], strict=True):
                if row["sampled_mask"][start]:
                    yield version, [float(e[start - 1 : end - 1].max()) for e in errors]


def confirm(run: Path, checkpoints: list[Path]) -> str:
    names = [c.name for c in checkpoints]
    proven, older, largest = dict.fromkeys(names, 0), 0, 0.0
    for version, errors in spans(run, checkpoints):
        own = names.index(version) if version in names else 0
        fitting = [i for i, e in enumerate(errors) if e <= TOLERANCE]
        if own in fitting:
            proven[names[own]] += len(fitting) == 1
            largest = max(largest, errors[own])
        elif own + 1 in fitting and run.name.endswith("-asked"):
            older += 1
        else:
            raise ValueError(f"a span of version {version} differs from {names} by {errors}")
    if not all(proven.values()):
        raise ValueError(f"a checkpoint has no span: {proven}")
    return f"largest difference {largest:.1e}; spans {proven}; {older} counted as older"


def main() -> int:
    lines, confirmed = sys.stdin.read().splitlines(), 0
    for line in lines:
        run, *checkpoints = map(Path, line.split("\t"))
        try:
            print(f"{run.name}: {confirm(run, checkpoints)}")
            confirmed += 1
        except ValueError as e:
            print(f"{run.name}: WRONG: {e}")
    return 0 if confirmed == len(lines) > 0 else 1


with torch.inference_mode():
    sys.exit(main())
