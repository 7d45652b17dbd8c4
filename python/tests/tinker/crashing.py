"""Runs the recipe, notes what it does, and can kill it: crashing.py NOTES CRASH train.py ARG...

CRASH is `never`, or a method of the training client and a number, such as save_state:2. The process gets SIGKILL
when the service has finished that call. NOTES gets one line of JSON for each batch and for each of those calls.
"""

import collections
import json
import os
import pathlib
import runpy
import signal
import sys

import guard
import tinker
from focus_rollouts import Job

OF_TOKENS = ("token_ids", "logprobs", "sampled_mask", "loss_mask", "advantages", "weights")
COLUMNS = ("task_id", "kind", "span_start", "span_version", *OF_TOKENS)


def main(notes, crash, script, *arguments):
    guard.check()
    calls = collections.Counter()

    def note(**fields):
        with open(notes, "a") as file:
            print(json.dumps(fields), file=file)

    def watch(name):
        method = getattr(tinker.TrainingClient, name)

        def watched(*args, **keywords):
            future = method(*args, **keywords)
            result = future.result()
            if name == "optim_step" and args[1].learning_rate == 0:  # it only clears an old gradient
                return future
            note(call=name, path=getattr(result, "path", None), metrics=getattr(result, "metrics", None))
            calls[name] += 1
            if crash == f"{name}:{calls[name]}":
                os.kill(os.getpid(), signal.SIGKILL)
            return future

        setattr(tinker.TrainingClient, name, watched)

    def batch(job, groups, original=Job.batch):
        result = original(job, groups)
        note(call="batch", rows=[{column: row[column] for column in COLUMNS} for row in result.rows()])
        return result

    for name in "forward_backward", "optim_step", "save_weights_for_sampler", "save_state":
        watch(name)
    Job.batch = batch
    sys.argv = [script, *arguments]
    sys.path.insert(0, str(pathlib.Path(script).parent))
    runpy.run_path(script, run_name="__main__")


def read(notes, call):
    """Returns the notes of one kind of call."""
    lines = map(json.loads, pathlib.Path(notes).read_text().splitlines())
    return [line for line in lines if line["call"] == call]


if __name__ == "__main__":
    main(*sys.argv[1:])
