"""Computes gradients, and keeps of each a short vector with about the same inner products."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property, partial
from typing import Any

import numpy as np
import torch
from transformers import (
    AutoConfig,
    AutoModelForCausalLM,
    AutoModelForImageTextToText,
    AutoProcessor,
)
from transformers.utils.logging import disable_progress_bar

from .. import hf
from ..packing import pack
from ..row import Row, trainable, weighted
from ._cosine import Array

SIZE = 65521  # a prime, so that the entries of one column of a matrix go to different places
LARGE = 100_000_000  # parameters


class Sketcher:
    """A count sketch: each entry of the gradient is added to one of SIZE numbers, with a fixed random sign.

    A cosine of sketches is off by about 1/√SIZE. The gradient of a parameter is freed as soon as it is added.
    """

    def __init__(self, name: str, layers: int | None, device: str | None, max_tokens: int) -> None:
        disable_progress_bar()
        device = device or ("cuda" if torch.cuda.is_available() else "cpu")
        try:
            self._sum = torch.zeros(SIZE, device=device)
        except (RuntimeError, AssertionError) as error:  # the second is from a torch without CUDA
            raise ValueError(f"--device {device}: {error}") from error
        self._name = name
        has_vision = getattr(AutoConfig.from_pretrained(name), "vision_config", None) is not None
        kind = AutoModelForImageTextToText if has_vision else AutoModelForCausalLM
        self.model = kind.from_pretrained(name, dtype=torch.float32 if device == "cpu" else "auto").to(device)
        self.unpackable = hf.unpackable(self.model)
        self.max_tokens = 1 if self.unpackable else max_tokens
        self.layers = layers if layers is not None else 2 if self.model.num_parameters() > LARGE else 0
        if self.layers:
            lists = [module for module in self.model.get_decoder().modules() if isinstance(module, torch.nn.ModuleList)]
            if not lists or self.layers > len(lists[0]):
                raise ValueError(
                    f"{name} has no list of {self.layers} layers: lower --layers, or give 0 for all parameters"
                )
            self.model.requires_grad_(False)
            lists[0][-self.layers :].requires_grad_(True)
        chosen = [p for p in self.model.parameters() if p.requires_grad]
        for seed, p in enumerate(chosen):
            p.register_post_accumulate_grad_hook(partial(self._add, seed))
        self.parameters = sum(p.numel() for p in chosen)
        # Sketches can be compared if this is equal. Each kind of device draws other signs.
        self.identity = repr(
            (
                device,
                torch.__version__,
                self.layers,
                [p.detach().flatten()[:64].tolist() for p in self.model.parameters()],
            )
        )

    @cached_property
    def _processor(self) -> Any:
        """Is loaded only for pictures, because it needs more packages."""
        try:
            return AutoProcessor.from_pretrained(self._name)
        except ImportError as error:
            raise ValueError(
                f"the training sequences have images: run pip install pillow torchvision ({error})"
            ) from error

    def _add(self, seed: int, parameter: torch.Tensor) -> None:
        assert parameter.grad is not None
        generator = torch.Generator(parameter.device).manual_seed(seed)
        place = seed * 7919 % SIZE
        for part in parameter.grad.flatten().split(256 * SIZE):
            lines = torch.nn.functional.pad(part, (0, -len(part) % SIZE)).view(-1, SIZE).float()
            # One draw gives the signs of eight entries.
            draws = torch.empty(lines.numel() // 8 + 1, dtype=torch.int64, device=part.device).random_(
                generator=generator
            )
            signs = (draws.view(torch.int8)[: lines.numel()] & 2) - 1
            self._sum += (lines * signs.view_as(lines)).sum(0).roll(place)
        parameter.grad = None

    def gradients(self, versions: Sequence[list[Row]], temperature: float) -> tuple[Array, list[float]]:
        """Returns a sketch of Σ weight · advantage · ∇log π for each version of a group. They share the forward pass.

        The second result says for each token how far the model's logprob is from the run's logprob.
        """
        useful = [(i, row) for i, rows in enumerate(versions) for row in rows if trainable(row) and any(weighted(row))]
        version = np.array([i for i, _ in useful])
        out, drift = np.zeros((len(versions), SIZE)), []
        for packed in pack((row for _, row in useful), self.max_tokens):
            if (last := max(packed.ids.max(), packed.targets.max())) >= len(self.model.get_input_embeddings().weight):
                raise ValueError(f"the vocabulary of --model has no id {last}: name the weights that sampled")
            new = hf.logprobs(self.model, packed, temperature, self._processor if packed.pictures else None)
            drift += np.abs(new.detach().cpu().numpy() - packed.old_logprobs).tolist()
            # This loss is linear, so the terms of equal tokens can be added.
            _, first, token = np.unique(
                packed.predictors << 32 | packed.targets, return_index=True, return_inverse=True
            )
            factors = np.zeros((len(versions), len(first)))
            np.add.at(factors, (version[packed.rows], token), packed.advantages * packed.weights)
            # Estimators are often multiples or sums of each other. A basis of them needs fewer backward passes.
            left, scales, basis = np.linalg.svd(factors, full_matrices=False)
            for i in np.flatnonzero(scales > 1e-5 * scales[0]):
                self._sum.zero_()
                torch.autograd.backward(new[first], new.new_tensor(basis[i]), retain_graph=True)
                out += np.outer(left[:, i] * scales[i] * factors.any(axis=1), self._sum.cpu().numpy())
            del new  # frees the activations before the next pack has its own
        return out, drift
