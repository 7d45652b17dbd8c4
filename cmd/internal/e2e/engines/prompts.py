"""Holds the prompts of a run against transformers' chat template and tokenizer.

    python prompts.py FOCUS MODEL_DIR

Plays a small job of each bundled family. Of each rollout the first prompt must
be, id for id, what transformers renders and encodes for the messages and tools of
the row. So must most rows as a whole.
"""

import json
import pathlib
import subprocess
import sys
import tempfile

from transformers import AutoTokenizer

focus, model = sys.argv[1:]
tokenizer = AutoTokenizer.from_pretrained(model)


def render(messages, tools, prompt):
    text = tokenizer.apply_chat_template(messages, tools=tools, add_generation_prompt=prompt, tokenize=False)
    return tokenizer(text, add_special_tokens=False)["input_ids"]


def rows(run):
    listing = subprocess.run([focus, "inspect", run, "--json"], check=True, capture_output=True, text=True).stdout
    for line in json.loads(listing)["first"]:
        out = subprocess.run([focus, "inspect", run, line["rollout_id"], "--json"], check=True, capture_output=True, text=True).stdout
        yield from json.loads(out)


for family in ("calculator", "countdown", "notes"):
    with tempfile.TemporaryDirectory() as work:
        run = str(pathlib.Path(work) / "run")
        job = pathlib.Path(work) / "job.yaml"
        job.write_text(f"tasks: {{count: 5}}\nenv: {family}\npolicy: tinylm\nsearch: {{kind: group, size: 2}}\nagent: {{max_steps: 12, max_tokens: 128}}\n")
        subprocess.run([focus, "run", str(job), "--out", run, "--quiet"], check=True, capture_output=True)
        n = whole = 0
        for row in rows(run):
            messages, tools, ids = row["messages"], row["tools"], row["token_ids"]
            first = next(i for i, m in enumerate(messages) if m["role"] == "assistant")
            want = render(messages[:first], tools, True)
            assert ids[: row["prompt_len"]] == want, (family, tokenizer.decode(ids), tokenizer.decode(want))
            whole += ids == render(messages, tools, False)[: len(ids)]
            n += 1
        # A reply can have another form than the template's, for example with a mistake in a call.
        assert whole * 2 > n, (family, whole, n)
        print(f"{family}: transformers renders {n} first prompts and {whole} whole rows to the ids of the run")
