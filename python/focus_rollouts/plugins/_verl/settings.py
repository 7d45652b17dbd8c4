"""The settings of verl 0.9.1 and 0.10.0, and what they mean for the job."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any

from .. import _releases
from .._jobfile import JobFile, Sampling
from .._replaced import Spelling
from .._settings import (
    DROPS_MISTAKES,
    OWN_TURNS,
    PART_OF_A_ROLLOUT,
    REWRITTEN,
    SHARED_TOKENS,
    Defaults,
    Known,
    Only,
    divisor_of_trees,
)
from .._stream import job_problems

if TYPE_CHECKING:
    from omegaconf import DictConfig

_TOKEN_LOSSES = ["vanilla", "dppo_tv", "dppo_kl", "gpg", "clip_cov", "kl_cov", "dro", "cispo", "bypass_mode"]
# With these values of loss_agg_mode, a token's share of the loss does not depend on the length of its sequence.
_TOKEN_AVERAGES = ["token-mean", "token-sum", "seq-mean-token-sum", "seq-mean-token-sum-norm"]
# With these losses, each token or sequence has a term of its own, whatever else its micro-batch holds.
_SEPARABLE_LOSSES = ["vanilla", "dppo_tv", "dppo_kl", "gpg", "dro", "cispo", "bypass_mode", "gspo", "sapo"]
OTHER_HOOKS = "this release of verl has other hooks than those that focus knows"
_GAE = "algorithm.adv_estimator=gae"
_MODES = ["sync", "colocate_async", "separate_async"]
_SAME_UPDATES = "if a rollout has several training sequences, the critic makes the same updates as the actor"
_CORRECTION = "algorithm.rollout_correction"
_ROLLOUT, _ACTOR, _BUFFER = (
    "actor_rollout_ref.rollout",
    "actor_rollout_ref.actor",
    "reward.reward_kwargs.overlong_buffer_cfg",
)
_TO_REWARD, _TO_ENV = (
    "it would have no effect; move it to `reward` of the job",
    "it would have no effect; move it to `env` and `agent` of the job",
)
_TO_LIMITS = "it would have no effect; move it to `env.limits.{}` of the job"

SPELLING = Spelling(
    size=f"{_ROLLOUT}.n",
    temperature=f"{_ROLLOUT}.temperature",
    top_p=f"{_ROLLOUT}.top_p",
    top_k=f"{_ROLLOUT}.top_k",
    min_p=None,
    length="data.max_response_length",
    template="data.apply_chat_template_kwargs",
)

KNOWN = Known(
    followed=f"""
        focus
        {_ROLLOUT}: n temperature top_k top_p prompt_length response_length max_model_len agent.agent_loop_manager_class enable_rollout_routing_replay
            topk_log_probs
        {_ACTOR}: *router_replay.mode
        {_ROLLOUT}.val_kwargs: n temperature top_k top_p
        actor_rollout_ref.model: path tokenizer_path lora_rank lora
        data: max_prompt_length max_response_length apply_chat_template_kwargs mm_processor_kwargs
        algorithm: norm_adv_by_std_in_grpo gamma lam use_kl_in_reward
        algorithm.filter_groups: enable metric
        algorithm.rollout_correction: rollout_is rollout_rs
        reward.reward_kwargs: max_resp_len
        {_BUFFER}: enable len penalty_factor
        trainer: default_local_dir
    """,
    harmless=f"""
        model_engine critic distillation global_profiler ray_kwargs transfer_queue
        actor_rollout_ref: hybrid_engine nccl_timeout ref model
        {_ACTOR}: optim fsdp_config megatron veomni torchtitan engine checkpoint profile profiler qat strategy rollout_n model_config global_batch_info
            ppo_* use_dynamic_bsz clip_ratio* tau_pos tau_neg freeze_vision_tower loss_scale_factor entropy_* calculate_entropy calculate_sum_pi_squared
            use_kl_loss kl_loss_* use_prefix_grouper use_torch_compile use_fused_kernels use_remove_padding use_rollout_log_probs shuffle
            data_loader_seed grad_clip ulysses_sequence_parallel_size pad_to_length policy_loss
        {_ROLLOUT}: mode nnodes n_gpus_per_node full_determinism seed dtype *gpu_memory_utilization enforce_eager cudagraph_capture_sizes
            free_cache_engine enable_sleep_mode *_parallel_size max_num_batched_tokens max_num_seqs enable_chunked_prefill enable_prefix_caching
            logprobs_mode calculate_log_probs scheduling_policy load_format layered_summon layer_name_map log_prob_* disable_log_stats
            multi_stage_wake_up router_config_path skip_tokenizer_init moe_load_balance_metrics_interval quantization* mtp qat engine_kwargs
            sglang_engine_mode limit_images checkpoint_engine checkpoint_manager_class trace profiler prometheus server disaggregation
            ray_actor_max_concurrency prefix_cache_namespace val_kwargs.do_sample agent.num_workers agent.custom_async_server
        {_ROLLOUT}.multi_turn: enable format use_inference_chat_template tokenization_sanity_check_mode
        data: tokenizer use_shm train_files val_files *_max_samples prompt_key *_batch_size return_* shuffle seed dataloader_num_workers
            validation_shuffle filter_overlong_prompts* truncation trust_remote_code custom_cls custom_dataloader
            image_patch_size image_key video_key audio_key
        algorithm: kl_penalty kl_ctrl pf_ppo
        algorithm.filter_groups: max_num_gen_batches max_inflight_gen_batches
        algorithm.rollout_correction: rollout_is_threshold rollout_rs_threshold rollout_is_batch_normalize bypass_mode loss_type score_centering
        reward: num_workers custom_reward_function.name reward_manager.module.name reward_model sandbox_fusion
        {_BUFFER}: log
        skip: *.dump_dir *.steps *.action
        trainer: balance_batch total_* project_name experiment_name logger log_val_generations *_data_dir nnodes n_gpus_per_node save_freq test_freq
            esi_redundant_time resume_* checkpoint_callback_class val_before_train val_only critic_warmup default_hdfs_dir del_local_ckpt_after_load
            max_*_ckpt_to_keep ray_wait_register_center_timeout device
        trainer.v1: colocate_async separate_async
        trainer.v1.sampler: poll_interval max_off_policy_* sync_refill_failed_groups sampler_kwargs custom_sampler.name
    """,
    limited=[
        Only("trainer.use_v1", "the plug-in needs verl's present trainer; set it to True", [True]),
        Only("trainer.v1.trainer_mode", f"focus knows {', '.join(_MODES)}", _MODES),
        Only(
            "algorithm.adv_estimator",
            "set it to focus for the advantages of the job, or to gae for those of a critic",
            ["focus", "gae"],
        ),
        Only("algorithm: use_pf_ppo gdpo_*", "focus computes the advantages without it; remove it"),
        Only(
            "custom_reward_function reward_model sandbox_fusion",
            "this trainer of verl does not read it; use the section `reward`, or that of the job",
        ),
        Only(
            "reward: preset reward_model.enable custom_reward_function.path reward_manager.module.path sandbox_fusion.url",
            _TO_REWARD,
        ),
        Only("reward.reward_manager: name source", _TO_REWARD, ["naive", "dapo", "register"]),
        Only("data.reward_fn_key", "rewards get the column data_source; rename yours", ["data_source"]),
        Only(
            f"{_ROLLOUT}.multi_turn: *tool*_path max_assistant_turns max_user_turns num_repeat_rollouts data: *tool*_path",
            _TO_ENV,
        ),
        Only(
            f"{_ROLLOUT}: custom agent.default_agent_loop agent.agent_loop_config_path", _TO_ENV, ["single_turn_agent"]
        ),
        Only(f"{_ROLLOUT}.multi_turn.max_parallel_calls", _TO_LIMITS.format("turn_calls"), [1]),
        Only(f"{_ROLLOUT}.multi_turn.max_tool_response_length", _TO_LIMITS.format("result_bytes"), [256]),
        Only(f"{_ROLLOUT}.multi_turn.tool_response_truncate_side", "it would have no effect; remove it", ["middle"]),
        Only(f"{_ROLLOUT}.name", "focus calls the servers itself; use vllm or sglang", ["vllm", "sglang", "???"]),
        Only(
            f"{_ROLLOUT}.disaggregation.enabled", "focus calls the servers itself; do not separate prefill from decode"
        ),
        Only(f"{_ROLLOUT}: do_sample repetition_penalty", "focus does not sample with it; remove it", [1]),
        Only(f"{_ROLLOUT}: ignore_eos over_sample_rate", "focus does not sample with it; remove it"),
        Only(
            f"{_ROLLOUT}.external_kv_cache_invalidation",
            "the requests of focus have no salt, so they could get the cache of older weights; set it to reset",
            ["reset"],
        ),
        Only(
            "actor_rollout_ref.model.custom_chat_template",
            "focus reads the chat template from the tokenizer's folder; save it there",
        ),
        Only(
            "skip.*.enable trainer.v1.sampler.custom_sampler.path",
            "sequences that the job has not generated in this step have no advantages; remove it",
        ),
        Only("distillation.enabled", f"{PART_OF_A_ROLLOUT}, and verl's teacher scores only the last one", jobs="split"),
        Only(
            f"{_ACTOR}.loss_agg_mode",
            f"{PART_OF_A_ROLLOUT}; set it to token-mean",
            _TOKEN_AVERAGES,
            "split",
        ),
        Only(
            f"{_ACTOR}.policy_loss.loss_mode",
            f"{PART_OF_A_ROLLOUT}; use a loss of single tokens, such as vanilla",
            _TOKEN_LOSSES,
            "split",
        ),
        Only(
            f"{_ACTOR}.policy_loss.loss_mode",
            f"{OWN_TURNS}; use a loss of single tokens, such as vanilla",
            _TOKEN_LOSSES,
            "turns",
        ),
    ],
)
_WITHOUT_CRITIC = [
    Only("algorithm: gamma lam", "the job computes the advantages; set `credit` there", [1]),
    Only("algorithm.use_kl_in_reward", f"it would have no effect; use {_ACTOR}.use_kl_loss"),
    Only("critic.enable", f"a critic would have no effect; remove it, or set {_GAE}"),
]
_WITH_CRITIC = [
    Only("algorithm.gamma", "each training sequence ends in the whole return of its rollout; set it to 1", [1]),
    Only(
        "algorithm.use_kl_in_reward",
        f"a training sequence would miss the KL of its rollout's later ones; use {_ACTOR}.use_kl_loss",
    ),
    Only("critic.enable", f"{_GAE} needs the critic; remove it", [True]),
    Only("algorithm.filter_groups.enable", "a critic learns from groups with equal rewards too; remove it"),
    Only(f"{_BUFFER}.enable", "the critic's targets would lack that penalty; subtract it in `reward` of the job"),
    Only("critic.loss_agg_mode", f"{PART_OF_A_ROLLOUT}; set it to token-mean", _TOKEN_AVERAGES, "split"),
]


@dataclasses.dataclass(frozen=True)
class Buffer:
    """DAPO's penalty for long rollouts. It begins after `free` tokens, and reaches -1 after `ramp` more."""

    free: int
    ramp: float

    def penalty(self, tokens: int) -> float:
        return -min(1.0, max(0, tokens - self.free) / self.ramp)


@dataclasses.dataclass(frozen=True)
class MicroBatch:
    """The user's size of a micro-batch. It counts tokens with use_dynamic_bsz, and sequences otherwise."""

    is_dynamic: bool
    tokens: int
    sequences: int

    def pack_limit(self, longest: int) -> int:
        """Returns the most tokens of a pack. longest: the tokens of the longest sequence."""
        return self.tokens if self.is_dynamic else self.sequences * longest


def overlong_buffer(settings: Mapping[str, Any]) -> Buffer | None:
    """Returns the penalty of verl's reward manager `dapo`, if there is one."""
    longest, length, factor = (
        settings.get(name)
        for name in ("reward.reward_kwargs.max_resp_len", f"{_BUFFER}.len", f"{_BUFFER}.penalty_factor")
    )
    if not settings.get(f"{_BUFFER}.enable") or factor == 0:
        return None
    if not (longest and length and factor and 0 < length <= longest and factor > 0):
        raise ValueError(
            f"{_BUFFER} needs a positive len and penalty_factor, and a reward.reward_kwargs.max_resp_len of at least len"
        )
    return Buffer(longest - length, round(length / factor, 6))


def tree_warnings(settings: Mapping[str, Any]) -> Iterator[str]:
    """Yields a warning for each part of the loss that does not follow the weights of a tree."""
    loss, averaging = f"{_ACTOR}.policy_loss.loss_mode", f"{_ACTOR}.loss_agg_mode"
    if settings.get(loss) in ("kl_cov", "dro"):  # only the advantages carry the weights into the policy loss
        yield f"the weights of a tree do not reach the penalty within {loss}={settings[loss]}: use vanilla with use_kl_loss, which gets them"
    if settings[averaging].startswith("seq-mean"):
        yield divisor_of_trees(f"{averaging}={settings[averaging]}", f"{_ROLLOUT}.n")


def is_asynchronous(settings: Mapping[str, Any]) -> bool:
    return bool(settings["trainer.v1.trainer_mode"] != "sync")


def reads_logprobs(settings: Mapping[str, Any]) -> bool:
    """Says whether the loss reads the logprobs of the servers."""
    return any(settings.get(f"{_CORRECTION}.{key}") for key in ("bypass_mode", "rollout_is", "rollout_rs"))


def _corrects_sequences(settings: Mapping[str, Any]) -> bool:
    return any("seq" in (settings.get(f"{_CORRECTION}.{key}") or "") for key in ("rollout_is", "rollout_rs"))


def staleness_warnings(settings: Mapping[str, Any], file: JobFile) -> Iterator[tuple[str, str]]:
    """Yields a code and a text if the loss of an asynchronous trainer does not correct for older weights token by token."""
    if not reads_logprobs(settings):
        yield (
            "staleness-uncorrected",
            f"verl trains the tokens of older weights as if the present ones had sampled them: set {_CORRECTION}.rollout_is=token",
        )
    elif _corrects_sequences(settings) and file.split:
        yield (
            "loss-unweighted",
            f"{PART_OF_A_ROLLOUT}, so its ratio or mask judges only that part: set {_CORRECTION}.rollout_is and rollout_rs to a mode of single tokens",
        )


def _asynchronous_problems(settings: Mapping[str, Any], file: JobFile) -> dict[str, object]:
    if not is_asynchronous(settings):
        return {}
    mode = settings["trainer.v1.trainer_mode"]
    switch = "trainer.v1.separate_async.hybrid_rollout.enable_switch"
    # verl 0.9 can abort requests only by pausing its servers, which would keep the job's pause from beginning.
    is_too_old = not _releases.is_at_least(_releases.VERL[0], (0, 10))
    return job_problems(file) | {
        f"trainer_mode={mode} needs verl 0.10 or later: upgrade verl, or set it to sync": is_too_old,
        f"with {switch}, servers would join, leave and sleep while the job samples: remove it": mode == "separate_async"
        and settings.get(switch),
    }


def _centering_problems(settings: Mapping[str, Any]) -> dict[str, object]:
    """verl 0.10 checks the other settings of score centering itself, and starts vLLM with enough `max_logprobs`."""
    names = (
        f"{_ROLLOUT}.topk_log_probs",
        f"{_CORRECTION}.score_centering",
        f"{_ACTOR}.policy_loss.rollout_correction.score_centering",
    )
    is_too_old = not _releases.is_at_least(_releases.VERL[0], (0, 10))
    return {
        f"{name} needs verl 0.10 or later: upgrade verl, or remove it": is_too_old and settings.get(name)
        for name in names
    }


def split_batch_problems(config: DictConfig) -> dict[str, object]:
    """Returns the settings that do not work if a rollout has several training sequences, for `refuse`.

    They are checked for each batch, because a rewritten history cannot be foreseen at the start.
    """
    loss = config.actor_rollout_ref.actor.policy_loss.loss_mode
    # The factors of `_verl.updates` follow loss_agg_mode, which sapo and geo_mean ignore.
    averages_itself = loss not in (*_TOKEN_LOSSES, "gspo")
    return {
        f"{_ACTOR}.policy_loss.loss_mode is {loss!r}: {REWRITTEN}, or use vanilla": averages_itself,
        f"distillation.enabled scores only the last sequence: {REWRITTEN}, or use the job's `teacher`": config.distillation.enabled,
    }


def bound_to_micro_batches(config: DictConfig) -> str:
    """Returns which setting makes a loss depend on the sequences that share a micro-batch, or "" if none does."""
    actor = config.actor_rollout_ref.actor
    loss = actor.policy_loss.loss_mode
    # In bypass mode, the loss computes the importance ratios itself, from its own copy of the settings.
    correction = actor.policy_loss.get("rollout_correction") or {}
    settings = {
        f"{_ACTOR}.policy_loss.loss_mode={loss}": loss not in _SEPARABLE_LOSSES,
        "rollout_is_batch_normalize": loss == "bypass_mode" and correction.get("rollout_is_batch_normalize"),
    }
    models = {_ACTOR: actor} | ({"critic": config.critic} if config.algorithm.adv_estimator == "gae" else {})
    for name, model in models.items():
        divides_by_width = model.loss_agg_mode == "seq-mean-token-sum-norm" and not model.get("loss_scale_factor")
        settings[f"{name}.loss_agg_mode={model.loss_agg_mode} and no loss_scale_factor"] = divides_by_width
    return next(
        (f"with {name}, the loss may depend on the micro-batch" for name, found in settings.items() if found), ""
    )


def split_critic_problems(config: DictConfig, actor_ranks: int, critic_ranks: int) -> dict[str, object]:
    """Returns the critic's settings that do not work if a rollout has several training sequences, for `refuse`.

    actor_ranks, critic_ranks: the data-parallel size of each model.
    """
    critic, size = config.critic, config.actor_rollout_ref.actor.ppo_mini_batch_size
    return {
        _other_size(critic.ppo_mini_batch_size, size): critic.ppo_mini_batch_size != size,
        f"the critic has {critic_ranks} data-parallel ranks, and the actor has {actor_ranks}: {_SAME_UPDATES}; give both the same parallel sizes": critic_ranks
        != actor_ranks,
        f"critic.loss_agg_mode is {critic.loss_agg_mode!r}: {REWRITTEN}, or use token-mean": critic.loss_agg_mode
        not in _TOKEN_AVERAGES,
    }


def _other_size(of_critic: int, of_actor: int) -> str:
    return f"critic.ppo_mini_batch_size is {of_critic}: {_SAME_UPDATES}; set it to the actor's {of_actor}"


def _follow_critic(settings: Mapping[str, Any], file: JobFile) -> dict[str, object]:
    lam = settings["algorithm.lam"]
    of_critic, of_actor = (settings[f"{model}.ppo_mini_batch_size"] for model in ("critic", _ACTOR))
    return file.follow_critic(_GAE) | {
        f"algorithm.lam is {lam!r}: set it between 0 and 1": not (isinstance(lam, (int, float)) and 0 <= lam <= 1),
        _other_size(of_critic, of_actor): file.split and of_critic != of_actor,
    }


def _follow_estimator(settings: Mapping[str, Any], file: JobFile) -> dict[str, object]:
    """Gives the job's advantage estimator the switches of Dr. GRPO and DAPO."""
    found = file.without_critic(f"set {_GAE}")
    if not settings.get("algorithm.norm_adv_by_std_in_grpo", True):
        found |= file.follow_unscaled("algorithm.norm_adv_by_std_in_grpo=False")
    if buffer := overlong_buffer(settings):
        found |= file.follow_overlong(_BUFFER, buffer.free + int(buffer.ramp), int(buffer.ramp)) | {
            f"verl applies {_BUFFER} only with reward.reward_manager.name=dapo: set that": settings.get(
                "reward.reward_manager.name"
            )
            != "dapo",
            f"the job's penalty for length ends at -1 after whole tokens: set {_BUFFER}.penalty_factor=1, and max_resp_len to data.max_response_length": buffer.ramp
            % 1
            or buffer.free + buffer.ramp < settings[f"{_ROLLOUT}.response_length"],
        }
    return found


def follow(settings: Mapping[str, Any], file: JobFile, defaults: Defaults) -> dict[str, object]:
    """Gives the job verl's settings for advantages. Returns the problems, for `refuse`."""
    has_critic = settings["algorithm.adv_estimator"] == "gae"
    known = dataclasses.replace(KNOWN, limited=[*KNOWN.limited, *(_WITH_CRITIC if has_critic else _WITHOUT_CRITIC)])
    found = known.problems(settings, file, defaults)
    found |= _follow_critic(settings, file) if has_critic else _follow_estimator(settings, file)
    model = {key: settings.get(f"actor_rollout_ref.model.{key}") for key in ("lora_rank", "lora.rank", "lora.merge")}
    by_row = _corrects_sequences(settings)
    how = Sampling(1, None, *(settings[f"{_ROLLOUT}.{key}"] for key in ("temperature", "top_p", "top_k")))
    by_token = "set algorithm.rollout_correction.rollout_is and rollout_rs to a mode of single tokens"
    routes = settings.get(f"{_ROLLOUT}.enable_rollout_routing_replay")
    top = settings.get(f"{_ROLLOUT}.topk_log_probs") or 0
    modes = {
        value for name, value in settings.items() if name.startswith(_ACTOR) and name.endswith("router_replay.mode")
    }
    return (
        found
        | _asynchronous_problems(settings, file)
        | _centering_problems(settings)
        | file.follow_arrays(how, None, routes, "verl takes none, so remove it from `arrays`", top=top)
        | {
            f"router_replay.mode=R3 needs the experts of the servers: set {_ROLLOUT}.enable_rollout_routing_replay=True": "R3"
            in modes
            and not routes,
            f"router_replay.mode=R2 records the experts itself: use R3, or remove {_ROLLOUT}.enable_rollout_routing_replay": "R2"
            in modes
            and routes,
            "verl's own teacher would replace that of the job: remove distillation.enabled and set `credit: distill`, or remove `teacher`": settings.get(
                "distillation.enabled"
            )
            and any(file.teachers),
            "verl's servers apply an adapter only to its own requests: set actor_rollout_ref.model.lora.merge=True": (
                model["lora_rank"] or model["lora.rank"]
            )
            and not model["lora.merge"],
            f"algorithm.filter_groups {DROPS_MISTAKES}": file.learns_from_equal_rewards
            and settings.get("algorithm.filter_groups.enable"),
            f"{SHARED_TOKENS}: {by_token}": by_row and file.tree,
            f"with top_p or top_k, the ratio of a whole sequence is close to 0: remove them, or {by_token}": by_row
            and how.truncates,
        }
    )
