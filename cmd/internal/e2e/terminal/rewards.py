"""Checks a run of the task that creates hello.txt: a rollout has the reward 1 if its turns have left that file."""

import json
import sys
from pathlib import Path

import pyarrow as pa


def main(run: Path) -> None:
    rows = [row for shard in run.glob("shards/samples-*") for row in pa.ipc.open_stream(shard).read_all().to_pylist()]
    for row in rows:
        there = False
        for turn in json.loads(row["info"])["turns"]:
            files = turn.get("files", {})
            there = "/app/hello.txt" in files.get("written", []) or (
                there and "/app/hello.txt" not in files.get("deleted", [])
            )
        assert row["reward"] == there, row["messages"]
    solved = [row["branch"][1] for row in rows if row["reward"]]
    assert len(set(solved)) < len(solved), "no two rollouts that share their first turn have solved the task"


if __name__ == "__main__":
    main(Path(sys.argv[1]))
