"""What `focus bench` tells a peer, and what it wants to know from it."""

import json
import os
import sys
from dataclasses import asdict, dataclass
from typing import TypedDict

GROUP = 8


class Task(TypedDict):
    question: str
    answer: int
    turns: int  # with more than one, the task is a Game
    lines: int


@dataclass
class Order:
    url: str
    tokenizer: str
    max_tokens: int
    concurrency: int
    out: str


@dataclass
class Work:
    """Counts what is in the peer's files."""

    rollouts: int = 0
    generated_tokens: int = 0
    stored_tokens: int = 0
    start_s: float = 0  # CPU time that is not held against the peer

    def report(self) -> None:
        print(json.dumps(asdict(self)), flush=True)
        os._exit(0)  # freeing modules is no part of the job


def read() -> tuple[Order, list[Task]]:
    with open("tasks.jsonl") as lines:
        return Order(**json.loads(sys.argv[1])), [json.loads(line) for line in lines]
