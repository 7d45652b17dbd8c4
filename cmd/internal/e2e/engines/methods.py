"""Fails unless the server has sampled after each kind of rewrite that rescore.py is meant to confirm.

python methods.py MODEL_DIR DELETHINK_RUN FOLDING_RUN
"""

import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pyarrow as pa
from tokenizers import Tokenizer

CHUNK, HEAD, TAIL = 6, 1, 2  # of delethink.yaml
OPENED, CLOSED = "You are in the branch", "The branch reports"

Row = dict[str, Any]


def rows(run: Path) -> Iterator[tuple[Row | None, Row]]:
    """Yields each row after the one before it in its rollout, or None."""
    before = None
    for shard in sorted(run.glob("shards/samples-*.arrows")):
        for row in pa.ipc.open_stream(shard).read_all().to_pylist():
            yield before, row
            before = None if row["is_last_row"] else row


model, delethink, folding = map(Path, sys.argv[1:])
tokenizer = Tokenizer.from_file(str(model / "tokenizer.json"))
found = Counter(
    {"trimmed replies": 0, "main threads after a given return": 0, "main threads after a sampled branch and report": 0}
)
for before, row in rows(delethink):
    if before:
        ids = before["token_ids"]
        found["trimmed replies"] += row["token_ids"][: row["prompt_len"]] == ids[: HEAD - CHUNK] + ids[-TAIL:]
for before, row in rows(folding):
    prompt = tokenizer.decode(row["token_ids"][: row["prompt_len"]])
    if CLOSED not in prompt or OPENED in prompt:
        continue
    if before:
        sampled = {
            tag
            for tag, start in zip(before["span_tag"], before["span_start"], strict=True)
            if before["sampled_mask"][start]
        }
        found["main threads after a sampled branch and report"] += sampled == {"task", "fold"}
    else:
        found["main threads after a given return"] += 1
print(dict(found))
sys.exit(0 if all(found.values()) else 1)
