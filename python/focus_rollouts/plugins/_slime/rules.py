"""The rules for the flags that slime and its forks have in common."""

from __future__ import annotations

import math
from argparse import Namespace
from collections.abc import Iterator
from typing import Any

from .._jobfile import JobFile, Sampling
from .._replaced import Spelling
from .._settings import PART_OF_A_ROLLOUT, Only
from . import critic

HOOK = "focus_rollouts.trainers.slime_advantages"
TO_REWARD = "it would have no effect; move it to `reward` of the job"
NOT_SAMPLED = "focus does not sample with it; remove it"

SPELLING = Spelling(
    size="--n-samples-per-prompt",
    temperature="--rollout-temperature",
    top_p="--rollout-top-p",
    top_k="--rollout-top-k",
    min_p=None,
    length="--rollout-max-response-len",
    template="--apply-chat-template-kwargs",
)

# The fields of `args` that the plug-in reads under both trainers.
READ = """
    advantage_estimator apply_chat_template_kwargs custom_reward_post_process_path debug_rollout_only
    dynamic_sampling_filter_path eval_datasets global_batch_size grpo_std_normalization
    hf_checkpoint kl_coef lambd micro_batch_size multimodal_keys n_samples_per_prompt num_rollout opd_type
    over_sampling_batch_size rollout_batch_size rollout_max_response_len
    rollout_skip_special_tokens rollout_temperature rollout_top_k rollout_top_p save sglang_router_ip
    sglang_router_port use_dynamic_batch_size use_opsm use_rollout_logprobs use_rollout_routing_replay use_tis
"""
# The fields of the trainer's `Sample` and `EvalDatasetConfig` that the plug-in reads or fills under both trainers.
OF_A_SAMPLE = """
    index prompt label metadata tokens response_length loss_mask reward status Status.COMPLETED Status.TRUNCATED
    rollout_id rollout_log_probs rollout_routed_experts rollout_topk_token_ids rollout_topk_log_probs
    teacher_log_probs multimodal_train_inputs
"""
OF_AN_EVALUATION = """
    name path input_key label_key tool_key metadata_key inject_metadata n_samples_per_eval_prompt max_response_len
    temperature top_p top_k
"""

LIMITS = [
    Only("rm_type custom_rm_path reward_key eval_reward_key group_rm rm_url log_reward_category", TO_REWARD),
    Only(
        "custom_generate_function_path rollout_sample_hook_path rollout_buffer_url",
        "it would have no effect; move it to `env` of the job",
    ),
    Only(
        "rollout_sample_filter_path rollout_all_samples_process_path",
        "it would have no effect; remove it, and see `credit` of the job",
    ),
    Only("partial_rollout rollout_stop rollout_stop_token_ids eval_min_new_tokens", NOT_SAMPLED),
    Only("apply_chat_template", "focus applies the chat template itself; remove it"),
    Only("gamma", "neither the job nor a critic can discount across folds; set it to 1", [1]),
    Only(
        "rewards_normalization",
        "the job compares the rollouts of a task; remove --disable-rewards-normalization",
        [True],
    ),
    Only(
        "log_passrate",
        "it needs exactly one training sequence for each rollout, which folds and failures break; remove it",
    ),
]


def spelled(name: str) -> str:
    """Returns the flag that sets a field of `args`."""
    return f"--{name.replace('_', '-')}"


def one_advantage(trainer: str) -> str:
    return (
        f"{trainer} takes one advantage for each training sequence: use `search: group` without a proposal, "
        "and the advantage estimator grpo, drgrpo or rloo; or train with TRL, verl or SkyRL"
    )


def for_rewards(args: Namespace) -> dict[str, Any]:
    """Returns the facts about the training that rewards get.

    Flags with text values are left out, except for hf_checkpoint, because the facts also go to workers and a text
    can hold an API key.
    """
    numbers = {
        name: value
        for name, value in vars(args).items()
        if value is None or isinstance(value, (int, float)) and math.isfinite(value)
    }
    # The name decides which text a reward gets as its response. A fork of slime gives it the same one.
    return {"name": "slime", "max_steps": args.num_rollout, "args": numbers | {"hf_checkpoint": args.hf_checkpoint}}


def sampling(args: Namespace) -> Sampling:
    """Returns the group size and the sampling parameters of the training."""
    return Sampling(
        args.n_samples_per_prompt,
        args.rollout_max_response_len,
        args.rollout_temperature,
        args.rollout_top_p,
        args.rollout_top_k,
    )


def shared_problems(trainer: str, args: Namespace, file: JobFile) -> dict[str, object]:
    """Gives the job the trainer's setting for Dr. GRPO or a critic. Returns the problems, for `refuse`."""
    found = critic.follow(args, file)
    # The trainer itself switches grpo_std_normalization off for groups of one rollout.
    if args.grpo_std_normalization is False and args.n_samples_per_prompt > 1 and not critic.has_critic(args):
        found |= file.follow_unscaled("--disable-grpo-std-normalization")
    search = file.section("search")
    lacks_teacher = args.opd_type == "sglang" and not all(file.teachers)
    has_two_teachers = args.opd_type == "megatron" and any(file.teachers)
    lacks_places = (search.get("until_spread") or 0) > args.n_samples_per_prompt
    lacks_hook = args.custom_reward_post_process_path != HOOK
    return found | {
        "with --opd-type sglang, the job asks the teacher: give it, or each of its sources, the key `teacher`": lacks_teacher,
        f"{trainer}'s own teacher would replace that of the job: set --opd-type sglang, or remove `teacher`": has_two_teachers,
        one_advantage(trainer): file.tree or search.get("proposal") or not file.credits_per_rollout,
        f"{trainer} has no place for more rollouts than --n-samples-per-prompt: lower search.until_spread to that, or remove it": lacks_places,
        f"{trainer} would compare rollouts of different tasks: add --custom-reward-post-process-path {HOOK}": lacks_hook,
    }


def staleness_warnings(
    trainer: str, args: Namespace, file: JobFile, *, is_corrected: bool
) -> Iterator[tuple[str, str]]:
    """Yields a code and a text if the loss does not correct for older weights token by token.

    is_corrected: says that the loss knows which probabilities the tokens were sampled with.
    """
    if not is_corrected:
        yield (
            "staleness-uncorrected",
            f"{trainer} trains the tokens of older weights as if the present ones had sampled them: add --use-tis",
        )
    if not file.split:
        return
    if args.use_opsm:
        yield (
            "loss-unweighted",
            f"{PART_OF_A_ROLLOUT}, so the mask of --use-opsm judges only that part: remove that flag",
        )
    # The trainer's example for --custom-tis-function-path reads these keys from the file of --custom-config-path.
    levels = {"tis_level": args.use_tis, "rs_level": args.use_tis and getattr(args, "use_rs", False)}
    for key, is_used in levels.items():
        if is_used and getattr(args, key, None) in ("sequence", "geometric"):
            yield (
                "loss-unweighted",
                f"{PART_OF_A_ROLLOUT}, so its ratio or mask judges only that part: set `{key}: token`",
            )
