"""The training of the small server: true gradients and Adam, for a bias of the logits."""

from __future__ import annotations

import dataclasses
from typing import Any

import numpy as np
from small_model import Array, SmallModel
from tinker.proto import tinker_public_pb2 as proto


@dataclasses.dataclass
class Training:
    """One model of the server. steps has the sequences of each step so far, as ids."""

    bias: Array
    gradient: Array | float = 0.0
    mean: Array | float = 0.0
    square: Array | float = 0.0
    pending: list[list[int]] = dataclasses.field(default_factory=list)
    steps: list[list[list[int]]] = dataclasses.field(default_factory=list)

    def with_gradient_of(self, other: Training) -> Training:
        return dataclasses.replace(self, gradient=other.gradient, pending=other.pending)

    def forward_backward(self, model: SmallModel, request: Any, *, divides: bool) -> bytes:
        results = []
        total = 0.0
        for datum in request.data:
            ids = [
                int(one) for chunk in datum.model_input for one in np.frombuffer(chunk.encoded_text.tokens, np.int32)
            ]
            targets = np.frombuffer(datum.loss_fn_inputs["target_tokens"].dense, np.int64)
            everything = model.logprobs(ids, self.bias)
            logprobs = everything[np.arange(len(ids)), targets]
            results.append(logprobs.astype(np.float32))
            loss, slopes = _loss(request.loss_fn, logprobs, datum.loss_fn_inputs)
            total += loss
            if not request.forward_only:
                gradient = np.bincount(targets, slopes, model.vocabulary) - slopes @ np.exp(everything)
                self.gradient = self.gradient + gradient / (len(ids) if divides else 1)
                self.pending.append([*ids, int(targets[-1])])
        output = proto.ForwardBackwardOutput(loss_fn_output_type="ArrayRecord", metrics={"loss:sum": total})
        field = output.loss_fn_outputs.add(num_datums=len(results)).fields["logprobs"]
        field.dtype = proto.DTYPE_FLOAT32
        field.data = b"".join(one.tobytes() for one in results)
        field.offsets = np.cumsum([0, *(one.nbytes for one in results)]).tobytes()
        return bytes(output.SerializeToString())

    def step(self, adam: dict[str, float], *, divides: bool) -> float:
        """Takes a step, and returns the norm of its gradient."""
        gradient = self.gradient / (max(1, len(self.pending)) if divides else 1)
        self.steps.append(self.pending)
        self.pending = []
        self.gradient = 0.0
        first, second = adam.get("beta1", 0.9), adam.get("beta2", 0.95)
        self.mean = first * self.mean + (1 - first) * gradient
        self.square = second * self.square + (1 - second) * gradient**2
        spread = np.sqrt(self.square / (1 - second ** len(self.steps))) + adam.get("eps", 1e-12)
        self.bias = self.bias - adam["learning_rate"] * self.mean / (1 - first ** len(self.steps)) / spread
        return float(np.linalg.norm(gradient))


def _loss(name: str, logprobs: Array, inputs: Any) -> tuple[float, Array]:
    """Returns the loss of a sequence, and its derivative by each logprob."""

    def given(key: str) -> Array:
        return np.frombuffer(inputs[key].dense, np.float32)

    if name == "cross_entropy":
        return float(-logprobs @ given("weights")), -given("weights")
    ratios = np.exp(logprobs - given("logprobs"))
    gains = ratios * given("advantages")
    clipped = {"importance_sampling": gains, "ppo": ratios.clip(0.8, 1.2) * given("advantages")}[name]
    return float(-np.minimum(gains, clipped).sum()), np.where(gains <= clipped, -gains, 0)
