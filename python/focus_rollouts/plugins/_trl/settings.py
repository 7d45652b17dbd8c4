"""The settings of TRL, and what they mean for the job."""

from __future__ import annotations

import dataclasses
import inspect
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from transformers import PreTrainedModel, TrainingArguments
from trl import GRPOConfig, GRPOTrainer

from .. import _releases
from .._jobfile import JobFile, Sampling
from .._replaced import Spelling
from .._settings import OWN_TURNS, PART_OF_A_ROLLOUT, SHARED_TOKENS, Known, Only, defaults_of_fields
from .advantages import needs_batch
from .internals import METHODS_OF_GENERATION

if TYPE_CHECKING:
    from accelerate import ParallelismConfig
    from peft import PeftModel

# This text stands for the value of an argument of the trainer, which can be an object as large as a dataset.
_GIVEN = "given"
# These followed settings are arguments of the trainer, and no fields of its config.
_ARGUMENTS = ("peft_config", "reward_funcs", "tools", "environment_factory")

SPELLING = Spelling(
    size="GRPOConfig.num_generations",
    temperature="GRPOConfig.temperature",
    top_p="GRPOConfig.top_p",
    top_k="GRPOConfig.top_k",
    min_p="GRPOConfig.min_p",
    length="GRPOConfig.max_completion_length",
    template="GRPOConfig.chat_template_kwargs",
)

_WITH_REWARDS_OF_A_JOB = [
    Only("reward_processing_classes", "it would not be used without reward_funcs"),
    Only("max_tool_calling_iterations", "it would not be used; move it to `agent.max_steps` of the job"),
    Only("scale_rewards", "the job compares the rollouts of one task; set it to group or none", ["group", "none"]),
    Only(
        "multi_objective_aggregation reward_weights",
        "the job sums the rewards; give them a `weight` there",
        ["sum_then_normalize"],
    ),
]

KNOWN = Known(
    followed="""
        num_generations num_generations_eval max_completion_length temperature top_p top_k min_p chat_template_kwargs generation_batch_size
        steps_per_generation num_iterations pad_to_multiple_of use_vllm vllm_mode vllm_importance_sampling_correction vllm_importance_sampling_mode
        beta log_completions peft_config reward_funcs tools environment_factory
    """,
    harmless="""
        model_init_kwargs trust_remote_code router_aux_loss_coef disable_dropout cast_lm_head_to_fp32 ds3_gather_for_generation shuffle_dataset
        cache_implementation use_transformers_* transformers_continuous_batching_config vllm_model_impl vllm_enable_sleep_mode vllm_server_*
        vllm_group_port vllm_gpu_memory_utilization vllm_max_model_length vllm_tensor_parallel_size vllm_importance_sampling_clip_*
        vllm_importance_sampling_cap epsilon epsilon_high delta sapo_* vespo_* sync_ref_model ref_model_* use_bias_correction_kl
        top_entropy_quantile entropy_* use_adaptive_entropy log_multimodal num_completions_to_print log_unique_prompts log_completions_hub_repo
        eval_dataset processing_class callbacks optimizers quantization_config
    """,
    limited=[
        *_WITH_REWARDS_OF_A_JOB,
        Only(
            "rollout_func",
            "the job generates the rollouts; pass tools or environment_factory, or give the job a `player`",
        ),
        Only("repetition_penalty", "focus does not sample with it; remove it", [1]),
        Only("generation_kwargs vllm_structured_outputs_regex", "focus does not sample with it; remove it", []),
        Only(
            "loss_type", f"{PART_OF_A_ROLLOUT}; set it to dapo, cispo or dr_grpo", ["dapo", "cispo", "dr_grpo"], "split"
        ),
        Only("importance_sampling_level", f"{PART_OF_A_ROLLOUT}; set it to token", ["token"], "split"),
        Only(
            "loss_type", f"{OWN_TURNS}; set it to dapo", ["dapo", "cispo", "dr_grpo", "grpo", "bnpo", "sapo"], "turns"
        ),
        Only("importance_sampling_level", f"{OWN_TURNS}; set it to token", ["token"], "turns"),
        Only("mask_truncated_completions", f"{SHARED_TOKENS}; set `credit.overlong: mask` in the job", jobs="tree"),
        Only("off_policy_mask_threshold", f"{SHARED_TOKENS}; remove it", [], "tree"),
    ],
)
_KNOWN_IN_A_SCRIPT = Known(
    followed=f"{KNOWN.followed} reward_processing_classes max_tool_calling_iterations reward_weights",
    harmless=KNOWN.harmless,
    limited=[
        Only("scale_rewards", "set it to group, batch or none", ["group", "batch", "none"]),
        Only(
            "multi_objective_aggregation",
            "set it to sum_then_normalize or normalize_then_sum",
            ["sum_then_normalize", "normalize_then_sum"],
        ),
        *(only for only in KNOWN.limited if only not in _WITH_REWARDS_OF_A_JOB),
    ],
)


def default_args(model: str | PreTrainedModel | PeftModel) -> GRPOConfig:
    name = model if isinstance(model, str) else model.config.name_or_path
    return GRPOConfig(output_dir=name.rpartition("/")[2] + "-GRPO")


def require_settings(args: GRPOConfig) -> None:
    """Refuses the config of another trainer, and a release that lacks a setting which the plug-in follows."""
    if not isinstance(args, GRPOConfig):
        raise TypeError(
            f"FocusTrainer replaces GRPOTrainer and needs a GRPOConfig, but args is a {type(args).__name__}. "
            "For asynchronous training or score centering, use another trainer: see `focus help reference/trainers`"
        )
    _releases.require(_releases.TRL, _releases.Names(args, KNOWN.followed_names(*_ARGUMENTS)))


def is_script(more: Mapping[str, object]) -> bool:
    """Says whether the arguments of the trainer bring the rewards and the environment, in place of a job."""
    return any(more[name] not in (None, []) for name in ("reward_funcs", "tools", "environment_factory"))


def script_problems(
    trainer: type, args: GRPOConfig, more: Mapping[str, object], job: JobFile, file: JobFile, workers: object
) -> dict[str, object]:
    """Returns the settings that conflict with a script's own rewards, tools and environments, for `refuse`.

    job: the job as the user has written it.
    file: the job with the script's objects added.
    """
    rewards = more["reward_funcs"] if isinstance(more["reward_funcs"], list) else [more["reward_funcs"]]
    shards_rewards = args.world_size > 1 and getattr(args.deepspeed_plugin, "zero_stage", 0) == 3
    doubled = [key for key in ("reward", "env", "mix") if _chooses(job, key)] + [
        key for key in ("player", "tasks") if file.has(key)
    ]
    overridden = [
        name for name in METHODS_OF_GENERATION if getattr(trainer, name, None) is not getattr(GRPOTrainer, name, None)
    ]
    return {
        f"the job has `{'` and `'.join(doubled)}`: remove that, or move reward_funcs, tools and environment_factory into the job too": doubled,
        f"{trainer.__name__} overrides {', '.join(overridden)}, whose work the job does: use reward_funcs, tools or credit instead": overridden,
        "workers on other machines cannot call reward_funcs, tools or environment_factory: put them into files, and name those in `job`": workers,
        "only the main process scores, and ZeRO-3 shards a reward model: load it yourself, and call it in a reward function": shards_rewards
        and any(isinstance(reward, (str, PreTrainedModel)) for reward in rewards),
        "scale_rewards='batch' and 'normalize_then_sum' compute advantages over the whole batch: remove them, or context, search and credit": needs_batch(
            args
        )
        and any(map(file.has, ("context", "search", "credit"))),
    }


def parallelism_problems(config: ParallelismConfig | None) -> dict[str, object]:
    """Returns a problem for `refuse` if tensor parallelism is on."""
    text = "ranks with tensor parallelism need the same sequences, and each rank gets its own: set tp_size to 1, and shard with FSDP or ZeRO-3"
    return {text: getattr(config, "tp_size", 1) > 1}


def scores_several_tasks(args: GRPOConfig, rewards: object) -> bool:
    """Says whether TRL would give a reward function the completions of several tasks in one call."""
    functions = [
        one
        for one in (rewards if isinstance(rewards, list) else [rewards])
        if callable(one) and not isinstance(one, PreTrainedModel)
    ]
    return bool(functions) and args.per_device_train_batch_size * args.steps_per_generation > args.num_generations


def _chooses(job: JobFile, key: str) -> bool:
    """Says whether the job names its own code for a section, such as `env`.

    A key such as env.outages does not count, because it only adjusts the script's code.
    """
    section = job.section(key)
    return job.has(key) and (not section or not section.keys().isdisjoint({"kind", "path", "text"}))


def settings_of(args: GRPOConfig) -> dict[str, object]:
    """Returns the settings that TRL's config adds to transformers' `TrainingArguments`.

    It leaves out the fields of a user's subclass, which are for the user's own code.
    """
    theirs = _class_of_trl(args)
    general = {field.name for field in dataclasses.fields(TrainingArguments)}
    return {field.name: getattr(args, field.name) for field in dataclasses.fields(theirs) if field.name not in general}


def _class_of_trl(args: GRPOConfig) -> type[GRPOConfig]:
    return next(kind for kind in type(args).__mro__ if kind.__module__.startswith("trl."))


def _setting_problems(known: Known, args: GRPOConfig, more: Mapping[str, object], file: JobFile) -> dict[str, object]:
    """Checks the fields of the config and the other arguments of the trainer."""
    given = {name: value for name, value in more.items() if value is not None and value != []}
    # A new config would set up devices, so the defaults come from its fields. A user's subclass may have others.
    defaults = defaults_of_fields(_class_of_trl(args))
    for name, parameter in inspect.signature(GRPOTrainer.__init__).parameters.items():
        if name in given and isinstance(given[name], (int, float, str)) and given[name] == parameter.default:
            defaults[name] = _GIVEN
    return known.problems(settings_of(args) | dict.fromkeys(given, _GIVEN), file, lambda _: defaults)


def playing_keys(args: GRPOConfig, file: JobFile, mode: str, size: int) -> dict[str, Any]:
    """Returns the job keys for TRL's sampling parameters, group size and length limit. mode: train or eval."""
    how = Sampling(size, args.max_completion_length, args.temperature, args.top_p, args.top_k, args.min_p)
    keys = file.training(how) if mode == "train" else file.evaluation(how)
    # In TRL, max_completion_length counts all turns and tool results together.
    return keys | file.response_limit(args.max_completion_length)


def uses_local_engine(file: JobFile) -> bool:
    """Says whether the job names the local engine, by either of its names, or names no kind of policy."""
    return file.section("policy").get("kind", "local") in ("local", "tinylm")


def follow(args: GRPOConfig, more: Mapping[str, object], file: JobFile) -> dict[str, object]:
    """Gives the job TRL's settings for advantages. Returns the problems, for `refuse`. more: other arguments of the trainer."""
    corrected = args.use_vllm and args.vllm_importance_sampling_correction
    how = Sampling(1, None, args.temperature, args.top_p, args.top_k, args.min_p)
    top_k = (args.top_k or 0) > 0  # Without top_k, a sampling mask can hold nearly the whole vocabulary.
    embedded = not args.use_vllm and uses_local_engine(file)
    known = _KNOWN_IN_A_SCRIPT if is_script(more) else KNOWN
    by_default = embedded and top_k and not is_script(more)  # without vLLM, TRL's loss has no sampling mask
    file.follow_arrays(how, corrected or by_default or "sampling_mask" in file.arrays, None, "")
    return (
        (file.follow_unscaled("scale_rewards='none'") if args.scale_rewards == "none" else {})
        | file.without_critic("train with verl, slime or miles")
        | _setting_problems(known, args, more, file)
        | {
            f"{SHARED_TOKENS}: set vllm_importance_sampling_mode to token_mask or token_truncate": corrected
            and file.tree
            and not importance_mode(args, file).startswith("token"),
        }
    )


def importance_mode(args: GRPOConfig, file: JobFile) -> str:
    """Returns the `vllm_importance_sampling_mode` of the training.

    TRL's default multiplies the ratios of a whole sequence. With the usual drift of 0.02 for a token, a rollout of 1,100
    tokens then keeps a quarter of its weight, and a short one all of it.
    """
    mode: str = args.vllm_importance_sampling_mode
    is_replaced = mode == "sequence_mask" and file.has_several_turns and file.action_of("ratio-per-sequence") == "error"
    return "token_truncate" if is_replaced else mode


def warn_of_ratios(warn: Callable[[str, str], None], args: GRPOConfig, file: JobFile) -> None:
    """Gives `ratio-per-sequence` if rollouts of several turns get one importance ratio for each training sequence."""
    mode = importance_mode(args, file)
    if args.use_vllm and args.vllm_importance_sampling_correction and file.has_several_turns and "sequence" in mode:
        warn(
            "ratio-per-sequence",
            f"vllm_importance_sampling_mode={mode!r} multiplies the ratios of all turns, so long rollouts lose most of their weight: set it to 'token_truncate'",
        )


def reads_logprobs(args: GRPOConfig) -> bool:
    """Says whether TRL's loss reads the logprobs of the sampler."""
    is_corrected = args.use_vllm and args.vllm_importance_sampling_correction
    return bool(is_corrected or args.off_policy_mask_threshold is not None)
