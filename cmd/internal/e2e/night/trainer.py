"""An asynchronous trainer, as a user would write it. Its checkpoint also has all that it has trained on, for the oracle.

Its arguments are the keyword of `Job` that names the queue, and the address.
"""

import json
import os
import random
import sys
from pathlib import Path
from typing import Any

import model
from focus_rollouts import Job, NoTasksLeft
from moments import reach

GROUPS = 2
MAX_STALENESS = 1
CHECKPOINT = Path("checkpoint.json")
COLUMNS = ("token_ids", "loss_mask", "logprobs", "span_start", "span_version", "reward")


def weights_folder(weights: int) -> Path:
    return Path("weights", str(weights))


def save(checkpoint: dict[str, Any]) -> None:
    unfinished = CHECKPOINT.with_suffix(".tmp")
    unfinished.write_text(json.dumps(checkpoint))
    unfinished.replace(CHECKPOINT)


def train(job: Job, steps: list[Any], weights: list[int]) -> None:
    """Makes one step. Its weights have a random number, so a step that is made again gives other weights."""
    reach("step", step=len(steps) + 1, focus=job.pid)
    batch = job.batch(groups=GROUPS)
    steps.append([[{name: dict(row)[name] for name in COLUMNS} for row in group] for group in batch])
    reach("batch")
    if Path("out-of-memory").exists():
        os.remove("out-of-memory")
        raise MemoryError("the GPU is out of memory")
    weights.append(random.randrange(1, 2**60))
    model.save(weights_folder(weights[-1]), weights[-1])
    job.update_weights(weights_folder(weights[-1]), version=len(steps))
    reach("updated")


def main(keyword: str, address: str) -> None:
    first: dict[str, Any] = {"steps": [], "weights": [model.FIRST_WEIGHTS], "state": None}
    checkpoint = json.loads(CHECKPOINT.read_text()) if CHECKPOINT.exists() else first
    steps, weights = checkpoint["steps"], checkpoint["weights"]
    queue: dict[str, Any] = {keyword: address}
    with Job("job.yaml", out="run", state=checkpoint["state"], max_staleness=MAX_STALENESS, **queue) as job:
        # Also without a checkpoint, because the servers may have the weights of steps that a crash has undone.
        job.update_weights(weights_folder(weights[-1]), version=len(steps))
        try:
            while True:
                train(job, steps, weights)
                if len(steps) % 2 == 0:
                    save(checkpoint | {"state": job.state_dict()})
        except NoTasksLeft:
            save(checkpoint | {"state": job.state_dict()})


if __name__ == "__main__":
    main(*sys.argv[1:])
