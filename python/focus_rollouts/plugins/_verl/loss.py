"""Brings the weights of tokens to each term of verl's loss. The advantages carry them only to the policy gradient."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

import torch
import transfer_queue as tq
from tensordict import TensorDict
from verl.trainer.ppo.core_algos import agg_loss, kl_penalty
from verl.utils.config import omega_conf_to_dataclass
from verl.utils.metric import AggregationType, Metric
from verl.workers.utils.losses import ppo_loss
from verl.workers.utils.padding import no_padding_2_padding

if TYPE_CHECKING:
    from transfer_queue import KVBatchMeta
    from verl.trainer.ppo.v1.trainer_base import PPOTrainer
    from verl.workers.config import ActorConfig

_WEIGHTS = "focus_weights"


def weigh(
    trainer: PPOTrainer, batch: KVBatchMeta, factors: Mapping[str, float], weights: Mapping[str, torch.Tensor]
) -> KVBatchMeta:
    """Multiplies the loss of each trained sequence by its factor.

    The KL and entropy terms are also multiplied by the weights of the tokens.
    """
    if all(factor == 1 and weights[key].eq(weights[key].bool()).all() for key, factor in factors.items()):
        return batch
    stored = tq.kv_batch_get(keys=batch.keys, partition_id=batch.partition_id, select_fields=["advantages"])
    columns: dict[str, list[torch.Tensor]] = {"advantages": [], _WEIGHTS: []}
    for key, advantages in zip(batch.keys, stored["advantages"].unbind(), strict=True):
        factor = factors.get(key, 0.0)
        columns["advantages"].append(factor * advantages)
        columns[_WEIGHTS].append(factor * weights.get(key, torch.zeros_like(advantages)))
    actor = trainer.config.actor_rollout_ref.actor
    if actor.use_kl_loss or actor.entropy_coeff:
        trainer.actor_rollout_wg.set_loss_fn(_weighted_loss(omega_conf_to_dataclass(actor)))
    fields = {name: torch.nested.as_nested_tensor(rows, layout=torch.jagged) for name, rows in columns.items()}
    return tq.kv_batch_put(keys=batch.keys, partition_id=batch.partition_id, fields=TensorDict(fields, len(batch)))


def allow_padding(trainer: PPOTrainer) -> None:
    """Lets the loss `bypass_mode` take a micro-batch without a trained token, which verl's own function refuses."""
    actor = trainer.config.actor_rollout_ref.actor
    if actor.policy_loss.loss_mode == "bypass_mode" and not trainer.config.distillation.enabled:
        trainer.actor_rollout_wg.set_loss_fn(_weighted_loss(omega_conf_to_dataclass(actor)))


def _weighted_loss(config: ActorConfig) -> Callable[..., Any]:
    """Returns verl's loss with weights. Ray sends an inner function by value, so the workers need not import focus."""
    usual = ppo_loss
    if (config.policy_loss.get("rollout_correction") or {}).get("score_centering"):
        from verl.trainer.ppo.score_centering import score_centering_ppo_loss  # verl 0.9 lacks it

        usual = score_centering_ppo_loss

    def logprobs_of(model_output: Mapping[str, torch.Tensor], data: TensorDict) -> Any:
        logprobs = no_padding_2_padding(model_output["log_probs"], data)
        if "sc_log_support_mass" not in model_output:
            return logprobs
        # Score centering normalises them within the tokens that the sampler has kept.
        return logprobs - no_padding_2_padding(model_output["sc_log_support_mass"], data)

    latest_metrics: dict[str, Any] = {}

    def loss_of_padding(model_output: Mapping[str, torch.Tensor], data: TensorDict, dp_group: object) -> Any:
        """Returns 0. The other ranks need the same backward pass and the same metrics, so verl's loss still runs."""
        masks = [torch.ones_like(mask) for mask in data["response_mask"].unbind()]
        own = [row[: len(mask)] for row, mask in zip(logprobs_of(model_output, data).detach(), masks)]
        on_policy = data.exclude("response_mask", "old_log_probs")
        on_policy["response_mask"] = torch.nested.as_nested_tensor(masks, layout=torch.jagged)
        on_policy["old_log_probs"] = torch.nested.as_nested_tensor(own, layout=torch.jagged)
        loss, metrics = usual(config, model_output, on_policy, dp_group)
        sums = [name for name, one in metrics.items() if getattr(one, "aggregation", None) == AggregationType.SUM]
        # The means of a padding token would distort those of the step, so the last real ones count again.
        metrics = {name: latest_metrics.get(name, one) for name, one in metrics.items()}
        return 0 * loss, metrics | {name: Metric(value=0.0, aggregation=AggregationType.SUM) for name in sums}

    def loss_with_weights(
        model_output: Mapping[str, torch.Tensor] | None = None,
        data: TensorDict = None,
        dp_group: torch.distributed.ProcessGroup | None = None,
        **of_logits: object,
    ) -> Any:
        if model_output is None:  # For score centering, verl's engine first calls the loss with the logits.
            return usual(config, data=data, **of_logits)
        if config.policy_loss.loss_mode == "bypass_mode" and not any(map(torch.any, data["response_mask"].unbind())):
            return loss_of_padding(model_output, data, dp_group)
        loss, metrics = usual(config, model_output, data, dp_group)
        latest_metrics.update(metrics)
        if _WEIGHTS not in data:
            return loss, metrics
        padded = data.select(_WEIGHTS, "response_mask", "ref_log_prob", strict=False).to_padded_tensor()
        terms = []
        if config.entropy_coeff:
            entropy = no_padding_2_padding(model_output["entropy"], data)
            terms.append(("actor/entropy_loss", -config.entropy_coeff, entropy))
        if config.use_kl_loss:
            kl = kl_penalty(logprobs_of(model_output, data), padded["ref_log_prob"], config.kl_loss_type)
            terms.append(("kl_loss", config.kl_loss_coef, kl))

        def average(values: torch.Tensor) -> torch.Tensor:
            return agg_loss(values, padded["response_mask"].bool(), config.loss_agg_mode, **config.global_batch_info)

        for name, coefficient, values in terms:
            weighted = average(values * padded[_WEIGHTS])
            loss = loss + coefficient * (weighted - average(values))  # verl has added the term without weights
            metrics[name] = Metric(value=weighted, aggregation=metrics[name].aggregation)
        return loss, metrics

    return loss_with_weights
