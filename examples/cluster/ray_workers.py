"""Starts workers on a Ray cluster, and ends with the run. Other arguments are for `focus work`."""

import argparse
import os
import subprocess

import ray


def work(arguments: list[str], token: str) -> None:
    subprocess.run(["focus", "work", *arguments], env=os.environ | {"FOCUS_QUEUE_TOKEN": token}, check=True)


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--workers", type=int, default=16)
parser.add_argument("--cpus", type=int, default=8, help="for each worker")
options, arguments = parser.parse_known_args()
arguments.append(f"--set=python.workers={options.cpus}")

ray.init(address="auto")
task = ray.remote(num_cpus=options.cpus, max_retries=5, retry_exceptions=True)(work)
workers = [task.remote(arguments, os.environ["FOCUS_QUEUE_TOKEN"]) for _ in range(options.workers)]
while workers:
    ended, workers = ray.wait(workers)
    try:
        ray.get(ended)
        break  # the run is complete, so workers that still wait for CPUs are not needed
    except ray.exceptions.RayError:
        if not workers:
            raise
