"""Takes asynchronous training steps against a real server, and leaves the run for rescore.py.

    python steps.py RUN POLICY FIRST SECOND THIRD

The steps load these checkpoints. The trainer moves the second one itself, under another label.
"""

import os
import subprocess
import sys
from pathlib import Path

from focus_rollouts import Job

JOB = "examples/quickstart.yaml"
run, policy = sys.argv[1], f"policy={sys.argv[2]}"
first, second, third = map(Path, sys.argv[3:])
versions, ages = ["0"], set[int]()


def take(job: Job) -> None:
    """Takes batches until one is all from the newest weights: rescore.py needs whole replies of each checkpoint."""
    for _ in range(30):
        batch = job.batch(groups=2, timeout=300)
        if versions[-1] in (first.name, second.name):
            assert batch.metrics["update/changed_tensors"] > 0, batch.metrics
            assert batch.metrics["update/logprob_move"] > 0.01, batch.metrics
        seen = {v for row in batch.rows() for v in row["span_version"] if v}
        ages.update(versions[::-1].index(v) for v in seen)
        print(versions[-1], sorted(seen), flush=True)
        if seen == {versions[-1]}:
            return
    raise AssertionError(f"no batch is all from {versions[-1]}")


with Job(
    JOB, out=run, max_staleness=1, set=[policy, "search.size=2", "agent.max_steps=3", "agent.max_tokens=64"]
) as job:
    for checkpoint in (first, second, third):
        take(job)
        versions.append(checkpoint.name)
        if checkpoint == second:
            with job.paused(version=checkpoint.name):
                subprocess.run(
                    [os.environ["FOCUS"], "weights", JOB, checkpoint, "--version=own-label", "--set", policy],
                    check=True,
                )
        else:
            job.update_weights(checkpoint, checkpoint.name)
    take(job)
assert ages == {0, 1}, f"tokens were {ages} updates old"
