"""A trainer that needs no sandbox, because `focus work` plays its rollouts on other machines."""

import argparse
import pathlib

from focus_rollouts import Job

HERE = pathlib.Path(__file__).resolve().parent

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--listen", default="127.0.0.1:4222", help="where the workers join")
parser.add_argument("--out", default="runs/cluster")
parser.add_argument("--set", action="append", default=[], help="overrides a key of the job")
options = parser.parse_args()

with Job(HERE / "job.yaml", out=options.out, listen=options.listen, set=options.set) as job:
    for step in range(1, 3):
        batch = job.batch(groups=3)
        print(step, batch.metrics["rollouts"], batch.metrics["reward/mean"])
        folder = HERE.parents[1] / "policy/tinylm/model"  # your code: train on the batch, then save_pretrained
        job.update_weights(folder, version=step)
