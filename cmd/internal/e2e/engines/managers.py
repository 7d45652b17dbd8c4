"""Fails unless the rows of a run of managers.yaml have all that rescore.py is meant to confirm.

python managers.py MODEL_DIR RUN
"""

import json
import sys
from collections import Counter, defaultdict
from pathlib import Path

import pyarrow as pa
from tokenizers import Tokenizer

STOP, PLACEHOLDER = ">\n", "[old output removed]"

model, run = map(Path, sys.argv[1:])
tokenizer = Tokenizer.from_file(str(model / "tokenizer.json"))
rows = [
    row for shard in run.glob("shards/samples-*.arrows") for row in pa.ipc.open_stream(shard).read_all().to_pylist()
]


def text(ids: list[int]) -> str:
    return str(tokenizer.decode(ids, skip_special_tokens=False))


found: Counter[str] = Counter()
# The nodes that continue the open reply of another node.
children: defaultdict[tuple[str, int], set[int]] = defaultdict(set)
for row in rows:
    ids, turns = row["token_ids"], json.loads(row["info"])["turns"]
    for turn, following in zip(turns, [*turns[1:], None], strict=True):
        end = turn["at"] + turn["n"]
        continued = following is not None and following["at"] == end
        found["segments that ended at the text"] += (
            continued and turn["n"] < turn["max_tokens"] and text(ids[:end]).endswith(STOP)
        )
        found["tool calls"] += turn.get("tool_calls", 0)
        if continued and following and following["node"] != turn["node"]:
            children[row["tree_id"], turn["node"]].add(following["node"])
    found["masked prompts"] += PLACEHOLDER in text(ids[: row["prompt_len"]])
    sampled = {tag for tag, start in zip(row["span_tag"], row["span_start"], strict=True) if row["sampled_mask"][start]}
    # A fold that fails ends its rollout.
    found["accepted folds in place"] += sampled == {"task", "fold"} and not row["is_last_row"]
found["branches inside a reply"] = sum(len(nodes) > 1 for nodes in children.values())
print(dict(found))
sys.exit(0 if all(found.values()) else 1)
