"""The flags of miles 0.2, and what they mean for the job."""

from __future__ import annotations

from argparse import Namespace
from collections.abc import Mapping

from .._jobfile import JobFile
from .._settings import PART_OF_A_ROLLOUT, Known, Only
from .._slime.flags import Table
from .._slime.rules import LIMITS, NOT_SAMPLED, TO_REWARD, sampling
from .updates import split_problems

_FILTERS = "miles.rollout.filter_hub"
# miles has two names for each filter, and its recipes use both.
SPREAD_FILTERS = (
    f"{_FILTERS}.common_filters.apply_reward_nonzero_std_filter",
    f"{_FILTERS}.dynamic_sampling_filters.check_reward_nonzero_std",
)
FAILURE_FILTERS = (
    f"{_FILTERS}.common_filters.apply_aborted_filter",
    f"{_FILTERS}.dynamic_sampling_filters.check_no_aborted",
)
# The rollouts and the padding follow the command line, so --megatron-config must not change these for a trainer.
_OF_THE_RUN = """
    hf_checkpoint global_batch_size tensor_model_parallel_size pipeline_model_parallel_size context_parallel_size
"""

KNOWN = Known(
    followed="""
        hf_checkpoint rollout_function_path rollout_temperature rollout_top_p rollout_top_k
        rollout_max_response_len rollout_batch_size n_samples_per_prompt over_sampling_batch_size
        apply_chat_template_kwargs grpo_std_normalization use_dynamic_batch_size save custom_reward_post_process_path
        eval_prompt_data eval_config eval_input_key eval_label_key eval_tool_key
        n_samples_per_eval_prompt eval_temperature eval_top_p eval_top_k eval_max_response_len
        use_rollout_routing_replay opd_type multimodal_keys rollout_skip_special_tokens max_seq_len
        pause_generation_mode max_weight_staleness async_max_concurrent_samples async_unused_samples_handler
        train_backend indep_dp update_weights_interval debug_skip_weight_update lambd
        allow_partial_train_step rollout_top_logprobs_num loss_type keep_old_actor start_rollout_id
        num_critic_only_steps debug_disable_optimizer
    """,
    harmless="""
        actor_num_* critic_* rollout_num_gpus* num_gpus_per_node colocate offload* stream_optimizer_state_* distributed_*
        qkv_format linear_attention_* miles_dsa_topk_backend dsa_attention_backend true_on_policy_mode
        train_env_vars train_memory_margin_bytes rematerialize_param_from_master_weight megatron_to_hf_mode
        extra_high_precision_layers_* custom_model_provider_path recompute_loss_function log_probs_* allgather_cp
        low_memory_resume mfu_peak_tflops model_name freeze_indexer padded_vocab_size data_pad_size_multiplier
        clear_quantized_weight_workspaces_on_offload train_gc_freeze colocate_memory_peak_device dsv4_impl dsa_impl
        routed_expert_qat rollout_routed_expert_format no_moe_permute_fusion use_miles_ext_kernels compile_warmup

        rollout_max_prompt_len rollout_shuffle rollout_seed rollout_submission_granularity async_data_buffer_capacity_factor
        mask_offpolicy_in_partial_rollout custom_*rollout_log_function_path buffer_filter_path
        rollout_data_postprocess_path custom_convert_samples_to_train_data_path object_store_backend mooncake_*
        pin_rollout_manager_to_head rollout_external* update_weight_* update_weights_timeout p2p_* tpu_sync_*
        custom_update_weight_post_write_path miles_router_* http_proxy use_distributed_post session_*
        fetch_trajectory_retry_times min_batch_collection_ratio rollout_task_type loss_mask_type
        custom_inference_engine_provider_path custom_weight_transfer_protocol_path namespaced_radix_cache
        output_store_local_buffer_size allow_stop_token_replace allow_truncated_continuation dynamo_config

        use_fault_tolerance ft_components rollout_health_check_* mini_ft_controller_* trainer_heartbeat_checker_*
        api_server_* run_uuid cluster_backend worker_comm_backend deploy_* *init_expected_num_cells
        trainer_controller_addrs inference_controller_addr tinker_*

        num_rollout num_epoch rollout_global_dataset data_source_path prompt_data input_key label_key metadata_key
        tool_key global_batch_size num_steps_per_rollout micro_batch_size balance_*
        max_tokens_per_gpu disable_rollout_trim_samples delay_split_train_data_by_dp use_dynamic_global_batch_size
        dynamic_global_batch_steps score_untrained_samples rollout_data_reset_on_load trainer_mm_* shared_media_dir
        inline_media

        eval_function_path eval_interval skip_eval_before_train eval_max_prompt_len eval_num_gpus_per_engine
        eval_hf_dir eval_max_in_flight eval_overflow_policy eval_keep_snapshots

        ref_* load save_* async_save no_save_optim seed clip_grad calculate_per_token_loss lr
        eps_clip* value_clip kl_coef custom_loss_function_path kl_loss_* use_kl_loss use_unbiased_kl
        compute_advantages_and_returns entropy_coef observe_training_entropy normalize_advantages use_rollout_entropy
        get_mismatch_metrics reset_optimizer_states use_rollout_logprobs skip_actor_forward_only use_tis tis_clip*
        custom_tis_function_path custom_pg_loss_reducer_function_path use_routing_replay use_indexer_replay use_opsm
        opsm_delta custom_megatron_* mtp_* enable_mtp_training score_centering_* length_penalty_min_tokens
        no_load_optim no_load_rng keep_recent_checkpoints keep_checkpoint_every custom_checkpointer_path

        use_opd opd_kl_coef opd_teacher_load opd_teacher_ckpt_step opd_teacher_key opd_top_k_strategy
        opd_reward_weight_mode opd_topk_per_position

        lora_alpha lora_dropout lora_type lora_sync_from_tensor lora_base_cpu_backup lora_train_only target_modules
        exclude_modules experts_shared_outer_loras multi_lora_* lora_A_init_method lora_adapter_convert_save
        http_lora_ship

        use_wandb wandb_* use_mlflow mlflow_* use_tensorboard tb_* use_prometheus prometheus_* log_multi_turn
        log_correct_samples env_report* log_inference_engine_weight_checksums

        debug_rollout_only debug_train_only debug_exit_after_rollout
        debug_deterministic_collective load_debug_rollout_data* dump_details dumper_* memory_* profile_target check_*
        enable_event_analyzer enable_witness witness_buffer_size ci_* config_snapshot_name
        sample_ownership_grace_steps debug_unified_grad_fused_logprob
    """,
    limited=[
        *LIMITS,
        Only(
            "fully_async",
            "it chooses miles' own rollout function; remove it, and set --rollout-function-path to "
            "focus_rollouts.plugins.miles.generate_rollout_fully_async",
        ),
        Only(
            "custom_async_data_buffer_path async_submit_within_staleness",
            "focus keeps the finished groups itself; remove it",
        ),
        Only("async_data_buffer_selection", "focus takes the groups that end first; remove it", ["fifo"]),
        Only(
            "dynamic_sampling_filter_path",
            f"the plug-in follows only {SPREAD_FILTERS[0]} and {FAILURE_FILTERS[0]}",
            [*SPREAD_FILTERS, *FAILURE_FILTERS],
        ),
        Only(
            "advantage_estimator",
            "the job computes the advantages; set it to grpo or gspo, or to ppo for a critic",
            ["grpo", "gspo", "ppo"],
        ),
        Only("advantage_estimator", f"{PART_OF_A_ROLLOUT}; set it to grpo or ppo", ["grpo", "ppo"], "split"),
        Only(
            "use_session_server use_rollout_routing_replay_forcing",
            "focus records the calls of an agent program itself; remove it",
        ),
        Only("custom_agent_function_path", "it would have no effect; move it to `player` of the job"),
        Only("length_penalty_coeff", TO_REWARD),
        Only(
            "rollout_data_yaml_config",
            "its rewards, agents and limits would have no effect; use --prompt-data, and `mix` of the job",
        ),
        Only("use_output_store", "focus reads the arrays from the replies of the engines; remove it"),
        Only("multimodal_token_space_processing", "focus gives miles the tensors of the images; remove it"),
        Only(
            "enable_sample_ownership_checker",
            "the plug-in does not tell it which prompts are dropped; add --no-enable-sample-ownership-checker",
        ),
        Only("router", "focus calls the engines itself; set it to sglang or miles", ["sglang", "miles"]),
        Only("tito_model", "focus keeps the tokens of a conversation itself; remove it", ["default"]),
        Only("chat_template_path", "focus reads the chat template in the folder of --hf-checkpoint; put it there"),
        Only("recompute_logprobs_via_prefill", "focus stores the logprobs with which it has sampled; remove it"),
        Only("use_rollout_indexer_replay", "focus does not record the choices of an indexer; remove it"),
        Only(
            "lora_rank lora_adapter_path multi_lora_n_adapters",
            "focus would sample from the model without the adapter; train all weights",
        ),
        Only("opd_teacher_urls", "the job asks the teacher; give each of its sources the key `teacher`"),
        Only("opd_log_prob_top_k", "the plug-in passes on only the teacher's logprob of the sampled token; remove it"),
        Only("eval_num_gpus", "focus evaluates on the engines of the training; remove it"),
        Only("prefill_num_servers", "focus calls the engines itself; do not separate prefill from decode"),
    ],
)

KNOWN_OF_EVALUATION = Known(
    followed="""
        name path input_key label_key tool_key metadata_key metadata_overrides n_samples_per_eval_prompt temperature
        top_p top_k max_response_len
    """,
    harmless="",
    limited=[
        Only("rm_type custom_rm_path", TO_REWARD),
        Only("custom_generate_function_path", "it would have no effect; move it to `env` of the job"),
        Only("stop stop_token_ids min_new_tokens", NOT_SAMPLED),
    ],
)

TABLE = Table("miles", KNOWN, KNOWN_OF_EVALUATION)


def follow(args: Namespace, file: JobFile, defaults: Mapping[str, object]) -> dict[str, object]:
    """Gives the job miles' settings for advantages. Returns the problems, for `refuse`. It works without miles.

    defaults: those of miles' own flags.
    """
    found = TABLE.follow(args, file, defaults) | _trainer_problems(args) | _interval_problems(args)
    found |= split_problems(args, has_parts=file.split, has_pictures=False)
    return found | file.follow_arrays(
        sampling(args),
        args.use_sampling_support_replay,
        args.use_rollout_routing_replay,
        "remove it from `arrays`",
        top=args.rollout_top_logprobs_num,
    )


def _interval_problems(args: Namespace) -> dict[str, object]:
    """train_async.py also updates the engines for each export, and `Versions` knows only one interval."""
    rest = (args.save_engine_weights_interval or 0) % args.update_weights_interval
    return {
        "an export would update the engines within an interval: "
        "make --save-engine-weights-interval a multiple of --update-weights-interval": rest
    }


def _trainer_problems(args: Namespace) -> dict[str, object]:
    """Returns the problems of the file of --megatron-config."""
    trainers = args.raw_megatron.trainers
    changed = ", ".join(name for name in _OF_THE_RUN.split() if any(name in one.overrides for one in trainers))
    has_several = len({one.model_id for one in trainers}) > 1
    return {
        "the plug-in generates rollouts for one policy: leave one trainer in --megatron-config": has_several,
        f"the plug-in does not follow {changed} in --megatron-config: set that on the command line": changed,
    }
