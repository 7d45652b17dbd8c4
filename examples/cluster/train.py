"""A trainer that needs no sandbox, because `focus work` plays its rollouts on other machines.

After a crash, start it again with the same flags. It continues from its last checkpoint.
"""

import argparse
import json
import os
import pathlib
import shutil
import signal
import sys
from typing import Any

from focus_rollouts import Job, NoScoreError

HERE = pathlib.Path(__file__).resolve().parent
FIRST_WEIGHTS = HERE.parents[1] / "policy/tinylm/model"

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--listen", default="127.0.0.1:4222", help="where the workers join")
parser.add_argument("--out", default="runs/cluster", help="the run; the checkpoints are in OUT-checkpoints")
parser.add_argument("--steps", type=int, default=2)
parser.add_argument("--set", action="append", default=[], help="overrides a key of the job")
options = parser.parse_args()

checkpoints = pathlib.Path(f"{pathlib.Path(options.out)}-checkpoints")
latest = checkpoints / "latest.json"


def weights_of(step: int) -> pathlib.Path:
    return checkpoints / f"step-{step}" if step else FIRST_WEIGHTS


def sync(*paths: pathlib.Path) -> None:
    for path in paths:
        file = os.open(path, os.O_RDONLY)
        os.fsync(file)
        os.close(file)


def save_checkpoint(step: int, state: object) -> None:
    """One rename makes the weights and the state count together, also if the machine dies."""
    draft = checkpoints / "draft.json"
    draft.write_text(json.dumps({"step": step, "state": state}))
    sync(*weights_of(step).rglob("*"), weights_of(step), draft, checkpoints)
    draft.replace(latest)
    sync(checkpoints)
    for folder in checkpoints.glob("step-*"):
        if folder != weights_of(step):
            shutil.rmtree(folder)


# A pre-emption must not look like success. Without a handler, the first process of a container ignores the signal.
signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))

saved: dict[str, Any] = json.loads(latest.read_text()) if latest.exists() else {"step": 0, "state": None}
settings = ["tasks.epochs=1000", *options.set]
try:
    with Job(HERE / "job.yaml", out=options.out, listen=options.listen, set=settings, state=saved["state"]) as job:
        # This is needed without a checkpoint too: the servers may have the weights of a step that was not saved.
        job.update_weights(weights_of(saved["step"]), version=saved["step"])
        for step in range(saved["step"] + 1, options.steps + 1):
            batch = job.batch(groups=3)
            print(step, batch.metrics["rollouts"], batch.metrics["reward/mean"], flush=True)
            # Your code: train on the batch, then save_pretrained.
            shutil.copytree(weights_of(step - 1), weights_of(step), dirs_exist_ok=True)
            job.update_weights(weights_of(step), version=step)
            save_checkpoint(step, job.state_dict())
except NoScoreError as error:
    print(error, file=sys.stderr)
    sys.exit(error.exit_code)  # so that the supervisor does not start the training again
