"""The names of SkyRL that the plug-in uses, beside those that it imports and the methods that it overrides."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .._releases import Names
from .settings import KNOWN

if TYPE_CHECKING:
    from skyrl.train.config import SkyRLTrainConfig
    from skyrl.train.trainer import RayPPOTrainer

_BACKEND = "skyrl.backends.skyrl_train"
_GENERATORS = "skyrl.train.generators.base"

OF_MODULES = (
    Names(_GENERATORS, ["TrajectoryID.instance_id", "TrajectoryID.repetition_id"]),
    Names(_GENERATORS, ["BatchMetadata.global_step", "BatchMetadata.training_phase"]),
    Names(
        f"{_GENERATORS}.GeneratorInput", ["prompts", "env_classes", "env_extras", "trajectory_ids", "batch_metadata"]
    ),
    Names(
        f"{_GENERATORS}.GeneratorOutput",
        """prompt_token_ids response_ids loss_masks rollout_logprobs rewards stop_reasons trajectory_ids is_last_step
        rollout_metrics rollout_expert_indices rollout_sample_support pixel_values image_grid_thw""",
    ),
    Names("skyrl.train.fully_async_trainer.GeneratedOutputGroup", ["generator_output", "uid"]),
    Names(f"{_BACKEND}.training_batch.TrainingInput", ["advantages", "returns", "response_mask", "loss_mask"]),
    Names(f"{_BACKEND}.utils.sample_support.CompactSampleSupport", ["top_k", "from_token_ids(top_k, logprobs)"]),
    Names(f"{_BACKEND}.workers.worker_dispatch.WorkerDispatch", ["save_weights_for_sampler"]),
    Names(f"{_BACKEND}.inference_servers.remote_inference_client.RemoteInferenceClient", ["server_urls"]),
)

# SkyRL applies these settings itself, or the plug-in limits them. But the plug-in also reads them.
_READ = {
    "generator": "apply_overlong_filtering inference_engine.engine_init_kwargs inference_engine.enable_prefix_caching",
    "generator.sampling_params": "max_generate_length temperature top_p top_k min_p",
    "generator.eval_sampling_params": "max_generate_length temperature top_p top_k min_p",
    "trainer": """epochs recompute_old_logprobs_per_minibatch fully_async.clear_kv_cache_on_weight_sync policy.model.path
        policy.language_model_only ref.language_model_only""",
    "trainer.algorithm": """loss_reduction policy_loss_type advantage_batch_normalize dynamic_sampling.type use_tis
        zero_variance_filter use_kl_loss kl_loss_coef use_entropy_loss entropy_loss_coef""",
    "trainer.algorithm.off_policy_correction": """token_mask_is_threshold_low token_mask_is_threshold_high
        outlier_token_is_threshold_low outlier_token_is_threshold_high""",
}


def of_settings(cfg: SkyRLTrainConfig) -> Names:
    read = [f"{section}.{name}" for section, names in _READ.items() for name in names.split()]
    return Names(cfg, [*KNOWN.followed_names(), *read])


def of_trainer(trainer: RayPPOTrainer) -> Names:
    names = "generator dispatch global_step all_metrics dynamic_sampling_state total_training_steps train_dataloader"
    return Names(trainer, names)
