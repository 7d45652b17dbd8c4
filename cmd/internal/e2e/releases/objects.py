"""Checks a package and a program of different releases with a job of Python objects.

objects.py play FILE   plays the job, and pickles its batch
objects.py read FILE   reads such a pickle
"""

import json
import pathlib
import pickle
import sys

from focus_rollouts import Batch, Episode, Job


class Shelf:
    def reset(self, **row: object) -> None:
        pass

    def search(self, query: str) -> str:
        """Finds a book."""
        return "none"


def borrow(title: str) -> str:
    """Lends a book."""
    return title


def score(episode: Episode) -> float:
    """Reads no `env`, so it gets a stand-in for the environment."""
    return float(episode.row["points"])


def play() -> Batch:
    with Job(
        tasks=[{"prompt": "Hi", "points": 3}],
        env=Shelf,
        tools=[borrow],  # the worker knows the class that holds both by its module's name
        reward=score,
        policy="tinylm",
        search={"size": 2},
        agent={"max_steps": 1, "max_tokens": 8},
    ) as job:
        return job.batch(1)


def main(action: str, file: str) -> None:
    path = pathlib.Path(file)
    if action == "play":
        path.write_bytes(pickle.dumps(play()))
    batch = pickle.loads(path.read_bytes())
    assert [episode.reward for episode in batch.episodes()] == [3, 3]
    assert {tool["function"]["name"] for tool in json.loads(batch.rows()[0]["tools"])} == {"search", "borrow"}
    assert len(batch.arrays("token_ids")) == batch.table.num_rows == len(batch.rows())


main(*sys.argv[1:])
