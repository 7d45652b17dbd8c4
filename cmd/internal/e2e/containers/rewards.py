"""Checks a run of model.py. The text of a rollout says what its reward must be, and each task needs a 0 and a 1."""

import json
import re
import sys
from collections import defaultdict
from pathlib import Path

import pyarrow as pa


def is_right(text: str) -> bool:
    if "def double" in text:
        return "return 2 * x" in text
    return sum(int(n) for n in re.findall(r"echo (\d) >>numbers", text)) == 3


def main(run: Path) -> None:
    rewards = defaultdict(set)
    for shard in run.glob("shards/samples-*"):
        for row in pa.ipc.open_stream(shard).read_all().to_pylist():
            text = "\n".join(m["content"] for m in json.loads(row["messages"]))
            assert row["reward"] == is_right(text), (row["reward"], text, row["info"])
            rewards[row["task_id"]].add(row["reward"])
    assert rewards, "the run has no rows"
    assert all(seen == {0, 1} for seen in rewards.values()), rewards


if __name__ == "__main__":
    main(Path(sys.argv[1]))
