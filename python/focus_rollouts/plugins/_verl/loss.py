"""Brings the weights of tokens to each term of verl's loss. The advantages carry them only to the policy gradient."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

import torch
import transfer_queue as tq
from tensordict import TensorDict
from verl.trainer.ppo.core_algos import agg_loss, kl_penalty
from verl.utils.config import omega_conf_to_dataclass
from verl.utils.metric import Metric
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


def _weighted_loss(config: ActorConfig) -> Callable[..., Any]:
    """Returns verl's loss with weights. Ray sends an inner function by value, so the workers need not import focus."""

    def loss_with_weights(
        model_output: Mapping[str, torch.Tensor],
        data: TensorDict,
        dp_group: torch.distributed.ProcessGroup | None = None,
    ) -> Any:
        loss, metrics = ppo_loss(config, model_output, data, dp_group)
        if _WEIGHTS not in data:
            return loss, metrics
        padded = data.select(_WEIGHTS, "response_mask", "ref_log_prob", strict=False).to_padded_tensor()
        terms = []
        if config.entropy_coeff:
            entropy = no_padding_2_padding(model_output["entropy"], data)
            terms.append(("actor/entropy_loss", -config.entropy_coeff, entropy))
        if config.use_kl_loss:
            logprobs = no_padding_2_padding(model_output["log_probs"], data)
            kl = kl_penalty(logprobs, padded["ref_log_prob"], config.kl_loss_type)
            terms.append(("kl_loss", config.kl_loss_coef, kl))

        def average(values: torch.Tensor) -> torch.Tensor:
            return agg_loss(values, padded["response_mask"].bool(), config.loss_agg_mode, **config.global_batch_info)

        for name, coefficient, values in terms:
            weighted = average(values * padded[_WEIGHTS])
            loss = loss + coefficient * (weighted - average(values))  # verl has added the term without weights
            metrics[name] = Metric(value=weighted, aggregation=metrics[name].aggregation)
        return loss, metrics

    return loss_with_weights
