"""Compares the peak memory of a recipe's trainer with the prediction of bench/memory."""

import copy
import gc
import importlib
import sys

import models
import torch
import transformers
from trial import CLONE, Trial

ABOVE_THE_PREDICTION = 1.1


def compare(trial: Trial, recipe: str) -> None:
    sys.path.append(str(CLONE / "bench/memory"))
    predict = importlib.import_module("predict")
    config = copy.deepcopy(predict.QWEN)
    lengths, flags = (256, 1024), []
    if trial.size == "small":
        config.update({"num_hidden_layers": 8, "layer_types": config.layer_types[:8]})
    if trial.size == "tiny":
        config = models.config(trial, "Qwen3-0.6B")
        lengths, flags = (16, 32), ["--dtype=float32", {"loop": "--pack-tokens=128", "trl": "--micro-batch=2"}[recipe]]

    with torch.device(trial.device):
        model = transformers.AutoModelForCausalLM.from_config(copy.deepcopy(config), dtype=torch.float32)
    getattr(predict, recipe)(model, *lengths, [*flags, f"--device={trial.device}"])
    reserved = torch.cuda.max_memory_reserved() / 2**30 if trial.device == "cuda" else 0
    peak = trial.peak_gib()
    trial.note(peak_gib=peak, reserved_gib=reserved)
    del model
    gc.collect()
    torch.cuda.empty_cache()

    with predict.Trace() as trace:
        predict.train(recipe, config, *lengths, flags)
    predicted = trace.peak / 2**30
    trial.note(predicted_gib=predicted)
    measured = f"{peak:.1f} GiB ({reserved:.1f} reserved)" if peak else "a CPU reports no peak"
    trial.show(f"{measured}; predicted {predicted:.3g} GiB")
    trial.require(peak <= ABOVE_THE_PREDICTION * predicted, "the trainer takes more memory than is predicted")
