"""Compares the gradient of a pack with that of single sequences in float32, through the model's own forward pass."""

from typing import Any

import models
import torch
import ways
from focus_rollouts import pack
from sequences import Sequences
from transformers import PreTrainedModel
from trial import Trial

IN_FLOAT32 = 1e-4
# On a GPU the kernels differ in their last bits, which sends a token to another expert now and then.
WITH_EXPERTS = 1e-2
TIMES_THE_NOISE = 2


def with_lora(model: PreTrainedModel) -> Any:
    from peft import LoraConfig, get_peft_model

    # An adapter usually starts at zero, which would leave half of its weights without a gradient.
    return get_peft_model(model, LoraConfig(r=8, target_modules="all-linear", init_lora_weights=False))


def compare(trial: Trial, kind: str) -> None:
    name, changes = models.KINDS[kind]
    torch.backends.cudnn.allow_tf32 = False
    model = models.checkpointed(models.build(trial, name, torch.float32, **changes))
    if kind == "lora":
        model = with_lora(model)
    drawn = Sequences(trial.seed, model.config.vocab_size, trial.pick(tiny=0.01, small=0.2, large=0.2))
    rows = drawn.tree() + drawn.rewritten_history()[:4]
    ratio = sum(len(row["token_ids"]) - 1 for row in rows) / len(pack(rows)[0].ids)
    trial.note(model=name, token_ratio=ratio)

    own, packed = ways.own(model, rows), ways.packed(model, rows)
    right = ways.gradient(model, own)
    found = ways.error(ways.gradient(model, packed), right)
    limit = WITH_EXPERTS if kind == "experts" and trial.device == "cuda" else IN_FLOAT32
    trial.note(float32={"packed": found})
    trial.require(found <= limit, f"in float32, the gradient of a pack is off by {found:.1e}, above {limit:g}")
    parts = [f"float32 {found:.0e}"]
    # Only 16 bits reach the flash kernel.
    for dtype in ("bfloat16", "float16") if kind == "dense" else ("bfloat16",):
        # The cache would add up the gradients of a weight's uses in 16 bits.
        with torch.autocast(trial.device, getattr(torch, dtype), cache_enabled=False):
            found, noise = (ways.error(ways.gradient(model, work), right) for work in (packed, own))
        trial.note(**{dtype: {"packed": found, "single": noise}})
        trial.require(found <= TIMES_THE_NOISE * noise, f"in {dtype}, a pack is much further off than single sequences")
        parts.append(f"{dtype} {found:.4f} (single sequences {noise:.4f})")
    trial.note(peak_gib=trial.peak_gib())
    trial.show("a pack is off by: " + ", ".join(parts))
