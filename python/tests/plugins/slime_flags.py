"""Stand-ins for the arguments and the samples of slime and miles, for the tests that run without those trainers.

They have only names that the real ones have. checkouts_slime_plugin.py and checkouts_miles.py compare them.
"""

import dataclasses
import enum
from argparse import Namespace
from types import SimpleNamespace

# The trainers' parsers give the values below for this command line.
LINE = "--rollout-batch-size=2 --n-samples-per-prompt=4 --num-steps-per-rollout=1 --num-rollout=1"
_UNSET = """
    custom_reward_post_process_path dynamic_sampling_filter_path hf_checkpoint multimodal_keys opd_type
    rollout_max_response_len save sglang_router_ip sglang_router_port
"""
_OFF = """
    debug_rollout_only partial_rollout rollout_skip_special_tokens use_dynamic_batch_size use_opsm use_rollout_logprobs
    use_rollout_routing_replay use_tis
"""
_SHARED = {
    **dict.fromkeys(_UNSET.split()),
    **dict.fromkeys(_OFF.split(), False),
    "advantage_estimator": "grpo",
    "apply_chat_template_kwargs": {},
    "eval_datasets": [],
    "gamma": 1.0,
    "global_batch_size": 8,
    "grpo_std_normalization": True,
    "kl_coef": 0.0,
    "lambd": 1.0,
    "micro_batch_size": 1,
    "n_samples_per_prompt": 4,
    "num_rollout": 1,
    "over_sampling_batch_size": 2,
    "rollout_batch_size": 2,
    "rollout_temperature": 1.0,
    "rollout_top_k": -1,
    "rollout_top_p": 1.0,
}
SLIME = _SHARED | {
    "actor_num_gpus_per_node": 8,
    "actor_num_nodes": 1,
    "custom_advantage_function_path": None,
    "eval_max_context_len": None,
    "flush_cache_interval": 1,
    "megatron_config_path": None,
    "offload_rollout": False,
    "pg_loss_type": None,
    "rollout_data_transport": "object-store",
    "rollout_external_engine_addrs": None,
    "rollout_max_context_len": None,
    "score_centering_top_k": 128,
    "sglang_server_concurrency": 512,
    "skip_eval_before_train": False,
    "use_score_centering": False,
}
MILES = _SHARED | {
    "allow_partial_train_step": False,
    "async_max_concurrent_samples": None,
    "async_unused_samples_handler": "drop",
    "chat_template_path": None,
    "debug_disable_optimizer": False,
    "debug_skip_weight_update": False,
    "fully_async": False,
    "indep_dp": False,
    "keep_old_actor": False,
    "length_penalty_coeff": 0.0,
    "lora_rank": 0,
    "loss_type": "policy_loss",
    "max_seq_len": None,
    "max_weight_staleness": None,
    "num_critic_only_steps": 0,
    "opd_log_prob_top_k": 0,
    "pause_generation_mode": "retract",
    "rollout_data_yaml_config": None,
    "rollout_top_logprobs_num": 0,
    "save_engine_weights_interval": None,
    "start_rollout_id": None,
    "train_backend": "megatron",
    "update_weights_interval": 1,
    "use_output_store": False,
    "use_rollout_indexer_replay": False,
    "use_sampling_support_replay": False,
    "world_size": 8,
}
# These differ between two launches, or are objects of miles.
MILES_OBJECTS = {
    "run_uuid": "0" * 16,
    "raw_megatron": SimpleNamespace(trainers=[SimpleNamespace(model_id=None, overrides={})], base_args={}),
}
_KEYS = ["focus_job", "focus_set", "focus_workers"]


def flags_of(defaults):
    """Returns the defaults that are those of the trainer's own flags."""
    derived = {"eval_datasets", "use_sampling_support_replay", "world_size"}
    return {name: one for name, one in defaults.items() if name not in derived and not name.startswith("sglang_")}


def slime_args(**flags):
    return _args(SLIME, flags)


def miles_args(**flags):
    return _args(MILES | MILES_OBJECTS, flags)


def _args(defaults, flags):
    if lacking := flags.keys() - defaults.keys() - set(_KEYS):
        raise AttributeError(f"the stand-in lacks {sorted(lacking)}")
    return Namespace(**defaults | flags)


@dataclasses.dataclass
class Place:
    """The fields that the plug-in uses of the class `Sample` of both trainers."""

    Status = enum.Enum("Status", "COMPLETED TRUNCATED")
    index: int
    prompt: object
    metadata: dict
    label: object = None
    tokens: object = None
    response_length: object = None
    loss_mask: object = None
    rollout_log_probs: object = None
    reward: object = None
    status: object = None
    rollout_id: object = None
