"""Checks the rows that shaping.py has played. rescore.py checks their logprobs.

python shaped.py MODEL RUN
"""

import json
import sys
from collections import Counter
from pathlib import Path
from typing import Any

import pyarrow as pa
from shaping import CALL, OPERATORS
from tokenizers import Tokenizer

MOST_BEYOND = 16
HEADER = "<|im_start|>assistant\n"

tokenizer = Tokenizer.from_file(f"{sys.argv[1]}/tokenizer.json")


def text(ids: list[int]) -> str:
    return str(tokenizer.decode(ids, skip_special_tokens=False))


def check(row: dict[str, Any], seen: Counter[str]) -> None:
    """Counts what the turns of a row show, and fails if one of them is wrong."""
    ids, turns = row["token_ids"], json.loads(row["info"])["turns"]
    sampled = {at for t in turns for at in range(t["at"], t["at"] + t["n"])}
    assert row["loss_mask"] == [int(at in sampled) for at in range(len(ids))], (
        "other tokens are trained than the sampled ones"
    )
    expression = json.loads(row["messages"])[1]["content"]
    for turn in turns:
        prompt, reply = text(ids[: turn["at"]]), ids[turn["at"] : turn["at"] + turn["n"]]
        opening = prompt.rpartition(HEADER)[2]
        if opening.startswith('<tool_call>\n{"name": "calculator"'):
            assert prompt.count(CALL) <= 2, "the stop string is shown twice"
            seen["forced calls"] += 1
            continue
        assert opening in ("", expression), f"the prompt ends with {opening!r}"
        stops = [CALL] if opening else OPERATORS
        seen["prefills"] += bool(opening)
        assert not any(stop in text(reply[:-1]) for stop in stops), f"{text(reply)!r} goes on after its stop string"
        seen["stops of several tokens" if opening else "stops of one token"] += any(
            stop in text(reply) for stop in stops
        )


def main() -> None:
    seen: Counter[str] = Counter()
    beyond = {}
    for shard in Path(sys.argv[2]).glob("shards/samples-*.arrows"):
        for row in pa.ipc.open_stream(shard).read_all().to_pylist():
            check(row, seen)
            seen["rows"] += 1
            beyond[row["rollout_id"]] = row["reward"]
    print(f"{len(beyond)} rollouts: {dict(seen)}; at most {max(beyond.values()):.0f} tokens beyond a stop")
    assert max(beyond.values()) <= MOST_BEYOND
    assert seen["prefills"] == seen["forced calls"] == len(beyond)
    # The model may write something else now and then.
    assert seen["rows"] < 1.5 * len(beyond), "the requests do not continue their row"
    assert 2 * min(seen["stops of one token"], seen["stops of several tokens"]) > len(beyond)


main()
