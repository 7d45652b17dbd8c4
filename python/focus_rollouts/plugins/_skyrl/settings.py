"""The settings of SkyRL, and what they mean for the job."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator, Sequence

from skyrl.train.config import SamplingParams, SkyRLTrainConfig

from .._jobfile import JobFile, Sampling
from .._replaced import Spelling
from .._settings import (
    DROPS_MISTAKES,
    OWN_TURNS,
    PART_OF_A_ROLLOUT,
    REWRITTEN,
    SHARED_TOKENS,
    Known,
    Only,
    flat,
)
from .._stream import job_problems

_TOKEN_LOSSES = [
    "regular",
    "dual_clip",
    "cispo",
    "rollout_is",
    "clip_cov",
    "kl_cov",
    "sapo",
    "importance_sampling",
    "dppo",
    "reinforce",
]
_CORRECTION = "trainer.algorithm.off_policy_correction"

SPELLING = Spelling(
    size="generator.n_samples_per_prompt",
    temperature="generator.sampling_params.temperature",
    top_p="generator.sampling_params.top_p",
    top_k="generator.sampling_params.top_k",
    min_p="generator.sampling_params.min_p",
    length="generator.sampling_params.max_generate_length",
    template="generator.chat_template_kwargs",
)

KNOWN = Known(
    followed=f"""
        generator: n_samples_per_prompt eval_n_samples_per_prompt max_turns max_input_length chat_template_kwargs use_conversation_multi_turn
        generator.*sampling_params: max_generate_length temperature top_p min_p top_k
        generator.inference_engine: served_model_name enable_return_routed_experts enable_return_sample_support_set
        environment: env_class skyrl_gym
        trainer: export_path train_batch_size max_prompt_length fully_async.enabled
        trainer.algorithm: grpo_norm_by_std dynamic_sampling.max_sample_batches enable_sample_support_replay enable_score_centering
        {_CORRECTION}: tis_ratio_type sequence_mask_metric
    """,
    harmless=f"""
        data
        generator: batched vision_language_generator use_cache_salt append_eos_token_after_stop_str_in_multi_turn chat_template.source *sampling_params.logprobs
        generator.inference_engine: model_dtype fp8_* run_engines_locally num_engines weight_* delta_weight_sync *_parallel_size
            vllm_v1_disable_multiproc enable_prefix_caching enable_chunked_prefill max_num_* enforce_eager fully_sharded_loras scale_moe_lora_rank
            enable_ray_prometheus_stats gpu_memory_utilization offload_kv_for_weight_sync use_expandable_segments distributed_executor_backend
            language_model_only *_init_kwargs speculative_config external_* num_prefill
        trainer: placement policy ref critic mtp fully_async grafana_annotations strategy use_expandable_segments sequence_parallel_backend
            gradient_checkpointing* seed resume_* log_* ckpt_* max_ckpts_to_keep hf_save_interval bf16 epochs max_training_steps *_timeout_s
            update_epochs_per_batch *_mini_batch_size micro_* max_tokens_per_microbatch recompute_old_logprobs_per_minibatch update_ref_every_epoch
            remove_microbatch_padding eval_batch_size eval_before_train eval_interval flash_attn disable_fast_tokenizer project_name run_name logger
            enable_ray_gpu_monitor tags dump_* print_example_interval num_logger_* logprobs_chunk_size vocab_entropy_* fused_lm_head_*
        trainer.algorithm: kl_ctrl kl_estimator_type use_kl_loss kl_loss_coef use_entropy_loss entropy_loss_coef temperature value_head_prefix
            value_clip zero_variance_filter zero_variance_filter_tol eps_clip_* clip_ratio_c tis_imp_ratio_cap use_tis sapo clip_cov kl_cov cispo dppo
            max_seq_len dynamic_sampling.min_replace_ratio
        {_CORRECTION}: *_clip_high geo_mask_* product_mask_* token_mask_*
    """,
    limited=[
        Only("generator.step_wise_trajectories", "the number of training sequences varies; set it to true", [True]),
        Only("generator.merge_stepwise_output", "it would lose the advantages; remove it"),
        Only("trainer.fully_async.simulate_training", "the plug-in has no simulated trainer; remove it"),
        Only(
            "trainer.algorithm: advantage_estimator gamma lambd",
            "the job computes the advantages; remove it, and set `credit` there",
            ["grpo", 1],
        ),
        Only("trainer.algorithm.use_kl_in_reward", "it would have no effect; use use_kl_loss"),
        Only("trainer.algorithm.dynamic_sampling.type", "it would lose the advantages; use filter", ["filter"]),
        Only("trainer.critic.model.path", "a critic would have no effect; remove it"),
        Only(
            "generator.zero_reward_on_non_stop",
            "it would have no effect; use apply_overlong_filtering, or `credit.overlong` in the job",
        ),
        Only(
            "generator.chat_template.name_or_path",
            "focus reads the chat template from the model's folder; save it there",
        ),
        Only("generator.*sampling_params.repetition_penalty", "focus does not sample with it; remove it", [1]),
        Only(
            "generator: *sampling_params.stop *sampling_params.additional_kwargs",
            "focus does not sample with it; remove it",
        ),
        Only(
            "generator.inference_engine: backend enable_pd",
            "focus calls the servers itself; use vllm, and do not separate prefill from decode",
            ["vllm", False],
        ),
        Only(
            "trainer.algorithm.loss_reduction",
            f"{PART_OF_A_ROLLOUT}; set it to token_mean",
            ["token_mean", "prompt_mean", "seq_mean_token_sum_norm"],
            "split",
        ),
        Only(
            "trainer.algorithm.policy_loss_type",
            f"{PART_OF_A_ROLLOUT}; use a loss of single tokens, such as regular",
            _TOKEN_LOSSES,
            "split",
        ),
        Only(
            "trainer.algorithm.policy_loss_type",
            f"{OWN_TURNS}; use a loss of single tokens, such as regular",
            _TOKEN_LOSSES,
            "turns",
        ),
        Only("trainer.algorithm.advantage_batch_normalize", f"{PART_OF_A_ROLLOUT}; remove it", jobs="split"),
        Only(
            "generator.apply_overlong_filtering",
            f"{SHARED_TOKENS}; set `credit.overlong: mask` in the job",
            jobs="tree",
        ),
        Only(f"{_CORRECTION}.outlier_*", f"{SHARED_TOKENS}; remove it", [], "tree"),
    ],
)


def sampling(size: int, given: SamplingParams) -> Sampling:
    return Sampling(size, given.max_generate_length, given.temperature, given.top_p, given.top_k, given.min_p)


def wants_masks(cfg: SkyRLTrainConfig) -> bool:
    return bool(cfg.generator.inference_engine.enable_return_sample_support_set)


def centers_scores(cfg: SkyRLTrainConfig) -> bool:
    """Says whether the loss has score centering. SkyRL switches it on by itself if the loss replays sampling masks."""
    return bool(cfg.trainer.algorithm.enable_score_centering)


def split_batch_problems(cfg: SkyRLTrainConfig) -> dict[str, object]:
    """Returns the settings that do not work if a rollout has several training sequences, for `refuse`.

    They are checked for each batch, because a rewritten history cannot be foreseen at the start.
    """
    algorithm = cfg.trainer.algorithm
    by_micro_batch = algorithm.loss_reduction == "token_mean_legacy"
    return {
        f"trainer.algorithm.loss_reduction is 'token_mean_legacy': {REWRITTEN}, or use token_mean": by_micro_batch,
        f"trainer.algorithm.advantage_batch_normalize is True: {REWRITTEN}, or remove this setting": algorithm.advantage_batch_normalize,
    }


def reads_logprobs(cfg: SkyRLTrainConfig) -> bool:
    """Says whether the loss reads the stored logprobs."""
    algorithm, correction = cfg.trainer.algorithm, cfg.trainer.algorithm.off_policy_correction
    masks_tokens = None not in (correction.token_mask_is_threshold_low, correction.token_mask_is_threshold_high)
    weighs_tokens = correction.tis_ratio_type or algorithm.use_tis
    is_corrected = bool(weighs_tokens or masks_tokens or centers_scores(cfg) or _corrections_of_sequences(cfg))
    if not cfg.trainer.fully_async.enabled:
        return is_corrected or algorithm.policy_loss_type in ("rollout_is", "dppo")
    # All other losses that this trainer allows have a ratio to them.
    return is_corrected or algorithm.policy_loss_type != "reinforce"


def staleness_warnings(cfg: SkyRLTrainConfig, file: JobFile) -> Iterator[tuple[str, str]]:
    """Yields a code and a text if the loss of the fully asynchronous trainer does not correct for older weights token by token."""
    if not cfg.trainer.fully_async.enabled:
        return
    if not reads_logprobs(cfg):
        yield (
            "staleness-uncorrected",
            f"SkyRL trains the tokens of older weights as if the present ones had sampled them: set {_CORRECTION}.tis_ratio_type=token",
        )
    elif file.split and (names := " and ".join(_corrections_of_sequences(cfg))):
        yield (
            "loss-unweighted",
            f"{PART_OF_A_ROLLOUT}, so its ratio or mask judges only that part: replace {names} with token_mask_is_threshold_low and _high, or with tis_ratio_type=token",
        )


def _corrections_of_sequences(cfg: SkyRLTrainConfig) -> list[str]:
    """Returns the settings that weigh or mask a whole sequence."""
    correction = cfg.trainer.algorithm.off_policy_correction
    is_set = {
        "tis_ratio_type": correction.tis_ratio_type not in (None, "token"),
        "sequence_mask_metric": correction.sequence_mask_metric is not None,
        "outlier_token_is_threshold_low": correction.outlier_token_is_threshold_low is not None,
        "outlier_token_is_threshold_high": correction.outlier_token_is_threshold_high is not None,
    }
    return [f"{_CORRECTION}.{name}" for name, value in is_set.items() if value]


def _asynchronous_problems(cfg: SkyRLTrainConfig, file: JobFile) -> dict[str, object]:
    own = cfg.trainer.fully_async
    if not own.enabled:
        return {}
    keeps_cache = cfg.generator.inference_engine.enable_prefix_caching and not own.clear_kv_cache_on_weight_sync
    return job_problems(file) | {
        "new weights would read the prefix cache of older ones: remove policy.cache_salt from the job, "
        "or set trainer.fully_async.clear_kv_cache_on_weight_sync=true": keeps_cache
        and file.section("policy").get("cache_salt") is False
    }


def _defaults(_: Sequence[str]) -> dict[str, object]:
    # These are not the defaults of the config's own class, which can be a subclass with settings of the user.
    return flat(dataclasses.asdict(SkyRLTrainConfig()))


def follow(cfg: SkyRLTrainConfig, file: JobFile) -> dict[str, object]:
    """Gives the job SkyRL's settings for advantages. Returns the problems, for `refuse`."""
    own, algorithm, gym = cfg.generator, cfg.trainer.algorithm, cfg.environment.skyrl_gym
    by_row = (
        algorithm.off_policy_correction.tis_ratio_type not in (None, "token")
        or algorithm.off_policy_correction.sequence_mask_metric
    )
    by_token = f"remove {_CORRECTION}.sequence_mask_metric, and set its tis_ratio_type to token"
    unscaled = {} if algorithm.grpo_norm_by_std else file.follow_unscaled("trainer.algorithm.grpo_norm_by_std=false")
    how, held_out = sampling(1, own.sampling_params), own.eval_sampling_params
    masks = "set trainer.algorithm.enable_sample_support_replay and generator.inference_engine.enable_return_sample_support_set"
    arrays = file.follow_arrays(
        how,
        wants_masks(cfg),
        own.inference_engine.enable_return_routed_experts,
        f"{masks}, or remove it from `arrays`",
        # With sampling masks, SkyRL starts vLLM with max_logprobs=top_k.
        top=own.sampling_params.top_k if centers_scores(cfg) else 0,
    )
    return (
        KNOWN.problems(flat(dataclasses.asdict(cfg)), file, _defaults)
        | unscaled
        | arrays
        | _asynchronous_problems(cfg, file)
        | file.without_critic("train with verl, slime or miles")
        | {
            "a vLLM that returns sampling masks needs top-k in every request: set generator.eval_sampling_params.top_k, or its temperature to 0": wants_masks(
                cfg
            )
            and held_out
            and held_out.temperature > 0
            and held_out.top_k < 1,
            "focus gives an observation a message of its own: remove generator.use_conversation_multi_turn": not own.use_conversation_multi_turn
            and file.section("env"),
            "environment.skyrl_gym would have no effect: move it to `env.args` of the job": gym
            != type(gym)(max_env_workers=gym.max_env_workers),
            f"trainer.algorithm.dynamic_sampling {DROPS_MISTAKES}": file.learns_from_equal_rewards
            and algorithm.dynamic_sampling.type,
            f"trainer.algorithm.zero_variance_filter {DROPS_MISTAKES}": file.learns_from_equal_rewards
            and algorithm.zero_variance_filter,
            f"{SHARED_TOKENS}: {by_token}": by_row and file.tree,
            f"with top_p, top_k or min_p, the ratio of a whole sequence is close to 0: {masks}, or {by_token}": by_row
            and how.truncates
            and not algorithm.enable_sample_support_replay,
        }
    )
