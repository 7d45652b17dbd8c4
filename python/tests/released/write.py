"""Pickles the objects of a release whose classes or functions have a private path.

Run it in the root of the repository, with the package and the program of that release. Never replace its files.
"""

import lzma
import pathlib
import pickle

import focus_rollouts
import numpy as np
from focus_rollouts import Job, JobError, NoTasksLeft, Run, _replay, pack

LARGE = "cmd/testdata/released/0.7.0/large-column"


def error_of_a_bad_task() -> JobError:
    try:
        Job(tasks=iter([{"prompt": "Hi"}]), reward="exact", policy="tinylm")
    except JobError as error:
        return error
    raise AssertionError("the job has started")


def main() -> None:
    with Job(f"{LARGE}/job.yaml") as job:
        batch = job.batch(1)
    batch.rows()  # the pickle then has them too
    with_pictures = list(Run("dataset/testdata/v5").rows())[-1]
    objects = {
        "batch": batch,
        "run": Run(f"{LARGE}/run"),
        "row with pictures": with_pictures,
        "pack": pack([with_pictures])[0],
        "experts": _replay.skyrl_experts(np.array([[[3, 5]], [[0, 7]]], np.uint8)),  # as in trainers.skyrl
        "errors": [JobError("failed"), NoTasksLeft("done"), error_of_a_bad_task()],
        "functions": [focus_rollouts.check_logprobs, focus_rollouts.pictures, focus_rollouts.play],
    }
    file = pathlib.Path(__file__).with_name(f"{focus_rollouts.__version__}.pickle.xz")
    file.write_bytes(lzma.compress(pickle.dumps(objects)))


main()
