"""Teaches SmolLM2-135M-Instruct to say which of two numbers is smaller. It has the flags of train.py.

examples/train/run.sh smollm.py
"""

import itertools
import json
import pathlib
import random

from flags import arguments
from train import main

MODEL = "HuggingFaceTB/SmolLM2-135M-Instruct"
EXAMPLES = [(52, 17), (34, 86), (71, 45)]  # every prompt shows the form of the answer with these
HELD_OUT = 200


def task(pair: tuple[int, int]) -> dict[str, object]:
    messages = [{"role": "system", "content": "Reply with a number."}]
    for a, b in [*EXAMPLES, pair]:
        messages += [
            {"role": "user", "content": f"Which is smaller, {a} or {b}?"},
            {"role": "assistant", "content": str(min(a, b))},
        ]
    return {"prompt": messages[:-1], "answer": messages[-1]["content"]}


def write_job(path: pathlib.Path, pairs: list[tuple[int, int]]) -> pathlib.Path:
    """Writes a job and its tasks. The smaller number is the first in half of them."""
    tasks = path.with_suffix(".jsonl")
    tasks.write_text("".join(json.dumps(task((a, b) if i % 2 else (b, a))) + "\n" for i, (a, b) in enumerate(pairs)))
    path.write_text(f"""\
tasks: {{path: {json.dumps(str(tasks.resolve()))}}}
reward: exact
policy: {{kind: local}}
search: {{kind: group, size: 8}}
credit: grpo # the stored results were measured with it
agent: {{max_tokens: 3}}
""")
    return path


if __name__ == "__main__":
    args = arguments(model=MODEL, out="runs/smollm", rounds=16, tasks=16, steps=1, lr=2e-5, held_out=HELD_OUT, every=16)
    # No two problems have the same numbers, in either order.
    pairs = [
        (a, b)
        for a, b in itertools.combinations(range(10, 100), 2)
        if (a, b) not in EXAMPLES and (b, a) not in EXAMPLES
    ]
    random.Random(0).shuffle(pairs)
    args.test = write_job(args.out / "test.yaml", pairs[:HELD_OUT])
    args.job = write_job(args.out / "train.yaml", pairs[HELD_OUT:])
    main(args)
