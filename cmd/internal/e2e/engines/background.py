"""Fails unless a run of background.yaml has sampled after a summary that was asked for in the background.

python background.py MODEL_DIR RUN
"""

import sys
from pathlib import Path

import pyarrow as pa
from tokenizers import Tokenizer

model, run = map(Path, sys.argv[1:])
tokenizer = Tokenizer.from_file(str(model / "tokenizer.json"))
placed = 0
for shard in run.glob("shards/samples-*.arrows"):
    for row in pa.ipc.open_stream(shard).read_all().to_pylist():
        prompt = tokenizer.decode(row["token_ids"][: row["prompt_len"]], skip_special_tokens=False)
        # keep_recent_tokens leaves one reply, and the prompt opens the next. A third has come beside the summary.
        placed += row["kind"] != "fold" and prompt.partition("</summary>")[2].count("<|im_start|>assistant") > 2
print(f"{placed} rows begin with a summary from the background")
sys.exit(0 if placed else 1)
