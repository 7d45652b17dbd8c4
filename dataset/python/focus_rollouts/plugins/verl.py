"""The plug-in for verl's synchronous trainer:

    +actor_rollout_ref.rollout.agent.agent_loop_manager_class=focus_rollouts.plugins.verl.FocusManager
    algorithm.adv_estimator=focus
    +focus.job=job.yaml
"""

from __future__ import annotations

import itertools
import os
from collections.abc import Sequence
from typing import Any

import ray
import torch
import transfer_queue as tq
from omegaconf import OmegaConf
from verl.experimental.agent_loop import AgentLoopOutput
from verl.trainer.ppo.core_algos import register_adv_est
from verl.trainer.ppo.v1 import AgentLoopManagerTQ
from verl.utils.tensordict_utils import list_of_dict_to_tensordict

from ._jobfile import JobFile, Sampling, refuse
from ._player import Player
from ._samples import Sample, scored

_ADDED_BY_VERL = ("uid", "global_steps", "raw_prompt", "dummy_tensor", "index", "tools_kwargs", "interaction_kwargs")

# verl passes an estimator only rewards, masks and the column uid. Both run in the trainer's process, so the manager
# writes the key of each row into that column, and keeps the advantages of the step here. Rewards stay what they are.
_advantages: dict[str, Any] = {}


def _estimate(response_mask: Any, index: Sequence[str], **_: object) -> tuple[Any, Any]:
    out = torch.zeros_like(response_mask, dtype=torch.float32)
    for row, mask, key in zip(out, response_mask, index, strict=True):
        if key in _advantages:
            row[: len(_advantages[key])] = _advantages[key]
        elif mask.any():  # verl's padding has no trained token
            raise ValueError(f"algorithm.adv_estimator is focus, but FocusManager has not played {key} in this step")
    out *= response_mask
    return out, out


register_adv_est("focus")(_estimate)


class FocusManager(AgentLoopManagerTQ):  # type: ignore[misc, unused-ignore]
    """Plays verl's prompts on verl's servers. Its workers turn the rows into tensors and put them into the queue."""

    def __init__(self, config: Any, *args: Any, **more: Any) -> None:
        own = _plain(config, "focus")
        refuse("verl", {"name the job file with +focus.job=FILE": "job" not in own} | {
            f"focus.{key} does not exist: the keys are job, set, out and program": True for key in own.keys() - {"job", "set", "out", "program"}
        })
        file = JobFile(own["job"], own.get("set", ()))
        refuse("verl", _problems(file, config))
        super().__init__(config, *args, **more)
        self._player = Player(file, own.get("out") or os.path.join(config.trainer.default_local_dir, "focus"), own.get("program"))
        self._step = -1

    def generate_sequences(self, prompts: Any) -> None:
        """Returns when all rows are in the queue. verl calls it again within a step to replace groups."""
        columns = [{name: row[name] for name in prompts.sorted_keys} for row in prompts.unbind(0)]
        partition = "val" if {prompt.pop("validate", False) for prompt in columns} == {True} else "train"
        refuse("verl", {"the job gives all prompts the same search: remove the column __rollout_n__": "__rollout_n__" in prompts})
        step = int(columns[0]["global_steps"])
        version = step if partition == "val" else step - 1  # validation comes after the update of its step
        if step != self._step:
            self._step = step
            _advantages.clear()
        job = self._player.job(partition, self._keys(partition), version)
        groups, _ = self._player.play(job, [{k: v for k, v in c.items() if k not in _ADDED_BY_VERL} | {"prompt": c["raw_prompt"]} for c in columns])
        self._put(partition, version, list(zip(columns, map(scored, groups), strict=True)))

    def _keys(self, partition: str) -> dict[str, Any]:
        file, rollout, model = self._player.file, self.rollout_config, self.model_config
        servers = ray.get(self.llm_client._load_balancer.get_all_servers.remote())
        keys = file.served(servers, model.tokenizer_path or model.path, _plain(self.config, "data.apply_chat_template_kwargs"))
        longest = rollout.prompt_length + rollout.response_length  # verl's batches are sized for it
        keys["policy"].setdefault("window", min(longest, rollout.max_model_len or longest))
        given = rollout.val_kwargs if partition == "val" else rollout
        how = Sampling(given.n, rollout.response_length, given.temperature, given.top_p, given.top_k)
        return keys | (file.evaluation(how) if partition == "val" else file.training(how))

    def _put(self, partition: str, version: int, groups: list[tuple[dict[str, Any], list[list[Sample]]]]) -> None:
        workers, calls, added = itertools.cycle(self.agent_loop_workers), [], {}
        for prompt, group in groups:
            for session, rows in enumerate(group):
                outputs = [_output(sample, version) for sample in rows]
                calls.append(next(workers)._agent_loop_postprocess.remote(outputs, partition == "val", session_id=session, **prompt))
                added.update({f"{prompt['uid']}_{session}_{i}": torch.tensor(sample.advantages) for i, sample in enumerate(rows)})
        ray.get(calls)
        if added and partition == "train":
            _advantages.update(added)
            tq.kv_batch_put(keys=list(added), partition_id=partition, fields=list_of_dict_to_tensordict([{"uid": key} for key in added]))
        ends = {prompt["uid"]: {"status": "finished" if group else "failure"} for prompt, group in groups}
        tq.kv_batch_put(keys=list(ends), partition_id=partition, tags=list(ends.values()))


def _output(sample: Sample, version: int) -> Any:
    return AgentLoopOutput(
        prompt_ids=sample.prompt, response_ids=sample.response, response_mask=sample.mask, response_logprobs=sample.logprobs,
        reward_score=sample.reward, num_turns=sample.turns, metrics={},
        extra_fields={"min_global_steps": version, "max_global_steps": version, "reward_extra_info": _extra(sample), "truncated": sample.truncated},
    )


def _extra(sample: Sample) -> dict[str, float]:
    """Leaves out the name under which verl's validation lists the whole reward."""
    return {name: value for name, value in sample.rewards.items() if name != "reward"}


def _plain(config: Any, key: str) -> Any:
    section = OmegaConf.select(config, key)
    return OmegaConf.to_container(section, resolve=True) if section else {}


def _problems(file: JobFile, config: Any) -> dict[str, object]:
    model, actor = config.actor_rollout_ref.model, config.actor_rollout_ref.actor
    lora = model.get("lora") or {}
    return {
        "the plug-in is on-policy: set trainer.use_v1=True and trainer.v1.trainer_mode=sync": not config.trainer.use_v1 or config.trainer.v1.trainer_mode != "sync",
        "the job computes the advantages: set algorithm.adv_estimator=focus": config.algorithm.adv_estimator != "focus",
        "algorithm.use_kl_in_reward would have no effect: use actor_rollout_ref.actor.use_kl_loss": config.algorithm.use_kl_in_reward,
        "a critic would have no effect: remove critic.enable": config.critic.enable,
        "reward.reward_model and reward.custom_reward_function would have no effect: move them to `reward` of the job":
            config.reward.reward_model.enable or config.reward.custom_reward_function.path,
        "verl's servers apply an adapter only to its own requests: set actor_rollout_ref.model.lora.merge=True": (model.lora_rank or lora.get("rank")) and not lora.get("merge"),
        "focus reads the chat template from the tokenizer's folder: save actor_rollout_ref.model.custom_chat_template there": model.custom_chat_template,
        "a row of a tree or fold is only a part of a rollout: set actor_rollout_ref.actor.loss_agg_mode=token-mean, and another loss_mode than gspo, sapo or geo_mean":
            file.split and (actor.loss_agg_mode == "seq-mean-token-mean" or actor.policy_loss.loss_mode in ("gspo", "sapo", "geo_mean")),
    }
