"""The plug-in for SkyRL: `python -m focus_rollouts.plugins.skyrl job.yaml KEY=VALUE…`, with SkyRL's own keys."""

from __future__ import annotations

import asyncio
import dataclasses
import functools
import itertools
import os
import sys
from typing import TYPE_CHECKING, Any, override

from . import _releases

with _releases.checked(_releases.SKYRL):
    import ray
    import torch
    from omegaconf import OmegaConf
    from skyrl.backends.skyrl_train.inference_servers.utils import (
        resolve_policy_model_name,
    )
    from skyrl.train.config import SkyRLTrainConfig
    from skyrl.train.entrypoints.main_base import BasePPOExp
    from skyrl.train.generators.base import GeneratorInterface, TrajectoryID
    from skyrl.train.trainer import RayPPOTrainer
    from skyrl.train.utils.utils import initialize_ray, validate_cfg
    from transformers import AutoProcessor

    from ._skyrl.asynchronous import GROUP, AwaitedStream, FullyAsynchronous

from .._models import _pixels
from .._rows import _top
from .._rows._replay import skyrl_experts, skyrl_supports
from ..credit import CreditWarning
from ..job import Path, Settings
from ..row import Row
from ._jobfile import JobFile, refuse, template_keys
from ._metrics import Refills, handing_over
from ._player import Player
from ._pooled import Pooled, weights_of
from ._replaced import warn_of_replaced
from ._samples import (
    Sample,
    blank,
    completed,
    has_agent_scores,
    mean_reward,
    scored,
    with_a_picture,
)
from ._settings import warn_of_unknown
from ._skyrl import updates as _updates
from ._skyrl.settings import (
    SPELLING,
    centers_scores,
    follow,
    reads_logprobs,
    sampling,
    split_batch_problems,
    staleness_warnings,
    wants_masks,
)
from ._skyrl.uses import OF_MODULES, of_settings, of_trainer
from ._stream import Stream
from ._updates import count_rollouts
from ._workers import Workers

if TYPE_CHECKING:
    from skyrl.backends.skyrl_train.inference_servers.remote_inference_client import RemoteInferenceClient
    from skyrl.backends.skyrl_train.training_batch import TrainingInputBatch
    from skyrl.train.generators.base import GeneratorInput
    from transformers import ProcessorMixin

_WORKERS = "focus.workers."  # Arguments of the command line with this prefix are for focus, and not for SkyRL.


class FocusExp(BasePPOExp):  # type: ignore[misc, unused-ignore]
    """SkyRL's experiment, with the rollouts and advantages of a job.

    cfg: SkyRL's `SkyRLTrainConfig`.
    job: The job file.
    set, program: As for `Job`.
    workers: Lets `focus work` generate on other machines, such as `{"listen": "0.0.0.0:4222"}`.
    """

    def __init__(
        self, cfg: Any, job: Path, set: Settings = (), program: Path | None = None, workers: Workers | None = None
    ) -> None:
        _require(cfg)
        file = JobFile(job, set, program)
        refuse("SkyRL", follow(cfg, file))
        self._player = Player(file, os.path.join(cfg.trainer.export_path, "focus"), program, workers)
        self._player.reads_logprobs = reads_logprobs(cfg)
        own = cfg.generator
        given = file.training(sampling(own.n_samples_per_prompt, own.sampling_params))
        warn_of_replaced(self._player.warn, file, given | template_keys(own.chat_template_kwargs), SPELLING)
        warn_of_unknown(self._player.warn, file, _releases.SKYRL)
        if file.split:
            _updates.warn_of_penalties(cfg, self._player)
        if file.tree:
            _updates.warn_of_divisor(cfg, self._player)
        for code, text in staleness_warnings(cfg, file):
            self._player.warn(code, text, CreditWarning)
        # focus asks vLLM for the sampling masks. SkyRL's own generator gets them from a separate route.
        if wants_masks(cfg):
            engine = cfg.generator.inference_engine
            engine.engine_init_kwargs = {**engine.engine_init_kwargs, "return_sampling_mask": True}
        super().__init__(cfg)

    @override
    def run(self) -> None:
        """Trains as SkyRL does. The jobs end with it, so that their runs are complete."""
        try:
            super().run()
        finally:
            self._player.close()

    @override
    def get_generator(self, cfg: Any, tokenizer: Any, inference_engine_client: Any) -> Any:
        """Returns the generator that asks the job. SkyRL calls it with its `cfg`, `tokenizer` and `inference_engine_client`."""
        kind = _AsynchronousGenerator if cfg.trainer.fully_async.enabled else _Generator
        return kind(self._player, cfg, inference_engine_client)

    @override
    def get_trainer(self, **parts: Any) -> Any:
        """Returns SkyRL's trainer with the advantages of the job. SkyRL calls it with the trainer's `parts`."""
        kind = _AsynchronousTrainer if parts["cfg"].trainer.fully_async.enabled else _Trainer
        trainer = kind(**parts)
        _releases.require(_releases.SKYRL, of_trainer(trainer))
        return trainer


class _Generator(GeneratorInterface):  # type: ignore[misc, unused-ignore]
    def __init__(self, player: Player, cfg: SkyRLTrainConfig, client: RemoteInferenceClient) -> None:
        self._player, self._cfg, self._client = player, cfg, client
        self.evaluated = Pooled()
        self._step: int | None = None
        self._refills = Refills()

    @override
    async def generate(self, input_batch: GeneratorInput) -> dict[str, Any]:
        return await asyncio.to_thread(self._generate, input_batch)

    def _tasks(self, batch: GeneratorInput) -> dict[str, dict[str, Any]]:
        """Returns the task of each uid. SkyRL repeats it for each rollout."""
        given = zip(batch["trajectory_ids"], batch["prompts"], batch["env_classes"], batch["env_extras"], strict=True)
        own = self._cfg.generator
        # SkyRL's environments read the column max_turns.
        turns = {"max_turns": own.max_turns} if own.max_turns > 1 else {}
        return {
            name.instance_id: {**extras, **turns, "prompt": prompt, "env_class": env}
            for name, prompt, env, extras in given
        }

    def _generate(self, batch: GeneratorInput) -> dict[str, Any]:
        phase, step = batch["batch_metadata"].training_phase, batch["batch_metadata"].global_step or 0
        tasks = self._tasks(batch)
        job = self._player.job(phase, self._keys(phase), step - 1 if phase == "train" else step)
        played, metrics = self._player.play(job, list(tasks.values()))
        with handing_over(metrics):
            output = self._output(phase, list(tasks), played)
        if phase != "train":  # SkyRL would drop the metrics of an evaluation, or add up the means of its batches
            self.evaluated.add(metrics, weights_of(metrics, played))
            return output | {"rollout_metrics": {}}
        if step != self._step:
            self._step = step
            self._refills = Refills()
        return output | {"rollout_metrics": self._refills.merged(metrics, len(played))}

    def _output(self, phase: str, uids: list[str], played: list[list[Row]]) -> dict[str, Any]:
        """Returns SkyRL's `GeneratorOutput` without its metrics. uids: the name of each group."""
        groups = [scored(group) for group in played]
        if phase == "train" and any(map(has_agent_scores, groups)):
            algorithm = self._cfg.trainer.algorithm
            why = "compares whole rollouts, and the agents have their own scores: switch it off, and set credit.drop_zero_spread in the job"
            filters = {
                "dynamic_sampling": algorithm.dynamic_sampling.type,
                "zero_variance_filter": algorithm.zero_variance_filter,
            }
            refuse("SkyRL", {f"trainer.algorithm.{name} {why}": value for name, value in filters.items()})
        # A group without a scored rollout gets a blank sequence, because SkyRL's training needs a sequence for each
        # prompt.
        lost = [[blank(mean_reward(groups))]] if phase == "train" else []
        rollouts = [
            (TrajectoryID(uid, i), completed(rows, played))
            for uid, group in zip(uids, groups)
            for i, rows in enumerate(group or lost)
        ]
        samples = [s for _, rows in rollouts for s in rows]
        if any(s.pictures for s in samples):
            samples = [s if s.trained else with_a_picture(s, samples) for s in samples]
        masks_truncated = self._cfg.generator.apply_overlong_filtering
        return {
            "prompt_token_ids": [s.prompt.tolist() for s in samples],
            "response_ids": [s.response.tolist() for s in samples],
            "loss_masks": [[0] * len(s.mask) if s.truncated and masks_truncated else s.listed_mask() for s in samples],
            "rollout_logprobs": [s.logprobs.tolist() for s in samples],
            "rewards": [s.reward for s in samples],
            "stop_reasons": ["length" if s.truncated else "stop" for s in samples],
            "trajectory_ids": [name for name, rows in rollouts for _ in rows],
            "is_last_step": [s is rows[-1] for _, rows in rollouts for s in rows],
            "focus_advantages": [s.advantages for s in samples],
            "focus_weights": [s.weight for s in samples],
            "focus_pictures": [s.pictures for s in samples],
        } | (self._arrays(samples) if phase == "train" else {})

    def _arrays(self, samples: list[Sample]) -> dict[str, Any]:
        own, fields = self._cfg.generator, {}
        if own.inference_engine.enable_return_routed_experts:
            fields["rollout_expert_indices"] = [skyrl_experts(s.experts) for s in samples if s.experts is not None]
        if wants_masks(self._cfg):
            masked = [(s.kept, self._top_of(s)) for s in samples if s.kept is not None]
            kept, tops = [sets for sets, _ in masked], [top for _, top in masked]
            fields["rollout_sample_support"] = skyrl_supports(kept, own.sampling_params.top_k, tops)
        return fields

    def _top_of(self, sample: Sample) -> _top.Top | None:
        if not centers_scores(self._cfg):
            return None
        # SkyRL wants logprobs for all masks or for none. That of a blank sequence has only its one token.
        return sample.top or _top.Top(sample.response[:, None], sample.logprobs[:, None])

    def _keys(self, phase: str) -> dict[str, Any]:
        file, own = self._player.file, self._cfg.generator
        size, given = (
            (own.n_samples_per_prompt, own.sampling_params)
            if phase == "train"
            else (own.eval_n_samples_per_prompt, own.eval_sampling_params)
        )
        how, longest = sampling(size, given), own.max_input_length + given.max_generate_length
        keys = file.served(
            self._client.server_urls, self._cfg.trainer.policy.model.path, own.chat_template_kwargs, longest
        )
        if own.max_turns > 1 and not file.section("agent").get("max_steps"):
            keys |= {
                "agent.max_steps": own.max_turns,
                "agent.final_answer": file.section("agent").get("final_answer", False),
            }
        return (
            keys
            | {"policy.model": resolve_policy_model_name(self._cfg)}
            | (file.training(how) if phase == "train" else file.evaluation(how))
        )


class _AsynchronousGenerator(_Generator):
    def __init__(self, player: Player, cfg: SkyRLTrainConfig, client: RemoteInferenceClient) -> None:
        super().__init__(player, cfg, client)
        self.groups = AwaitedStream(Stream(player, lambda: self._keys("train")))

    @override
    async def generate(self, input_batch: GeneratorInput) -> dict[str, Any]:
        if input_batch["batch_metadata"].training_phase != "train":
            return await super().generate(input_batch)
        (task,) = self._tasks(input_batch).values()
        return {GROUP: await self.groups.play(task)}


class _Trainer(RayPPOTrainer):  # type: ignore[misc, unused-ignore]
    dynamic_sampling_state: dict[str, Any] | None

    @override
    async def generate(self, *args: Any, **more: Any) -> Any:
        self._tell_length()
        return await super().generate(*args, **more)

    @override
    async def eval(self, *args: Any, **more: Any) -> Any:
        self._tell_length()
        metrics = await super().eval(*args, **more)
        return metrics | self.generator.evaluated.take("eval/all/")

    def _tell_length(self) -> None:
        """Tells the job's rewards how many steps and epochs the training has."""
        self.generator._player.trainer = {
            "max_steps": self.total_training_steps,
            "steps_per_epoch": self._steps_per_epoch(),
            "num_train_epochs": self.cfg.trainer.epochs,
        }

    def _steps_per_epoch(self) -> int:
        return len(self.train_dataloader or ())

    @override
    def handle_dynamic_sampling(
        self, generator_output: dict[str, Any], uids: list[str]
    ) -> tuple[dict[str, Any], list[str], bool]:
        """Collects the groups whose rewards differ, and says whether more are needed.

        SkyRL's own filter counts sequences, so it would cut groups apart.
        """
        state = self.dynamic_sampling_state = self.dynamic_sampling_state or {"sample_batch_count": 0, "groups": []}
        names = [name for name, column in generator_output.items() if isinstance(column, list)]
        rows = [dict(zip(names, values)) for values in zip(*(generator_output[name] for name in names), strict=True)]
        groups = [list(group) for _, group in itertools.groupby(rows, lambda row: row["trajectory_ids"].instance_id)]
        state["groups"] += [
            group
            for group in groups
            if len({row["rewards"] for row in group}) > 1 or self.cfg.generator.n_samples_per_prompt == 1
        ]
        state["sample_batch_count"] += 1
        if len(state["groups"]) < self.cfg.trainer.train_batch_size:
            if 0 < self.cfg.trainer.algorithm.dynamic_sampling.max_sample_batches <= state["sample_batch_count"]:
                raise RuntimeError(
                    f"only {len(state['groups'])} groups have different rewards: raise trainer.algorithm.dynamic_sampling.max_sample_batches"
                )
            return generator_output, uids, True
        self.dynamic_sampling_state = None
        kept = [row for group in state["groups"][: self.cfg.trainer.train_batch_size] for row in group]
        # The largest sampling mask may have a different size in each round of sampling.
        if "rollout_sample_support" in names:
            longest = max(row["rollout_sample_support"].top_k for row in kept)
            kept = [
                row | {"rollout_sample_support": dataclasses.replace(row["rollout_sample_support"], top_k=longest)}
                for row in kept
            ]
        return (
            {name: [row[name] for row in kept] for name in names},
            [row["trajectory_ids"].instance_id for row in kept],
            False,
        )

    @override
    def convert_to_training_input(self, generator_output: dict[str, Any], uids: list[str]) -> TrainingInputBatch:
        self._focus_advantages = generator_output["focus_advantages"]
        self._focus_parts = _updates.parts_of(generator_output)
        # Even without folds or trees, a chat template that rewrites the history divides a rollout into several
        # sequences.
        if count_rollouts(self._focus_parts) < len(self._focus_parts):
            refuse("SkyRL", split_batch_problems(self.cfg))
            _updates.warn_of_penalties(self.cfg, self.generator._player)
        with handing_over(self.all_metrics):
            pixels = self._pixels(generator_output)
        return super().convert_to_training_input(generator_output | pixels, uids)

    @override
    def _execute_forward_pass(
        self, model: str, data: TrainingInputBatch, /, key: str, mini_batch_boundaries: list[tuple[int, int]] | None
    ) -> torch.Tensor:
        """Returns the old logprobs of each training sequence.

        SkyRL pads each update to a multiple of its ranks, and leaves that padding among the results. With folds or
        trees, the sequences of all later updates would then get the logprobs of other sequences.
        """
        usual = functools.partial(super()._execute_forward_pass, model, data, key)
        if not (self.cfg.trainer.recompute_old_logprobs_per_minibatch and mini_batch_boundaries):
            return usual(mini_batch_boundaries)
        rows = []
        for start, stop in mini_batch_boundaries:
            rows.extend(usual([(start, stop)])[: stop - start])
        rows += [torch.zeros_like(rows[0])] * (len(data) - len(rows))  # the padding of the batch is in no update
        return torch.nn.utils.rnn.pad_sequence(rows, batch_first=True)

    @override
    def _normalize_advantages(
        self, data: TrainingInputBatch, mini_batch_boundaries: list[tuple[int, int]], *args: Any, **more: Any
    ) -> TrainingInputBatch:
        """Multiplies the advantages by the factors for folds and trees.

        SkyRL averages its policy loss in this method, by dividing the advantages of each update.
        """
        data = super()._normalize_advantages(data, mini_batch_boundaries, *args, **more)
        advantages = data["advantages"]
        for start, stop in mini_batch_boundaries:
            factors = _updates.factors(self.cfg, self.generator._player.file, self._focus_parts[start:stop])
            advantages[start:stop] *= advantages.new_tensor(factors)[:, None]
        return data

    def _pixels(self, out: dict[str, Any]) -> dict[str, Any]:
        """Returns the tensors of the batch's images.

        They are made after SkyRL's filters, so that a dropped group costs no image processing.
        """
        if not any(out["focus_pictures"]):
            return {}
        trainer, engine = self.cfg.trainer, self.cfg.generator.inference_engine
        refuse(
            "SkyRL",
            {
                "the training sequences have images, which the model would ignore: remove language_model_only of trainer.policy and trainer.ref": trainer.policy.language_model_only
                or trainer.ref.language_model_only,
                "SkyRL does not replay experts or sampling masks with images: remove generator.inference_engine.enable_return_*": engine.enable_return_routed_experts
                or wants_masks(self.cfg),
            },
        )
        rows = [
            _pixels.Shown(prompt + response, pictures)
            for prompt, response, pictures in zip(
                out["prompt_token_ids"], out["response_ids"], out["focus_pictures"], strict=True
            )
        ]
        return _pixels.for_skyrl(self._processor, rows, engine.engine_init_kwargs.get("mm_processor_kwargs"))

    @functools.cached_property
    def _processor(self) -> ProcessorMixin:
        # SkyRL loads the model with trust_remote_code too.
        return AutoProcessor.from_pretrained(self.cfg.trainer.policy.model.path, trust_remote_code=True)

    @override
    def compute_advantages_and_returns(self, data: TrainingInputBatch) -> TrainingInputBatch:
        # SkyRL's own method is called only for the reward metrics that it logs.
        data = super().compute_advantages_and_returns(data)
        advantages = torch.zeros_like(data["advantages"])
        # The sequences that SkyRL adds as padding come last, so they keep the advantage 0.
        for row, mask, own in zip(advantages, data["response_mask"], self._focus_advantages):
            row[mask.bool()] = row.new_tensor(own)
        data["advantages"] = data["returns"] = advantages
        trained = advantages[data["loss_mask"].bool()]
        self.all_metrics.update(
            {
                "loss/avg_raw_advantages": trained.mean().item(),
                "loss/avg_raw_advantages_abs": trained.abs().mean().item(),
            }
        )
        return data


class _AsynchronousTrainer(_Trainer, FullyAsynchronous):
    @override
    async def train(self) -> None:
        # The first evaluation would tell it later, and other facts would restart the job while groups play.
        self._tell_length()
        await super().train()

    def _steps_per_epoch(self) -> int:
        return int(self.num_steps_per_epoch)  # the data loader counts single prompts


def _require(cfg: SkyRLTrainConfig) -> None:
    subclasses = FocusExp, _AsynchronousGenerator, _Trainer, _AsynchronousTrainer
    _releases.require(_releases.SKYRL, *subclasses, *OF_MODULES, of_settings(cfg))


def _run(cfg: SkyRLTrainConfig, job: str, workers: Workers, variables: dict[str, str]) -> None:
    os.environ.update(variables)  # A Ray task does not inherit the environment variables of its caller.
    FocusExp(cfg, job, workers=workers).run()


def _as_skyrl_reads(value: str) -> Any:
    keys: Any = OmegaConf.to_container(OmegaConf.from_dotlist([f"value={value}"]))
    return keys["value"]


def main() -> None:
    """Trains with the job file and SkyRL's keys of the command line."""
    if len(sys.argv) < 2 or not os.path.isfile(sys.argv[1]):
        raise SystemExit(
            "the first argument must be a job file: python -m focus_rollouts.plugins.skyrl JOB.yaml [KEY=VALUE...]"
        )
    ours = [word for word in sys.argv[2:] if word.startswith(_WORKERS)]
    workers = {
        name: _as_skyrl_reads(value) if name == "args" else value
        for name, _, value in (word.removeprefix(_WORKERS).partition("=") for word in ours)
    }
    theirs = [word for word in sys.argv[2:] if word not in ours]
    file, cfg = (
        JobFile(sys.argv[1]),
        SkyRLTrainConfig.from_cli_overrides(["generator.step_wise_trajectories=true", *theirs]),
    )
    _require(cfg)
    refuse("SkyRL", follow(cfg, file))
    validate_cfg(cfg)
    initialize_ray(cfg)
    variables = {name: value for name, value in os.environ.items() if workers and name == "FOCUS_QUEUE_TOKEN"}
    ray.get(ray.remote(num_cpus=1)(_run).remote(cfg, file.path, workers, variables))


if __name__ == "__main__":
    main()
