"""The names of verl that the plug-in uses, beside those that it imports.

`workers` checks the hooks of packs, because a training can go on without them.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from omegaconf import OmegaConf

from .._jobfile import JobFile
from .._releases import Names
from .settings import KNOWN

if TYPE_CHECKING:
    from omegaconf import DictConfig
    from verl.experimental.agent_loop import AgentLoopManager
    from verl.trainer.ppo.v1.trainer_base import PPOTrainer

_WRAPPED = (
    "fit(agent_loop_manager)",
    "prepare_step",
    "_validate",
    "_compute_metrics(batch, metrics)",
    "_balance_batch(batch, metrics)",
    "_compute_advantage(batch, metrics)",
    "_update_actor(batch, metrics)",
    "_update_critic(batch, metrics)",
)
OF_MODULES = (
    Names("verl.trainer.ppo.v1.trainer_base.PPOTrainer", _WRAPPED),
    # This class drops a field that it does not know, without an error.
    Names(
        "verl.experimental.agent_loop.AgentLoopOutput",
        """prompt_ids response_ids response_mask response_logprobs reward_score num_turns metrics extra_fields
        routed_experts multi_modal_data""",
    ),
    Names("verl.single_controller.base.worker.Worker", ["_query_dispatch_info"]),
    Names("verl.workers.utils.losses", ["ppo_loss(config, model_output, data, dp_group)"]),
)

_ROLLOUT = "actor_rollout_ref.rollout"
# verl's config has these followed settings only if the user adds them, or only from 0.10 on.
_OPTIONAL = (
    "focus",
    "reward.reward_kwargs",
    f"{_ROLLOUT}.agent.agent_loop_manager_class",
    f"{_ROLLOUT}.topk_log_probs",
)
# verl applies these settings itself, or the plug-in limits them. But the plug-in also reads them.
_READ = {
    "actor_rollout_ref.actor": """ppo_mini_batch_size ppo_micro_batch_size_per_gpu ppo_max_token_len_per_gpu use_dynamic_bsz
        loss_agg_mode policy_loss.loss_mode use_kl_loss kl_loss_coef kl_loss_type entropy_coeff""",
    "actor_rollout_ref": "rollout.name rollout.log_prob_micro_batch_size_per_gpu ref.log_prob_micro_batch_size_per_gpu",
    "algorithm": "adv_estimator rollout_correction.bypass_mode",
    "critic": "ppo_mini_batch_size loss_agg_mode",
    "distillation": "enabled",
    "trainer": "v1.trainer_mode total_epochs val_before_train val_only test_freq",
}


def of_settings(config: DictConfig) -> Names:
    read = [f"{section}.{name}" for section, names in _READ.items() for name in names.split()]
    return Names(OmegaConf.to_container(config), [*KNOWN.followed_names(*_OPTIONAL), *read])


def of_manager(manager: AgentLoopManager, file: JobFile) -> Iterator[Names]:
    yield Names(manager, ["rollout_config", "model_config", "llm_client._load_balancer.get_all_servers"])
    if file.top_logprobs:
        yield Names(
            "verl.trainer.ppo.score_centering", ["pad_rollout_topk", "score_centering_ppo_loss(model_output, data)"]
        )


def of_trainer(trainer: PPOTrainer, manager: AgentLoopManager) -> Iterator[Names]:
    """Yields what `fit` needs."""
    yield Names(manager, ["agent_loop_workers"])
    for worker in getattr(manager, "agent_loop_workers", [])[:1]:
        yield Names(worker, ["_agent_loop_postprocess"])
    yield Names(
        trainer,
        "trainer_mode use_critic global_steps total_training_steps steps_per_epoch tokenizer actor_rollout_wg",
    )
    mode = trainer.config.trainer.v1.trainer_mode
    if mode == "sync":
        return
    servers = "checkpoint_manager" if mode == "colocate_async" else "standalone_checkpoint_manager"
    hooks = ["on_sample_end", "on_step_end", "_save_checkpoint", "replay_buffer._evict_terminal_groups"]
    yield Names(trainer, [*hooks, f"{servers}.replicas"])
    if mode == "separate_async":
        yield Names(trainer, [f"{servers}.wait_for_weight_update"])
    if trainer.config.actor_rollout_ref.rollout.name == "vllm":
        for replica in getattr(getattr(trainer, servers, None), "replicas", [])[:1]:
            yield Names(replica, ["abort_all_requests(abort_only)"])
