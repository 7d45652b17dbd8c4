"""Loads a text model or a vision-language model."""

import pathlib
from typing import Any

import torch
from transformers import (
    AutoConfig,
    AutoModelForCausalLM,
    AutoModelForImageTextToText,
    AutoProcessor,
    PreTrainedModel,
)


def load(folder: pathlib.Path) -> tuple[PreTrainedModel, Any]:
    """Returns the model, and the processor that turns pictures into its inputs. That of a text model is None.

    It is in float32: in bfloat16, the trainer would compute other probabilities than the policy that sampled.
    """
    if getattr(AutoConfig.from_pretrained(folder), "vision_config", None) is None:
        return AutoModelForCausalLM.from_pretrained(folder, dtype=torch.float32), None
    # Also for a job without pictures. AutoModelForCausalLM would drop the vision tower, and a server needs it back.
    return AutoModelForImageTextToText.from_pretrained(folder, dtype=torch.float32), AutoProcessor.from_pretrained(
        folder
    )
