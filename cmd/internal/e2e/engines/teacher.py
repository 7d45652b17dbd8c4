"""Compares what teachers said with transformers.

    python teacher.py < LIST

Each line of LIST has a run with `credit: distill` and the checkpoint of its teacher, with a tab between them.
A run whose name ends with "-hint" has the hint `truth`, and one that ends with "-folds" must have a fold.
"""

import json
import sys
from pathlib import Path

import torch
from focus_rollouts import Row, Run, arrays, info
from transformers import AutoModelForCausalLM, AutoTokenizer

TOLERANCE = 2e-4
TOP_K, TOP_TOLERANCE = 3, 1e-3  # the third best id can be very unlikely, and then rounding weighs more


def with_hint(row: Row, checkpoint: str) -> list[int]:
    """Writes the prompt again, with the hint after the question."""
    tokenizer = AutoTokenizer.from_pretrained(checkpoint)
    question = next(m["content"] for m in json.loads(row["messages"] or "[]") if m["role"] == "user")
    before, _, after = str(tokenizer.decode(row["token_ids"][: row["prompt_len"]])).rpartition(question)
    hint = json.dumps(info(row)["task"]["truth"], separators=(",", ":"))
    return [
        *tokenizer.encode(f"{before}{question}\n\n{hint}{after}", add_special_tokens=False),
        *row["token_ids"][row["prompt_len"] :],
    ]


def errors(run: Path, checkpoint: str) -> dict[str, float]:
    model = AutoModelForCausalLM.from_pretrained(checkpoint, dtype=torch.float32)
    found: dict[str, list[torch.Tensor]] = {"logprobs": [], "top ids": [], "top logprobs": [], "advantages": []}
    rows, apart = list(Run(run).rows()), 0.0
    for row in rows:
        ids = torch.tensor(with_hint(row, checkpoint) if run.name.endswith("-hint") else row["token_ids"])
        at = torch.tensor(row["sampled_mask"]).nonzero()[:, 0]
        table = model(ids[None]).logits[0].log_softmax(-1)[at + len(ids) - len(row["token_ids"]) - 1]
        want, own = table.gather(1, torch.tensor(row["token_ids"])[at, None])[:, 0], torch.tensor(row["logprobs"])[at]
        got = {name: torch.tensor(array)[at] for name, array in arrays(row).items()}
        best = table.topk(TOP_K).values
        found["logprobs"].append(got["teacher_logprobs"] - want)
        found["top ids"].append(table.gather(1, got["teacher_top_ids"].long()) - best)  # near ties may swap places
        found["top logprobs"].append(got["teacher_top_logprobs"] - best)
        found["advantages"].append(torch.tensor(row["advantages"])[at] - (want - own))
        apart = max(apart, float((want - own).abs().max()))
    assert apart > 10 * TOLERANCE, f"{run.name}: the teacher cannot be told from the policy"
    assert any(row["kind"] == "fold" for row in rows) == run.name.endswith("-folds"), f"{run.name}: folds"
    return {name: float(torch.cat(parts).abs().max()) for name, parts in found.items()}


def main() -> int:
    good = []
    for line in sys.stdin.read().splitlines():
        run, checkpoint = line.split("\t")
        found = errors(Path(run), checkpoint)
        print(f"{Path(run).name}: " + ", ".join(f"{name} {error:.1e}" for name, error in found.items()))
        good.append(
            all(error <= (TOP_TOLERANCE if name.startswith("top") else TOLERANCE) for name, error in found.items())
        )
    return 0 if good and all(good) else 1


with torch.inference_mode():
    sys.exit(main())
