"""All that the plug-in uses of TRL beyond its public interface. A missing name is refused before the first rollout."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager
from functools import partial
from typing import TYPE_CHECKING, Any, override
from unittest import mock

from trl import GRPOTrainer
from trl.chat_template_utils import _SUPPORTS_PARSE_RESPONSE_TOOLS as CASTS_ARGUMENTS
from trl.generation import vllm_generation
from trl.generation.vllm_generation import VLLMGeneration
from trl.trainer.grpo_config import GRPOConfig
from trl.trainer.grpo_trainer import (
    RewardFunc,
    RolloutFunc,
    apply_chat_template,
    disable_gradient_checkpointing,
    is_async_callable,
    pad,
    parse_response,
    prepare_multimodal_messages,
    redact_secrets,
    use_adapter,
)

from ..._models import _attention
from .. import _releases
from .._releases import Names
from .width import Forward

if TYPE_CHECKING:
    import torch
    from torch.utils.data import DataLoader
    from transformers.trainer_utils import EvalLoopOutput
from .width import Scores

__all__ = [
    "CASTS_ARGUMENTS",
    "GRPOConfig",
    "RewardFunc",
    "RolloutFunc",
    "apply_chat_template",
    "disable_gradient_checkpointing",
    "is_async_callable",
    "pad",
    "parse_response",
    "prepare_multimodal_messages",
    "redact_secrets",
    "use_adapter",
]

METHODS_OF_THE_LOSS = ("compute_loss", "_compute_loss", "_get_per_token_logps_and_entropies")
# These methods of TRL's trainer see the advantages before the loss does.
METHODS_BEFORE_THE_LOSS = ("training_step", "_prepare_inputs")
# The job does the work of these methods of TRL's trainer, so a subclass that overrides one would have no effect.
METHODS_OF_GENERATION = (
    "_generate_and_score_completions",
    "_generate",
    "_generate_single_turn",
    "_tokenize_prompts",
    "_tool_call_loop",
    "_calculate_rewards",
)
_OF_CLASSES = (
    Names(
        GRPOTrainer,
        ["_get_output_dir(trial)", "_tokenize_prompts", "save_model(_internal_call)", "get_high_entropy_mask"],
    ),
    Names(VLLMGeneration, ["_iter_named_params", "sync_weights"]),
    Names(vllm_generation, ["_merge_lora"]),
)
# The plug-in reads these public attributes of the trainer. It also sets the first two, which would fail silently.
_ATTRIBUTES = """beta vllm_importance_sampling_mode aux_loss_enabled chat_template chat_template_kwargs environment_factories
    eos_token_ids log_completions loss_type mask_truncated_completions multi_objective_aggregation num_generations
    num_generations_eval num_iterations pad_to_multiple_of ref_model reward_func_names reward_funcs reward_processing_classes
    reward_weights temperature tools top_entropy_quantile use_adaptive_entropy use_vllm"""


class _Field:
    """Reads and writes one private attribute of TRL's trainer.

    The trainer must have that attribute only if its public attribute `needs` is set.
    """

    def __init__(self, name: str, needs: str = "args") -> None:
        self.name = name
        self.needs = needs

    def __get__(self, view: Internals, _: type) -> Any:
        return getattr(view.trainer, self.name)

    def __set__(self, view: Internals, value: object) -> None:
        setattr(view.trainer, self.name, value)


class Internals:
    """The private members of a `GRPOTrainer`."""

    tokenizer = _Field("_tokenizer")
    reads_pictures = _Field("_is_vlm")
    micro_step = _Field("_step")
    buffered_inputs = _Field("_buffered_inputs")
    metrics = _Field("_metrics")
    logs = _Field("_logs")
    has_entropy_bonus = _Field("_entropy_bonus_enabled")
    entropy_sums = _Field("_entropy_window_stats", needs="use_adaptive_entropy")
    standalone_tools = _Field("_standalone_tools")
    has_several_environments = _Field("_multi_environment")
    environment_pool = _Field("_environment_pool", needs="environment_factories")
    environment_tools = _Field("_env_tools", needs="environment_factories")

    def __init__(self, trainer: GRPOTrainer) -> None:
        self.trainer = trainer

    def prompt_ids(self, prompt: object, environment: str | None) -> list[int]:
        self.trainer._batch_environments = [environment]
        [ids] = self.trainer._tokenize_prompts([prompt])[0]
        return list(ids)

    def logprobs(
        self, model: torch.nn.Module, ids: torch.Tensor, mask: torch.Tensor, width: int, part: Mapping[str, object]
    ) -> torch.Tensor:
        """Returns the logprobs of the last `width` tokens of each sequence.

        part: the inputs of the loss, with images and sampling masks.
        """
        given = {name: part[name] for name in ("images", "sampling_mask") if name in part}
        return self.trainer._get_per_token_logps_and_entropies(model, ids, mask, width, **given)[0]

    def save_without_upload(self, folder: str) -> None:
        self.trainer.save_model(folder, _internal_call=True)


class Hooked(GRPOTrainer):  # type: ignore[misc, unused-ignore]
    """A `GRPOTrainer` that forwards four private methods of TRL, and its loop of evaluation, to hooks.

    A subclass implements the hooks, and so needs none of TRL's private names.
    """

    def __init__(self, *args: Any, **more: Any) -> None:
        _releases.require(_releases.TRL, SentWeights, *_OF_CLASSES)
        super().__init__(*args, **more)
        _releases.require(_releases.TRL, *_uses_of(self))

    @override
    def _prepare_inputs(self, inputs: list[dict[str, object]], /) -> Any:
        return self._parts_of_step(inputs)

    @override
    def _compute_loss(self, model: torch.nn.Module, inputs: dict[str, Any]) -> torch.Tensor:
        usual = super()._compute_loss
        return self._loss_of_part(inputs, lambda: usual(model, inputs))

    @override
    def _get_per_token_logps_and_entropies(
        self,
        model: torch.nn.Module,
        input_ids: torch.Tensor,
        attention_mask: torch.Tensor,
        logits_to_keep: int,
        *args: object,
        **more: object,
    ) -> Scores:
        usual = super()._get_per_token_logps_and_entropies
        # A subclass may pass options by position.
        names = list(inspect.signature(GRPOTrainer._get_per_token_logps_and_entropies).parameters)
        options = dict(zip(names[names.index("logits_to_keep") + 1 :], args)) | more
        return self._scores(model, Forward(partial(usual, model), input_ids, attention_mask, logits_to_keep, options))

    @override
    def _save_checkpoint(self, model: torch.nn.Module, trial: object) -> None:
        self._before_checkpoint(self._get_output_dir(trial=trial))
        super()._save_checkpoint(model, trial)

    @override
    def evaluation_loop(
        self,
        dataloader: DataLoader[Any],
        description: str,
        prediction_loss_only: bool | None = None,
        ignore_keys: list[str] | None = None,
        metric_key_prefix: str = "eval",
    ) -> EvalLoopOutput:
        # With a dict of datasets, the prefix has the name of the dataset.
        with self._evaluating(metric_key_prefix):
            return super().evaluation_loop(
                dataloader, description, prediction_loss_only, ignore_keys, metric_key_prefix
            )

    def _parts_of_step(self, inputs: list[dict[str, object]]) -> Any:
        """Returns what `compute_loss` gets for these rows of the dataset."""
        raise NotImplementedError

    def _loss_of_part(self, part: dict[str, Any], usual: Callable[[], torch.Tensor]) -> torch.Tensor:
        """Returns the loss of one forward pass. usual: TRL's own computation."""
        raise NotImplementedError

    def _scores(self, model: torch.nn.Module, usual: Forward) -> Scores:
        """Returns the logprobs and entropies of the responses, and the load-balancing loss."""
        raise NotImplementedError

    def _before_checkpoint(self, output_dir: str) -> None:
        raise NotImplementedError

    def _evaluating(self, name: str) -> AbstractContextManager[None]:
        """Returns the context of all batches of one evaluation. name: the prefix of its metrics in TRL's log."""
        raise NotImplementedError


class SentWeights(VLLMGeneration):  # type: ignore[misc, unused-ignore]
    """Yields the names and weights that TRL would send to vLLM, but those with an adapter in float32."""

    @override
    def _init_vllm(self) -> None:
        """Replaces TRL's start of vLLM, because only the weights are needed."""

    def __iter__(self) -> Iterator[tuple[str, torch.Tensor]]:
        # TRL merges in the type of the weight that it passes, and bfloat16 would round a small update away.
        merge = vllm_generation._merge_lora
        with mock.patch.object(vllm_generation, "_merge_lora", lambda layer, weight: merge(layer, weight.float())):
            yield from self._iter_named_params()


def wake(generation: VLLMGeneration) -> None:
    """Wakes TRL's colocated vLLM."""
    # Sleep discards the weights, so a second batch of the same step needs them again.
    if generation._llm_weights_sleeping:
        generation.sync_weights()
    generation.llm.wake_up(tags=["kv_cache"])


def sleep(generation: VLLMGeneration) -> None:
    generation._llm_weights_sleeping = True
    generation.llm.sleep(level=2)


def _uses_of(trainer: GRPOTrainer) -> Iterator[Names]:
    """Yields what the plug-in uses of a trainer with these settings."""
    fields = [field for field in vars(Internals).values() if isinstance(field, _Field)]
    yield Names(trainer, _ATTRIBUTES)
    yield Names(trainer, [field.name for field in fields if getattr(trainer, field.needs, None)])
    yield Names(trainer.model.config, [_attention.SETTING])
    if trainer.args.use_vllm:
        yield Names(trainer.vllm_generation, ["lora_name"])
        if trainer.args.vllm_mode == "colocate":
            yield Names(trainer.vllm_generation, ["llm", "_llm_weights_sleeping"])
        elif trainer.accelerator.is_main_process:  # TRL gives the other ranks no client.
            yield Names(trainer.vllm_generation, ["vllm_client.base_url", "vllm_client.model"])
    if getattr(trainer, "_is_vlm", False):
        yield Names(GRPOTrainer, ["_get_per_token_logps_and_entropies(images)"])
