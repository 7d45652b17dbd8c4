"""The flags of slime 0.3.1, and what they mean for the job."""

from __future__ import annotations

import importlib.util
import math
import pathlib
import re
from argparse import ArgumentParser, Namespace
from collections.abc import Sequence
from typing import Any

from .._jobfile import JobFile, Sampling
from .._replaced import Spelling
from .._settings import PART_OF_A_ROLLOUT, Known, Only, defaults_of_fields
from .masks import mask_problems

HOOK = "focus_rollouts.trainers.slime_advantages"
ONE_ADVANTAGE = "slime takes one advantage for each training sequence: use `search: group` without a proposal, and the advantage estimator grpo, drgrpo or rloo; or train with TRL, verl or SkyRL"
_FILTER = "slime.rollout.filter_hub.dynamic_sampling_filters.check_reward_nonzero_std"
_TO_REWARD, _NOT_SAMPLED = (
    "it would have no effect; move it to `reward` of the job",
    "focus does not sample with it; remove it",
)

SPELLING = Spelling(
    size="--n-samples-per-prompt",
    temperature="--rollout-temperature",
    top_p="--rollout-top-p",
    top_k="--rollout-top-k",
    min_p=None,
    length="--rollout-max-response-len",
    template="--apply-chat-template-kwargs",
)

KNOWN = Known(
    followed="""
        hf_checkpoint rollout_function_path rollout_temperature rollout_top_p rollout_top_k rollout_max_context_len rollout_max_response_len rollout_batch_size
        n_samples_per_prompt over_sampling_batch_size apply_chat_template_kwargs grpo_std_normalization use_dynamic_batch_size save
        custom_reward_post_process_path custom_config_path eval_prompt_data eval_config eval_input_key eval_label_key eval_tool_key
        n_samples_per_eval_prompt eval_temperature eval_top_p eval_top_k eval_max_response_len eval_max_context_len use_rollout_routing_replay
        opd_type multimodal_keys rollout_skip_special_tokens
    """,
    harmless="""
        train_backend debug_rollout_only debug_train_only actor_num_* rollout_num_gpus* num_gpus_per_node colocate offload* distributed_*
        qwen_gdn_backend train_env_vars update_weight_* custom_update_weight_post_write_path release_train custom_model_provider_path
        recompute_loss_function log_probs_* only_train_params_name_list freeze_* allgather_cp model_name rollout_max_prompt_len
        rollout_shuffle rollout_seed mask_offpolicy_in_partial_rollout custom_*rollout_log_function_path
        buffer_filter_path keep_old_actor rollout_data_* rollout_external_engine_addrs use_fault_tolerance rollout_health_check_*
        num_rollout num_epoch rollout_global_dataset data_source_path prompt_data input_key label_key metadata_key tool_key start_rollout_id
        global_batch_size num_steps_per_rollout micro_batch_size balance_* max_tokens_per_gpu eval_function_path eval_interval
        skip_eval_before_train eval_max_prompt_len ref_* load save_* async_save no_save_optim seed clip_grad calculate_per_token_loss lr
        num_critic_only_steps megatron_* eps_clip* value_clip kl_coef loss_type custom_loss_function_path kl_loss_* use_kl_loss use_unbiased_kl
        compute_advantages_and_returns custom_advantage_function_path entropy_coef normalize_advantages use_rollout_entropy get_mismatch_metrics
        reset_optimizer_states use_stateless_adam use_rollout_logprobs use_tis tis_clip* custom_tis_function_path
        custom_pg_loss_reducer_function_path use_routing_replay use_opsm opsm_delta use_opd opd_kl_coef opd_teacher_* use_wandb wandb_*
        log_multi_turn log_correct_samples use_tensorboard tb_* load_debug_rollout_data* load_forge_rollout_data dump_details memory_*
        profile_target record_memory_history check_weight_update_equal http_proxy use_distributed_post fetch_trajectory_retry_times
        min_batch_collection_ratio rollout_task_type loss_mask_type data_pad_size_multiplier custom_megatron_* mtp_* enable_mtp_training ci_*
        padded_vocab_size custom_convert_samples_to_train_data_path
    """,
    limited=[
        Only("rm_type custom_rm_path reward_key eval_reward_key group_rm rm_url log_reward_category", _TO_REWARD),
        Only(
            "custom_generate_function_path rollout_sample_hook_path rollout_buffer_url",
            "it would have no effect; move it to `env` of the job",
        ),
        Only(
            "rollout_sample_filter_path rollout_all_samples_process_path",
            "it would have no effect; remove it, and see `credit` of the job",
        ),
        Only("partial_rollout rollout_stop rollout_stop_token_ids eval_min_new_tokens", _NOT_SAMPLED),
        Only("dynamic_sampling_filter_path", f"the plug-in follows only {_FILTER}", [_FILTER]),
        Only("apply_chat_template", "focus applies the chat template itself; remove it"),
        Only(
            "advantage_estimator",
            "the job computes the advantages; set it to grpo, gspo or cispo",
            ["grpo", "gspo", "cispo"],
        ),
        Only("gamma lambd", "the job computes the advantages; set `credit` there", [1]),
        Only(
            "rewards_normalization",
            "the job compares the rollouts of a task; remove --disable-rewards-normalization",
            [True],
        ),
        Only(
            "update_weights_interval",
            "training sequences would name weights that the engines do not have; set it to 1",
            [1],
        ),
        Only(
            "log_passrate",
            "it needs exactly one training sequence for each rollout, which folds and failures break; remove it",
        ),
        Only("advantage_estimator", f"{PART_OF_A_ROLLOUT}; set it to grpo or cispo", ["grpo", "cispo"], "split"),
    ],
)

KNOWN_OF_EVALUATION = Known(
    followed="name path input_key label_key tool_key metadata_key metadata_overrides apply_chat_template_kwargs n_samples_per_eval_prompt temperature top_p top_k max_response_len multimodal_keys skip_special_tokens",
    harmless="no_stop_trim eval_task_timeout min_eval_samples eval_early_stop_*",
    limited=[
        Only("rm_type custom_rm_path reward_model", _TO_REWARD),
        Only(
            "custom_generate_function_path app_service message_processor remote_environment",
            "it would have no effect; move it to `env` of the job",
        ),
        Only("stop stop_token_ids min_new_tokens", _NOT_SAMPLED),
        Only("repetition_penalty", _NOT_SAMPLED, [1]),
        Only("apply_chat_template", "focus applies the chat template itself; remove it"),
    ],
)


def flags_of(args: Namespace) -> dict[str, Any]:
    """Returns the values of slime's own flags, without Megatron's and SGLang's flags.

    It finds their names in slime's source, because slime's parser imports both libraries.
    """
    spec = importlib.util.find_spec("slime.utils.arguments")
    assert spec and spec.origin
    names = {
        name.replace("-", "_")
        for name in re.findall(r'(?:"--|dest=")([\w-]+)"', pathlib.Path(spec.origin).read_text(encoding="utf-8"))
    }
    return {name: value for name, value in vars(args).items() if name in names}


def _defaults_of_flags(names: Sequence[str]) -> dict[str, object]:
    """Returns the defaults of slime's parser, or none if this process lacks a library that the parser imports."""
    try:
        from slime.utils.arguments import get_slime_extra_args_provider
    except ImportError:
        return {}
    parser = get_slime_extra_args_provider()(ArgumentParser())
    # `get_default` also returns None for a flag of another parser.
    return {action.dest: parser.get_default(action.dest) for action in parser._actions if action.dest in names}


def _defaults_of_evaluation(_: Sequence[str]) -> dict[str, object]:
    from slime.utils.eval_config import EvalDatasetConfig

    return defaults_of_fields(EvalDatasetConfig)


def for_rewards(args: Namespace) -> dict[str, Any]:
    """Returns the facts about the training that rewards get from slime.

    Flags with text values are left out, except for hf_checkpoint, because the facts also go to workers and a text
    can hold an API key.
    """
    numbers = {
        name: value
        for name, value in vars(args).items()
        if value is None or isinstance(value, (int, float)) and math.isfinite(value)
    }
    return {"name": "slime", "max_steps": args.num_rollout, "args": numbers | {"hf_checkpoint": args.hf_checkpoint}}


def sampling(args: Namespace) -> Sampling:
    """Returns the group size and the sampling parameters of slime's training."""
    return Sampling(
        args.n_samples_per_prompt,
        args.rollout_max_response_len,
        args.rollout_temperature,
        args.rollout_top_p,
        args.rollout_top_k,
    )


def follow(args: Namespace, file: JobFile) -> dict[str, object]:
    """Gives the job slime's settings for advantages. Returns the problems, for `refuse`."""
    found = KNOWN.problems(flags_of(args), file, _defaults_of_flags, lambda name: f"--{name.replace('_', '-')}")
    for dataset in args.eval_datasets or ():
        found |= KNOWN_OF_EVALUATION.problems(
            vars(dataset), file, _defaults_of_evaluation, "{} of an evaluation".format
        )
    # slime itself switches grpo_std_normalization off for groups of one rollout.
    if args.grpo_std_normalization is False and args.n_samples_per_prompt > 1:
        found |= file.follow_unscaled("--disable-grpo-std-normalization")
    how = sampling(args)
    return (
        found
        | mask_problems(args)
        | file.follow_arrays(
            how,
            how.top_p < 1,
            args.use_rollout_routing_replay,
            "set --rollout-top-p below 1, or remove it from `arrays`",
        )
        | {
            "SGLang returns the ids that top-p kept only with top-k: add --rollout-top-k, for example 1024": how.top_p
            < 1
            and (how.top_k or 0) < 1,
            "with --opd-type sglang, the job asks the teacher: give it, or each of its sources, the key `teacher`": args.opd_type
            == "sglang"
            and not all(file.teachers),
            "slime's own teacher would replace that of the job: set --opd-type sglang, or remove `teacher`": args.opd_type
            == "megatron"
            and any(file.teachers),
            ONE_ADVANTAGE: file.tree or file.section("search").get("proposal") or not file.credits_per_rollout,
            "slime has no place for more rollouts than --n-samples-per-prompt: lower search.until_spread to that, or remove it": (
                file.section("search").get("until_spread") or 0
            )
            > args.n_samples_per_prompt,
            f"slime would compare rollouts of different tasks: add --custom-reward-post-process-path {HOOK}": args.custom_reward_post_process_path
            != HOOK,
        }
    )
