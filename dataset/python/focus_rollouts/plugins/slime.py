"""The plug-in for slime. focus.yaml has the line `focus_job: job.yaml`.

    --rollout-function-path focus_rollouts.plugins.slime.generate_rollout
    --custom-reward-post-process-path focus_rollouts.trainers.slime_advantages
    --custom-config-path focus.yaml
"""

from __future__ import annotations

import dataclasses
import json
import os
import urllib.parse
import urllib.request
from collections.abc import Mapping
from typing import Any

from slime.rollout.base_types import RolloutFnEvalOutput, RolloutFnTrainOutput
from slime.utils.data import read_file

from ._jobfile import JobFile, Sampling, refuse
from ._player import Player
from ._samples import Sample, blank, mean_reward, scored

_HOOK = "focus_rollouts.trainers.slime_advantages"
_ONE_ADVANTAGE = "slime takes one advantage for each row: use `search: group` without a proposal, and the credit grpo, drgrpo or rloo; or train with TRL, verl or SkyRL"

# The hook is a plain function, and slime pickles its arguments, so the jobs are kept here.
_started: dict[int, _Rounds] = {}


def generate_rollout(args: Any, rollout_id: int, data_source: Any, evaluation: bool = False) -> Any:
    """Plays one round of training, or the data sets of an evaluation, on slime's engines."""
    if id(args) not in _started:
        _started[id(args)] = _Rounds(args)
    rounds = _started[id(args)]
    return rounds.evaluate(rollout_id) if evaluation else rounds.train(rollout_id, data_source.get_samples(args.rollout_batch_size))


class _Rounds:
    def __init__(self, args: Any) -> None:
        refuse("slime", {"name the job: write `focus_job: FILE` into the file of --custom-config-path": not getattr(args, "focus_job", None)})
        self.args, self.file = args, JobFile(args.focus_job, getattr(args, "focus_set", ()))
        refuse("slime", _problems(self.file, args))
        self.player = Player(self.file, getattr(args, "focus_out", None) or os.path.join(args.save or "runs", "focus"), getattr(args, "focus_program", None))
        self.trained = 0

    def train(self, number: int, given: list[list[Any]]) -> Any:
        args = self.args
        how = Sampling(args.n_samples_per_prompt, args.rollout_max_response_len, args.rollout_temperature, args.rollout_top_p, args.rollout_top_k)
        keys = self._policy(args.rollout_max_context_len) | self.file.training(how)
        played, metrics = self.player.play(self.player.job("train", keys, number), [_task(s.prompt, s.label, s.metadata) for s, *_ in given])
        groups, self.trained = [scored(group) for group in played], number + 1
        lost = [[blank(mean_reward(groups))]] * how.size  # slime plans its steps by the number of rollouts
        samples = [[_filled(place, s) for place, rows in zip(places, group + lost) for s in rows] for places, group in zip(given, groups)]
        return RolloutFnTrainOutput(samples=samples, metrics=metrics)

    def evaluate(self, number: int) -> Any:
        data = {}
        for one in self.args.eval_datasets:
            how = Sampling(one.n_samples_per_eval_prompt, one.max_response_len, one.temperature, one.top_p, one.top_k)
            keys = self._policy(self.args.eval_max_context_len) | self.file.evaluation(how)
            job = self.player.job(f"eval-{urllib.parse.quote_plus(one.name)}", keys, max(number, self.trained))
            played, _ = self.player.play(job, [_held_out(row, one) for row in read_file(one.path)])
            last = [rows[-1] for group in played for rows in scored(group)]
            if not last:
                raise RuntimeError(f"no rollout of {one.name} has a reward: `focus inspect {job.describe()['dir']}` says why")
            data[one.name] = {"rewards": [s.reward for s in last], "truncated": [s.truncated for s in last]}
        return RolloutFnEvalOutput(data=data)

    def _policy(self, window: int | None) -> dict[str, Any]:
        """Asks the router each time, because slime replaces engines that died."""
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{self.args.sglang_router_ip}:{self.args.sglang_router_port}/workers", timeout=60) as reply:
            engines = json.load(reply)["workers"]
        refuse("slime", {"focus calls the engines itself: do not separate prefill from decode": any(e.get("worker_type") == "decode" for e in engines)})
        keys = self.file.served([engine["url"] for engine in engines], self.args.hf_checkpoint, self.args.apply_chat_template_kwargs)
        keys["policy"].setdefault("window", window or 0)
        return keys


def _task(prompt: object, label: object, metadata: Mapping[str, Any]) -> dict[str, Any]:
    return {**metadata, "prompt": prompt, "metadata": metadata} | ({} if label is None else {"label": label})


def _held_out(row: Mapping[str, Any], dataset: Any) -> dict[str, Any]:
    tools = {"tools": row[dataset.tool_key]} if dataset.tool_key in row else {}
    return _task(row[dataset.input_key], row.get(dataset.label_key), dataset.inject_metadata(row.get(dataset.metadata_key)) | tools)


def _filled(place: Any, sample: Sample) -> Any:
    """Returns a copy of slime's sample with one row of its rollout."""
    advantage, *others = {a for a, m in zip(sample.advantages, sample.mask) if m} or {0.0}
    refuse("slime", {_ONE_ADVANTAGE: others})
    return dataclasses.replace(
        place, tokens=sample.prompt + sample.response, response_length=len(sample.response), loss_mask=sample.mask, rollout_log_probs=sample.logprobs,
        reward=sample.reward, status=place.Status.TRUNCATED if sample.truncated else place.Status.COMPLETED,
        rollout_id=place.index, metadata=place.metadata | {"focus_advantage": advantage},
    )


def _problems(file: JobFile, args: Any) -> dict[str, object]:
    unused = ("rm_type", "custom_rm_path", "reward_key", "custom_generate_function_path", "dynamic_sampling_filter_path", "partial_rollout",
              "rollout_stop", "rollout_stop_token_ids", "use_rollout_routing_replay", "multimodal_keys")
    return {f"the job plays and scores without --{name.replace('_', '-')}: remove it": getattr(args, name, None) for name in unused} | {
        _ONE_ADVANTAGE: file.tree or file.section("search").get("proposal") or file.section("credit").get("kind", "grpo") not in ("grpo", "drgrpo", "rloo"),
        "slime has no place for more rollouts than --n-samples-per-prompt: lower search.until_spread to that, or remove it":
            (file.section("search").get("until_spread") or 0) > args.n_samples_per_prompt,
        f"slime would compare rollouts of different tasks: add --custom-reward-post-process-path {_HOOK}": args.custom_reward_post_process_path != _HOOK,
        "the job computes the advantages: set --advantage-estimator to grpo, gspo or cispo": args.advantage_estimator not in ("grpo", "gspo", "cispo"),
        "focus applies the chat template itself: remove --apply-chat-template": args.apply_chat_template,
        "slime needs the ids that top-p kept, which focus does not record: set --rollout-top-p 1": args.rollout_top_p != 1,
        "--log-passrate needs exactly one row for each rollout, which folds and failures break: remove it": args.log_passrate,
    }
