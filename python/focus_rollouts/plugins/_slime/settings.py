"""The flags of slime 0.4, and what they mean for the job."""

from __future__ import annotations

from argparse import Namespace
from collections.abc import Mapping

from .._jobfile import JobFile
from .._settings import PART_OF_A_ROLLOUT, Known, Only
from .critic import hook_problems
from .flags import Table
from .masks import mask_problems
from .rules import LIMITS, NOT_SAMPLED, TO_REWARD, sampling

_FILTER = "slime.rollout.filter_hub.dynamic_sampling_filters.check_reward_nonzero_std"

KNOWN = Known(
    followed="""
        hf_checkpoint rollout_function_path rollout_temperature rollout_top_p rollout_top_k rollout_max_context_len rollout_max_response_len rollout_batch_size
        n_samples_per_prompt over_sampling_batch_size apply_chat_template_kwargs grpo_std_normalization use_dynamic_batch_size save
        custom_reward_post_process_path custom_config_path eval_prompt_data eval_config eval_input_key eval_label_key eval_tool_key
        n_samples_per_eval_prompt eval_temperature eval_top_p eval_top_k eval_max_response_len eval_max_context_len use_rollout_routing_replay
        opd_type multimodal_keys rollout_skip_special_tokens lambd use_score_centering score_centering_top_k pg_loss_type
    """,
    harmless="""
        train_backend debug_rollout_only debug_train_only actor_num_* rollout_num_gpus* num_gpus_per_node colocate offload* distributed_*
        qwen_gdn_backend train_env_vars update_weight_* custom_update_weight_post_write_path release_train custom_model_provider_path
        recompute_loss_function log_probs_* only_train_params_name_list freeze_* allgather_cp model_name rollout_max_prompt_len
        rollout_shuffle rollout_seed mask_offpolicy_in_partial_rollout custom_*rollout_log_function_path
        buffer_filter_path buffer_sort_by_staleness rollout_data_postprocess_path rollout_external_engine_addrs use_fault_tolerance rollout_health_check_*
        num_rollout num_epoch data_source_path prompt_data input_key label_key metadata_key tool_key start_rollout_id
        global_batch_size num_steps_per_rollout micro_batch_size balance_* max_tokens_per_gpu eval_function_path eval_interval
        skip_eval_before_train eval_max_prompt_len ref_* load save_* async_save no_save_optim seed clip_grad calculate_per_token_loss lr
        num_critic_only_steps megatron_* eps_clip* value_clip kl_coef loss_type custom_loss_function_path kl_loss_* use_kl_loss use_unbiased_kl
        compute_advantages_and_returns custom_advantage_function_path entropy_coef normalize_advantages use_rollout_entropy get_mismatch_metrics
        reset_optimizer_states use_stateless_adam use_rollout_logprobs use_tis tis_clip* custom_tis_function_path
        custom_pg_loss_reducer_function_path use_routing_replay use_opsm opsm_delta use_opd opd_kl_coef opd_teacher_* use_wandb wandb_*
        log_multi_turn log_correct_samples use_tensorboard tb_* load_debug_rollout_data* load_forge_rollout_data dump_details memory_*
        record_memory_history check_weight_update_equal http_proxy use_distributed_post fetch_trajectory_retry_times
        min_batch_collection_ratio rollout_task_type loss_mask_type data_pad_size_multiplier custom_megatron_* mtp_* enable_mtp_training ci_*
        padded_vocab_size custom_convert_samples_to_train_data_path
        post_self_attn_layernorm post_mlp_layernorm attention_output_gate force_fp8_ue8m0_scale routing_replay_prefetch_microbatches
        rollout_session_id rollout_cleanup_timeout rollout_data_dir rollout_storage_* rollout_queue_* rollout_io_concurrency
    """,
    limited=[
        *LIMITS,
        Only(
            "flush_cache_interval",
            "the engines would keep the cache of older weights; remove it, because replies go on after an update anyway",
            [1],
        ),
        Only(
            "rollout_data_transport",
            "its checkpoints fail on the mark that focus adds to the engines' label; set it to object-store or nixl",
            ["object-store", "nixl"],
        ),
        Only("dynamic_sampling_filter_path", f"the plug-in follows only {_FILTER}", [_FILTER]),
        Only(
            "advantage_estimator",
            "the job computes the advantages; set it to grpo, gspo or cispo, or to ppo for a critic",
            ["grpo", "gspo", "cispo", "ppo"],
        ),
        Only(
            "advantage_estimator",
            f"{PART_OF_A_ROLLOUT}; set it to grpo, cispo or ppo",
            ["grpo", "cispo", "ppo"],
            "split",
        ),
    ],
)

KNOWN_OF_EVALUATION = Known(
    followed="name path input_key label_key tool_key metadata_key metadata_overrides apply_chat_template_kwargs n_samples_per_eval_prompt temperature top_p top_k max_response_len multimodal_keys skip_special_tokens",
    harmless="no_stop_trim eval_task_timeout min_eval_samples eval_early_stop_*",
    limited=[
        Only("rm_type custom_rm_path reward_model", TO_REWARD),
        Only(
            "custom_generate_function_path app_service message_processor remote_environment",
            "it would have no effect; move it to `env` of the job",
        ),
        Only("stop stop_token_ids min_new_tokens", NOT_SAMPLED),
        Only("repetition_penalty", NOT_SAMPLED, [1]),
        Only("apply_chat_template", "focus applies the chat template itself; remove it"),
    ],
)

TABLE = Table("slime", KNOWN, KNOWN_OF_EVALUATION)


def follow(args: Namespace, file: JobFile, defaults: Mapping[str, object]) -> dict[str, object]:
    """Gives the job slime's settings for advantages. Returns the problems, for `refuse`. It works without slime.

    defaults: those of slime's own flags.
    """
    how = sampling(args)
    has_top_p = how.top_p < 1
    advice = "set --rollout-top-p below 1, or remove it from `arrays`"
    lacks_top_k = has_top_p and (how.top_k or 0) < 1
    add_top_k = "add --rollout-top-k, for example 1024"
    top = 0
    if args.use_score_centering:
        # With top-p, slime centers over the whole mask. Its parser then refuses the flag for top-k, but not the key.
        top = (how.top_k or 0) if has_top_p and not lacks_top_k else args.score_centering_top_k
        add_top_k = (
            "write `rollout_top_k: 128` into the file of --custom-config-path. "
            "That needs SGLang 1.0, so keep --rollout-top-p 1 in slime's own image"
        )
    centers_without_mask = args.use_score_centering and how.truncates and not has_top_p
    return (
        TABLE.follow(args, file, defaults)
        | hook_problems(args)
        | mask_problems(args)
        | file.follow_arrays(how, has_top_p, args.use_rollout_routing_replay, advice, top=top)
        | {f"SGLang returns the ids that top-p kept only with top-k: {add_top_k}": lacks_top_k}
        | {"score centering allows top-k only together with top-p: remove `rollout_top_k`": centers_without_mask}
    )
