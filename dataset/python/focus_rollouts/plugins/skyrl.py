"""The plug-in for SkyRL: `python -m focus_rollouts.plugins.skyrl job.yaml KEY=VALUE…`, with SkyRL's own keys."""

from __future__ import annotations

import asyncio
import os
import sys
from typing import Any

import ray
import torch
from skyrl.backends.skyrl_train.inference_servers.utils import resolve_policy_model_name
from skyrl.train.config import SkyRLTrainConfig
from skyrl.train.entrypoints.main_base import BasePPOExp
from skyrl.train.generators.base import GeneratorInterface, TrajectoryID
from skyrl.train.trainer import RayPPOTrainer
from skyrl.train.utils.utils import initialize_ray, validate_cfg

from ..job import Path, Settings
from ._jobfile import JobFile, Sampling, refuse
from ._player import Player
from ._samples import blank, mean_reward, scored


class FocusExp(BasePPOExp):  # type: ignore[misc, unused-ignore]
    """SkyRL's experiment with the rollouts and advantages of a job. job, set, program: as for `Job`."""

    def __init__(self, cfg: Any, job: Path, set: Settings = (), program: Path | None = None) -> None:
        file = JobFile(job, set)
        refuse("SkyRL", _problems(file, cfg))
        self._player = Player(file, os.path.join(cfg.trainer.export_path, "focus"), program)
        super().__init__(cfg)

    def get_generator(self, cfg: Any, tokenizer: Any, inference_engine_client: Any) -> Any:
        return _Generator(self._player, cfg, inference_engine_client)

    def get_trainer(self, **parts: Any) -> Any:
        return _Trainer(**parts)


class _Generator(GeneratorInterface):  # type: ignore[misc, unused-ignore]
    def __init__(self, player: Player, cfg: Any, client: Any) -> None:
        self._player, self._cfg, self._client = player, cfg, client

    async def generate(self, input_batch: dict[str, Any]) -> dict[str, Any]:
        return await asyncio.to_thread(self._generate, input_batch)

    def _generate(self, batch: dict[str, Any]) -> dict[str, Any]:
        phase, step = batch["batch_metadata"].training_phase, batch["batch_metadata"].global_step or 0
        given = zip(batch["trajectory_ids"], batch["prompts"], batch["env_classes"], batch["env_extras"], strict=True)
        tasks = {name.instance_id: {**extras, "prompt": prompt, "env_class": env} for name, prompt, env, extras in given}
        job = self._player.job(phase, self._keys(phase), step - 1 if phase == "train" else step)
        played, metrics = self._player.play(job, list(tasks.values()))
        groups = [scored(group) for group in played]
        lost = [[blank(mean_reward(groups))]] if phase == "train" else []  # training needs a row of each prompt
        rollouts = [(TrajectoryID(uid, i), rows) for uid, group in zip(tasks, groups) for i, rows in enumerate(group or lost)]
        samples = [s for _, rows in rollouts for s in rows]
        return {
            "prompt_token_ids": [s.prompt for s in samples], "response_ids": [s.response for s in samples],
            "loss_masks": [s.mask for s in samples], "rollout_logprobs": [s.logprobs for s in samples],
            "rewards": [s.reward for s in samples], "stop_reasons": ["length" if s.truncated else "stop" for s in samples],
            "trajectory_ids": [name for name, rows in rollouts for _ in rows], "is_last_step": [s is rows[-1] for _, rows in rollouts for s in rows],
            "focus_advantages": [s.advantages for s in samples], "rollout_metrics": metrics,
        }

    def _keys(self, phase: str) -> dict[str, Any]:
        file, own = self._player.file, self._cfg.generator
        size, given = (own.n_samples_per_prompt, own.sampling_params) if phase == "train" else (own.eval_n_samples_per_prompt, own.eval_sampling_params)
        how = Sampling(size, given.max_generate_length, given.temperature, given.top_p, given.top_k, given.min_p)
        keys = file.served(self._client.server_urls, self._cfg.trainer.policy.model.path, own.chat_template_kwargs)
        return keys | {"policy.model": resolve_policy_model_name(self._cfg)} | (file.training(how) if phase == "train" else file.evaluation(how))


class _Trainer(RayPPOTrainer):  # type: ignore[misc, unused-ignore]
    def convert_to_training_input(self, generator_output: dict[str, Any], uids: list[str]) -> Any:
        self._focus_advantages = generator_output["focus_advantages"]
        return super().convert_to_training_input(generator_output, uids)

    def compute_advantages_and_returns(self, data: Any) -> Any:
        data = super().compute_advantages_and_returns(data)  # for its metrics of rewards
        advantages = torch.zeros_like(data["advantages"])
        for row, mask, own in zip(advantages, data["response_mask"], self._focus_advantages):  # SkyRL's padding comes last
            row[mask.bool()] = row.new_tensor(own)
        data["advantages"] = data["returns"] = advantages
        trained = advantages[data["loss_mask"].bool()]
        self.all_metrics.update({"loss/avg_raw_advantages": trained.mean().item(), "loss/avg_raw_advantages_abs": trained.abs().mean().item()})
        return data


def _problems(file: JobFile, cfg: Any) -> dict[str, object]:
    own, algorithm = cfg.generator, cfg.trainer.algorithm
    return {
        "the number of rows varies: set generator.step_wise_trajectories=true, without merge_stepwise_output": not own.step_wise_trajectories or own.merge_stepwise_output,
        "the job computes the advantages: remove trainer.algorithm.advantage_estimator and grpo_norm_by_std, and set `credit` there":
            algorithm.advantage_estimator != "grpo" or not algorithm.grpo_norm_by_std,
        "trainer.algorithm.use_kl_in_reward would have no effect: use use_kl_loss": algorithm.use_kl_in_reward,
        "trainer.algorithm.dynamic_sampling would lose the advantages: set `credit.drop_zero_spread` in the job": algorithm.dynamic_sampling.type,
        "generator.apply_overlong_filtering and zero_reward_on_non_stop would have no effect: set `credit.overlong` in the job":
            own.apply_overlong_filtering or own.zero_reward_on_non_stop,
        "focus reads the chat template from the model's folder: save generator.chat_template there": own.chat_template.name_or_path,
        "focus does not sample with stop, repetition_penalty or additional_kwargs: remove them from generator.sampling_params and eval_sampling_params":
            any(p.stop or p.repetition_penalty != 1 or p.additional_kwargs for p in (own.sampling_params, own.eval_sampling_params)),
        "a row of a tree or fold is only a part of a rollout: set trainer.algorithm.loss_reduction=token_mean, without gspo or advantage_batch_normalize":
            file.split and (algorithm.loss_reduction == "sequence_mean" or algorithm.policy_loss_type == "gspo" or algorithm.advantage_batch_normalize),
    }


def _run(cfg: Any, job: str) -> None:
    FocusExp(cfg, job).run()


def main() -> None:
    if len(sys.argv) < 2 or not os.path.isfile(sys.argv[1]):
        raise SystemExit("the first argument must be a job file: python -m focus_rollouts.plugins.skyrl JOB.yaml [KEY=VALUE...]")
    file, cfg = JobFile(sys.argv[1]), SkyRLTrainConfig.from_cli_overrides(["generator.step_wise_trajectories=true", *sys.argv[2:]])
    refuse("SkyRL", _problems(file, cfg))
    validate_cfg(cfg)
    initialize_ray(cfg)
    ray.get(ray.remote(num_cpus=1)(_run).remote(cfg, file.path))


if __name__ == "__main__":
    main()
