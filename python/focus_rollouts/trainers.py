"""One function for each trainer. It turns training sequences into what the classes of the trainer take.

Functions that pass a reward are for trainers that compute advantages themselves. Such a trainer knows nothing about
rollouts that share tokens, so these functions refuse the sequences of a tree. Most of these trainers also count the rollouts
of a group: give them `filled(group, size)`. `prime_rl` and `tinker` take the sequences that are `trainable`.

The functions for verl, SkyRL and slime pass on the images and top logprobs of a sequence. The others refuse a sequence with images,
and leave out top logprobs.

`trl` and `skyrl` also take a batch or its groups, and all take the `views()` of these. They make lists only of what the trainer gets.
"""

from __future__ import annotations

import itertools
import os
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from ._models import _pixels
from ._protocol._large import stored_info
from ._protocol._warnings import warn
from ._rows import _gae, _pictures, _replay, _teacher, _top
from ._rows._group import Sequences, listed, viewed
from ._rows._pictures import refuse_pictures
from .credit import _comparable_reward, _refuse_unless_named, _checked_reward, _lone_survivor
from .groups import filled, _rollouts, _usable
from .named import _replayed
from .row import Row, old_logprobs, weighted

if TYPE_CHECKING:
    import tinker as tinker_api


def verl(row: Row, version: int = 0) -> dict[str, Any]:
    """Returns the arguments of verl's `AgentLoopOutput`.

    version: The training step after which the weights were saved.
    """
    return _verl(_only(row), version)


def verl_session(group: Sequence[Row], session_id: int, version: int) -> list[dict[str, Any]]:
    """Returns what `verl` returns for each training sequence of one rollout of a group. It is empty if verl must leave the rollout out.

    session_id: The position of the rollout in the group, from 0.
    version: The training step after which the weights were saved.
    """
    found = _rollouts(viewed(group))
    if session_id >= len(found) or not _usable(found[session_id]):
        return []
    rows = found[session_id]
    if len({_top.of_response(row) is None for row in rows}) > 1:  # verl wants a field for all sequences or for none
        raise _greedy_fold(rows[0])
    return [_verl(row, version) for row in rows]


def trl(rows: Sequences) -> dict[str, list[Any]]:
    """Returns the columns that the `rollout_func` of TRL's `GRPOTrainer` returns, with one entry for each rollout.

    The training sequences must have the order of the prompts that TRL passes. Reward functions get the column `reward`. A failed
    rollout is masked and has the reward None, which TRL leaves out of the baseline.
    """
    rows = viewed(rows)
    for row in rows:
        refuse_pictures(row, "the `rollout_func` of TRL", "use the plug-in, `FocusTrainer`")
    rows = _with_fillers(rows)
    prompts, responses, masks, logprobs = _columns(rows)
    rewards = [None if row["kind"] == "filler" else _checked_reward(_only(row)) for row in rows]
    _check_positions(rows)
    return {"prompt_ids": prompts, "completion_ids": responses, "logprobs": logprobs, "env_mask": masks, "reward": rewards}


def skyrl(rows: Sequences, processor: Any = None) -> dict[str, Any]:
    """Returns SkyRL's `GeneratorOutput`. If a rollout has several training sequences or is left out, set `step_wise_trajectories`.

    processor: The model's `AutoProcessor`. Sequences with images need it.
    """
    from skyrl.train.generators.base import TrajectoryID

    rows = _with_fillers(viewed(rows))
    prompts, responses, masks, logprobs = _columns(rows)
    number = {rollout: i for i, rollout in enumerate(dict.fromkeys(row["rollout_id"] for row in rows))}
    return {
        "prompt_token_ids": prompts, "response_ids": responses, "loss_masks": masks, "rollout_logprobs": logprobs,
        "rewards": [_checked_reward(row) for row in rows], "stop_reasons": ["length" if _cut(row) else "stop" for row in rows],
        "trajectory_ids": [TrajectoryID(row["group_id"], number[row["rollout_id"]]) for row in rows],
        "is_last_step": [row["is_last_row"] == 1 for row in rows], "rollout_metrics": {},
    } | _skyrl_arrays(rows) | _pixels.for_skyrl(processor, [_pixels.shown(row) for row in rows])


def slime(row: Row, processor: Any = None) -> dict[str, Any]:
    """Returns what `Sample.from_dict` of slime takes. Use it together with `slime_advantages`.

    processor: The model's `AutoProcessor`. A sequence with images needs it.
    """
    _, response, mask, logprobs = _split(row)
    teacher = _teacher.for_slime(named, len(response)) if (named := _teacher.taught(row)) else {}
    return {
        "tokens": listed(row["token_ids"]), "response_length": len(response), "loss_mask": mask, "rollout_log_probs": logprobs,
        "reward": _comparable_reward(row), "status": "truncated" if _cut(row) else "completed",
        "group_index": _number(row["group_id"]), "rollout_id": _number(row["rollout_id"]), "index": _number(row["sample_id"]),
        "metadata": {"focus_advantage": _advantage(row)},
    } | _slime_arrays(row) | teacher | _pixels.for_slime(processor, _pixels.shown(row))


def slime_advantages(args: Any, samples: Sequence[Any]) -> tuple[list[float], list[float]]:
    """Returns the rewards and the advantages of focus, for slime's `--custom-reward-post-process-path`.

    Without it, slime takes the whole batch as one group if the number of sequences is not the planned one.
    With `--advantage-estimator ppo`, it gives each sequence's `return` in place of its advantage, for the critic.

    args, samples: What slime passes to that function.
    """
    if getattr(args, "advantage_estimator", None) == "ppo":
        # The converter's reward is the return already. The plug-in's is for the log, and lacks the penalties.
        returns = [sample.metadata.get("focus_return", sample.reward) for sample in samples]
        return [sample.reward for sample in samples], returns
    advantages = [sample.metadata.get("focus_advantage") for sample in samples]
    if None in advantages:
        raise ValueError(
            f"sample {advantages.index(None)} has no single advantage: make it with trainers.slime, keep its metadata, "
            "and use an advantage estimator that gives all tokens of a sequence the same advantage, such as grpo"
        )
    return [sample.reward for sample in samples], advantages


def slime_gae(args: Any, rollout_data: dict[str, Any]) -> None:
    """Applies the rules of `gae` with λ = `--lambd`, for slime's `--custom-advantage-function-path`.

    slime's own GAE also runs over the tokens of observations. Use this function together with `slime_advantages`.

    args, rollout_data: What slime passes to that function.
    """
    from slime.backends.megatron_utils.cp_utils import all_gather_with_cp, slice_log_prob_with_cp

    if not rollout_data.get("values") or args.gamma != 1 or args.kl_coef:
        raise ValueError("slime_gae needs --advantage-estimator ppo, --gamma 1 and --kl-coef 0: for a KL term, add --use-kl-loss")
    rollout_data["advantages"], rollout_data["returns"] = [], []
    columns = (rollout_data[name] for name in ("values", "loss_masks", "rewards", "total_lengths", "response_lengths"))
    for own, mask, target, *lengths in zip(*columns, strict=True):
        # With context parallelism, a rank has only its part of the values.
        values = all_gather_with_cp(own, *lengths).float()
        found = _gae.of_sequence(mask.cpu(), target, values, args.lambd, args.lambd)
        rollout_data["advantages"].append(slice_log_prob_with_cp(values.new_tensor(found.advantages), *lengths))
        rollout_data["returns"].append(slice_log_prob_with_cp(values.new_tensor(found.returns), *lengths))


def prime_rl(row: Row, env_name: str, seq_len: int | None = None) -> dict[str, Any]:
    """Returns the arguments of prime-rl's `TrainingSample`.

    env_name: The name of the environment in prime-rl.
    seq_len: The trainer's `seq_len`. A longer sequence is refused.
    """
    refuse_pictures(row, "prime-rl")
    if seq_len is not None and len(row["token_ids"]) > seq_len:
        raise ValueError(f"rollout {row['rollout_id']} has a training sequence of {len(row['token_ids'])} tokens, which prime-rl would cut at {seq_len}: raise its seq_len")
    return {
        "token_ids": listed(row["token_ids"]), "mask": [m == 1 for m in row["loss_mask"]], "logprobs": listed(old_logprobs(row)),
        "temperatures": [_temperature(row)] * len(row["token_ids"]), "env_name": env_name, "advantages": weighted(row),
    }


def nemo_rl(row: Row, idx: int) -> dict[str, Any]:
    """Returns NeMo-RL's `DatumSpec` with `total_reward`.

    idx: The position of the task in the dataset.
    """
    refuse_pictures(row, "NeMo-RL")
    from torch import tensor

    log = []
    for start, end in itertools.pairwise([*row["span_start"], len(row["token_ids"])]):
        log.append({"role": "user", "content": "", "token_ids": tensor(listed(row["token_ids"][start:end])), "token_loss_mask": tensor(listed(row["loss_mask"][start:end]))})
        if row["sampled_mask"][start]:
            log[-1] |= {"role": "assistant", "generation_logprobs": tensor(listed(row["logprobs"][start:end]))}
    return {
        "message_log": log, "length": row["prompt_len"], "extra_env_info": None, "loss_multiplier": float(any(row["loss_mask"])), "idx": idx,
        "task_name": row["task_id"], "total_reward": _checked_reward(_only(row)), "truncated": _cut(row),
    }


def areal(row: Row, versions: Mapping[str, int]) -> dict[str, Any]:
    """Returns the tensors of an AReaL workflow, with shape [1, T].

    versions: A number for each name in `span_version`.
    """
    refuse_pictures(row, "AReaL")
    from torch import tensor

    ends = [*row["span_start"][1:], len(row["token_ids"])]
    spans = zip(row["span_start"], ends, row["span_version"])
    version = [versions[v] if v else -1 for start, end, v in spans for _ in range(start, end)]
    return {
        "input_ids": tensor([listed(row["token_ids"])]), "attention_mask": tensor([[True] * len(version)]), "logprobs": tensor([listed(row["logprobs"])]),
        "loss_mask": tensor([listed(row["loss_mask"])]), "versions": tensor([version]), "rewards": tensor([_checked_reward(_only(row))]),
    }


def tinker(row: Row) -> tinker_api.Datum:
    """Returns Tinker's `Datum` for the loss functions `importance_sampling` and `ppo`."""
    return _tinker(row, 1)


def _tinker(row: Row, factor: int) -> tinker_api.Datum:
    refuse_pictures(row, "Tinker")
    from tinker import Datum, ModelInput

    # Each token predicts the next one. Tokens without loss have advantage 0.
    advantages = [factor * one for one in weighted(row)[1:]]
    targets = {"target_tokens": listed(row["token_ids"][1:]), "logprobs": listed(old_logprobs(row)[1:]), "advantages": advantages}
    return Datum(model_input=ModelInput.from_ints(listed(row["token_ids"][:-1])), loss_fn_inputs=targets)


def _verl(row: Row, version: int) -> dict[str, Any]:
    prompt, response, mask, logprobs = _split(row)
    experts, _ = _replayed(row)
    teacher = _teacher.for_verl(row["token_ids"], named, _teacher.top_k(named)) if (named := _teacher.taught(row)) else {}
    centering = _top.for_verl(top) if (top := _checked_top(row)) else {}
    return {
        "prompt_ids": prompt, "response_ids": response, "response_mask": mask, "response_logprobs": logprobs,
        "reward_score": _checked_reward(row), "num_turns": 1 if centering else len(stored_info(row)["turns"]), "metrics": {},
        "extra_fields": {"min_global_steps": version, "max_global_steps": version, "reward_extra_info": {}, "truncated": _cut(row)} | teacher | centering,
    } | ({} if experts is None else {"routed_experts": experts.copy()}) | _pictures.for_verl(row.get("pictures") or ())


def _slime_arrays(row: Row) -> dict[str, Any]:
    """Returns the arrays that the row has. With a sampling mask, slime centers over that mask and not over the top ids."""
    experts, kept = _checked_replay(row)
    fields = _replay.for_slime(experts, kept)
    if kept is None:
        return fields | (_top.for_slime(top) if (top := _checked_top(row)) else {})
    # If the top logprobs do not cover the mask, slime refuses score centering itself.
    return fields | ({"rollout_top_p_log_probs": _top.of_members(top, kept)} if (top := _top.of_masks(row)) else {})


def _skyrl_arrays(rows: Sequence[Row]) -> dict[str, Any]:
    """Returns the arrays that the run has. SkyRL wants them for all rows or for none."""
    experts, kept = zip(*map(_checked_replay, rows))
    fields = {}
    for found in (experts, kept):
        if 0 < sum(one is None for one in found) < len(rows):
            raise ValueError("only some training sequences have routed experts or a sampling mask: leave out groups without a sampled token, and folds without truncation")
    if experts[0] is not None:
        fields["rollout_expert_indices"] = [_replay.skyrl_experts(one) for one in experts]
    if kept[0] is not None:
        # If the top logprobs do not cover all masks, SkyRL refuses score centering itself.
        tops = [_top.of_masks(row) for row in rows]
        fields["rollout_sample_support"] = _replay.skyrl_supports(kept, rows[0]["top_k"] or 0, tops if all(tops) else [None] * len(rows))
    return fields


def _checked_replay(row: Row) -> tuple[Any, Any]:
    """Returns _replayed(row), for a trainer that needs a set for each sampled token of a row with a sampling mask."""
    experts, kept = _replayed(row)
    if kept is not None and len(set(row["span_tag"])) > 1:
        sizes = kept.offsets[1:] - kept.offsets[:-1]
        if any(trained and not size for trained, size in zip(row["loss_mask"][row["prompt_len"] :], sizes)):
            raise ValueError(f"rollout {row['rollout_id']}: only a part of a sequence with a fold in place has a sampling mask: remove context.sampling from the job")
    return experts, kept


def _checked_top(row: Row) -> _top.Top | None:
    """Returns the top logprobs of a row, for a trainer that would center a trained token with the fillers."""
    top = _top.of_response(row)
    if top and not top.covers(row["loss_mask"][row["prompt_len"] :]):
        raise _greedy_fold(row)
    return top


def _greedy_fold(row: Row) -> ValueError:
    return ValueError(f"rollout {row['rollout_id']}: a greedy fold has no top logprobs: remove context.sampling or sampling.top_logprobs from the job")


def _split(row: Row) -> tuple[list[int], list[int], list[int], list[float]]:
    """Returns the ids of the prompt, and the ids, the loss mask and the logprobs of what follows it."""
    n = row["prompt_len"]
    mask = listed(row["loss_mask"][n:])
    if _lone_survivor(row):  # verl and SkyRL would take its reward as its advantage
        mask = [0] * len(mask)
    return listed(row["token_ids"][:n]), listed(row["token_ids"][n:]), mask, listed(row["logprobs"][n:])


def _columns(rows: Sequence[Row]) -> list[list[Any]]:
    """Returns what _split returns as one list for each part, for a trainer that takes a batch."""
    if not rows:
        raise ValueError("there are no training sequences for the trainer: either the run has none yet, or none of them is trainable()")
    return [list(part) for part in zip(*map(_split, rows))]


def _groups(rows: Sequence[Row]) -> list[list[Row]]:
    return [list(group) for _, group in itertools.groupby(rows, key=lambda row: row["group_id"])]


def _with_fillers(rows: Sequence[Row]) -> list[Row]:
    """Returns the rows with a filler in the place of each rollout that must not be trained on."""
    return [row for group in _groups(rows) for row in (group if _usable(group) else filled(group, len(_rollouts(group))))]


def _check_positions(rows: Sequence[Row]) -> None:
    """Refuses groups of different sizes. With several processes, the first and the last may go on in another one."""
    sizes = [len(group) for group in _groups(rows)]
    planned = [row["method"]["size"] or 0 for row in rows[:1] if row["outcome_adaptive"] and "method" in row]  # a pilot may have ended them all
    full = max(sizes + planned)
    problem = f"the groups have {min(sizes)} to {full} training sequences, and TRL finds groups by position: pass filled(group, num_generations) for each"
    if any(size < full for size in sizes[1:-1]):
        raise ValueError(problem)
    if min(sizes) < full and int(os.environ.get("WORLD_SIZE") or 1) > 1:
        warn("groups-uneven", problem, stacklevel=3)
    elif min(sizes) < full:
        _refuse_unless_named(rows[0], "groups-uneven", problem, stacklevel=3)


def _cut(row: Row) -> bool:
    """Says whether a limit cut the rollout or one of its replies. Older runs mark a cut reply only in its turn.

    Only the last turn tells, because an earlier one can be a segment.
    """
    return bool(row["truncated"]) or any(turn["finish"] == "length" and "fold" not in turn for turn in stored_info(row)["turns"][-1:])


def _advantage(row: Row) -> float | None:
    """Returns the advantage of the trained tokens, or None if they differ."""
    first, *others = {a for a, m in zip(row["advantages"] or [], row["loss_mask"]) if m} or {0.0}
    return None if others else first


def _temperature(row: Row) -> float:
    """Returns the temperature that old_logprobs(row) belong to."""
    if row["anchor_logprobs"]:
        return 1.0  # a job with a proposal cannot have another one
    if row["temperature"] is None:
        raise ValueError(f"rollout {row['rollout_id']}: its turns have different temperatures, see info(row)['turns']")
    if row["temperature"] != 1 and stored_info(row)["logprob_mode"] == "raw":
        text = f"the run sampled at temperature {row['temperature']:g} and has raw logprobs, so it would be trained as if sampled at 1: record processed logprobs"
        _refuse_unless_named(row, "logprobs-raw", text, stacklevel=3)
        return 1.0
    return row["temperature"]


def _only(row: Row) -> Row:
    """Returns the row, for a trainer that takes one sequence for each rollout."""
    if row["row"] > 0 or not row["is_last_row"]:
        raise ValueError(
            f"rollout {row['rollout_id']} has several training sequences, and this trainer takes one for each rollout. "
            "If the chat template drops old reasoning, as Qwen3's does, set `policy.history: keep`. After a fold, with subagents, "
            "or with a program that rewrites its history, use verl_session, SkyRL, slime, prime-rl or Tinker"
        )
    return row


def _number(name: str) -> int:
    """Returns an id as a number that fits into an int64."""
    return int(name[:15], 16)
