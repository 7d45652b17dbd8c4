"""Computes the logprobs of several training sequences for TRL's loss, in one forward pass over their prefix tree."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

import numpy as np
import torch
from accelerate.utils import is_peft_model
from numpy.typing import NDArray

from ..._models import _tree
from ..._rows._replay import trl_mask
from ...packing import pack
from .._passes import Sorted
from .._samples import Sample
from .internals import METHODS_OF_THE_LOSS, Internals

if TYPE_CHECKING:
    from accelerate import Accelerator
    from peft import PeftModel
    from transformers import PreTrainedModel
    from transformers.modeling_outputs import BaseModelOutputWithPast
    from trl import GRPOTrainer

_SUMS_OVER_ROWS = ("dapo", "cispo", "vespo", "dr_grpo", "grpo", "sapo", "luspo")
_MIXED_PRECISIONS = {"bf16": torch.bfloat16, "fp16": torch.float16, "fp8": torch.bfloat16}


def unpackable(trainer: GRPOTrainer, ours: type) -> str:
    """Returns why the trainer cannot pack its sequences, or "" if it can.

    ours: the trainer class whose loss can read a pack.
    """
    model, args = trainer.model, trainer.args
    adapters = model.peft_config.values() if is_peft_model(model) else ()
    overridden = [
        name
        for name in METHODS_OF_THE_LOSS
        if getattr(getattr(trainer, name), "__func__", None) is not getattr(ours, name)
    ]
    devices = set((getattr(model, "hf_device_map", None) or {}).values())
    problems = {
        f"{type(trainer).__name__} overrides {', '.join(overridden)}": overridden,
        "the load-balancing loss counts a shared token in each sequence, unless router_aux_loss_coef is 0": trainer.aux_loss_enabled,
        "the noise of neftune_noise_alpha depends on the length of the input": args.neftune_noise_alpha,
        # Prompt tuning adds tokens, and aLoRA searches each sequence for the last place of its invocation tokens.
        "the adapter is not LoRA or DoRA": any(
            one.peft_type != "LORA" or getattr(one, "alora_invocation_tokens", None) for one in adapters
        ),
        "the adapter has layer_replication": any(getattr(one, "layer_replication", None) for one in adapters),
        "the model is compiled": trainer.accelerator.state.dynamo_plugin.backend != "NO" or hasattr(model, "_orig_mod"),
        "one forward pass uses several devices": args.n_gpu > 1
        or len(devices) > 1
        or getattr(trainer.accelerator.parallelism_config, "non_data_parallel_size", 1) > 1,
    }
    return _tree.unsupported(model) or next((text for text, found in problems.items() if found), "")


def bound_to_passes(trainer: GRPOTrainer) -> str:
    """Returns the setting that makes the loss depend on which sequences share a forward pass.

    It returns "" if sequences may move between passes.
    """
    settings = {
        f"loss_type={trainer.loss_type!r}": trainer.loss_type not in _SUMS_OVER_ROWS,
        "top_entropy_quantile": trainer.top_entropy_quantile < 1,
        "the entropy bonus": Internals(trainer).has_entropy_bonus,
    }
    return next((name for name, found in settings.items() if found), "")


def hindrance(trainer: GRPOTrainer) -> str:
    """Returns what keeps the sequences of a rollout from sharing one pack, or "" if nothing does."""
    if setting := bound_to_passes(trainer):
        return f"{setting} depends on the sequences of a forward pass, so only those share their prefixes"
    return ""


def precision(trainer: GRPOTrainer) -> torch.dtype:
    """Returns the coarsest type in which the model computes."""
    mixed = _MIXED_PRECISIONS.get(trainer.accelerator.mixed_precision, torch.float32)
    return max(mixed, trainer.model.dtype, key=lambda dtype: torch.finfo(dtype).eps)


def packed_ids(row: Sample) -> NDArray[np.int32]:
    """Returns the token ids before the last trained token, which are the ids that `pack` puts into a pack."""
    trained = np.flatnonzero(row.mask)
    return row.ids[: len(row.prompt) + trained[-1] if len(trained) else 0]


def sorted_by_ids(rows: Sequence[Sample]) -> Sorted[Sample]:
    return Sorted(rows, list(map(packed_ids, rows)))


class Packed:
    """The training sequences of one forward pass, as a pack. At least one of them must have a trained token."""

    def __init__(self, rows: Sequence[Sample]) -> None:
        [self._pack] = pack(map(_as_row, rows))
        self.rows = rows
        prompts = np.array([len(row.prompt) for row in rows])
        self._columns = self._pack.positions[self._pack.predictors] + 1 - prompts[self._pack.rows]
        self._support = None
        if masks := {
            number: trl_mask(row.kept, row.response) for number, row in enumerate(rows) if row.kept is not None
        }:
            self._support = np.full((len(self._columns), max(mask.shape[1] for mask in masks.values())), -1)
            for number, mask in masks.items():
                own = self._pack.rows == number
                self._support[own, : mask.shape[1]] = mask[self._columns[own]]

    def scores(
        self, model: torch.nn.Module, accelerator: Accelerator, width: int
    ) -> tuple[torch.Tensor, torch.Tensor | None]:
        """Returns the logprobs and entropies of the responses, of shape [rows, width]. Tokens that are not trained get 0."""
        base, device = _base(accelerator.unwrap_model(model)), accelerator.device
        packed = self._pack
        ids, positions = (torch.as_tensor(x, device=device)[None] for x in (packed.ids, packed.positions))
        predictors, targets, rows, columns = (
            torch.as_tensor(x, device=device) for x in (packed.predictors, packed.targets, packed.rows, self._columns)
        )
        given = {"input_ids": ids, "position_ids": positions} | _tree.inputs(base, packed.ends)
        if self._support is not None:
            given["support_ids"] = torch.as_tensor(self._support, device=device)[None]

        # The hook repeats a hidden state for each token that it predicts. TRL's output layer takes one label for each
        # hidden state, and the token before a branch predicts several tokens.
        def one_for_each_term(_: torch.nn.Module, __: object, output: BaseModelOutputWithPast) -> None:
            output.last_hidden_state = output.last_hidden_state[:, predictors]

        with base.base_model.register_forward_hook(one_for_each_term), accelerator.autocast():
            out = model(**given, shift_labels=targets[None], fused_lm_head=True, output_router_logits=False)

        def as_rows(terms: torch.Tensor) -> torch.Tensor:
            return terms.new_zeros((len(self.rows), width)).index_put((rows, columns), terms[0])

        return as_rows(out.log_probs), None if out.entropy is None else as_rows(out.entropy)


def _base(model: PreTrainedModel | PeftModel) -> PreTrainedModel:
    return model.get_base_model() if is_peft_model(model) else model


def _as_row(sample: Sample) -> Any:
    """Returns a sequence in the form that `pack` takes.

    Only its ids and its mask are real, because TRL's tensors have the logprobs and advantages.
    """
    ids = sample.ids
    unused = dict.fromkeys(("logprobs", "advantages", "weights"), np.broadcast_to(np.float32(0), len(ids)))
    return {
        "valid": 1,
        "token_ids": ids,
        "loss_mask": np.append(np.zeros(len(sample.prompt), bool), sample.mask).data,
        "anchor_logprobs": None,
        **unused,
    }
