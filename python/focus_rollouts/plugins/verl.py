"""The plug-in for verl's synchronous and asynchronous trainers:

+actor_rollout_ref.rollout.agent.agent_loop_manager_class=focus_rollouts.plugins.verl.FocusManager
algorithm.adv_estimator=focus
+focus.job=job.yaml

With `algorithm.adv_estimator=gae`, verl trains its own critic.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import itertools
import os
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, override

from . import _releases

with _releases.checked(_releases.VERL):
    import ray
    import torch
    import transfer_queue as tq
    from omegaconf import OmegaConf
    from verl.experimental.agent_loop import AgentLoopOutput
    from verl.trainer.ppo.core_algos import register_adv_est
    from verl.trainer.ppo.v1 import AgentLoopManagerTQ
    from verl.trainer.ppo.v1.trainer_base import PPOTrainer
    from verl.utils import hf_processor
    from verl.utils.tensordict_utils import list_of_dict_to_tensordict

from .._models import _pixels
from .._rows import _pictures, _teacher, _top
from ..credit import CreditWarning
from ..row import Row
from ._jobfile import JobFile, Sampling, refuse, template_keys
from ._metrics import Means, handing_over
from ._player import Player
from ._pooled import Pooled, weights_of
from ._prompts import task_prompt
from ._replaced import warn_of_replaced
from ._samples import Sample, completed, has_agent_scores, scored
from ._settings import flat, warn_of_unknown
from ._stream import Group, Stream
from ._verl import hooks as _hooks
from ._verl import updates as _updates
from ._verl import uses as _uses
from ._verl.asynchronous import FIGURES, SEQUENCE, Asynchronous
from ._verl.carried import Carried
from ._verl.defaults import defaults_of
from ._verl.packs import Packs
from ._verl.rehearsal import rehearse
from ._verl.settings import (
    SPELLING,
    follow,
    is_asynchronous,
    overlong_buffer,
    reads_logprobs,
    staleness_warnings,
    tree_warnings,
)

if TYPE_CHECKING:
    from omegaconf import DictConfig

_releases.require(_releases.VERL, *_uses.OF_MODULES)

_Groups = Sequence[tuple[dict[str, Any], list[list[Sample]]]]  # each prompt, with the sequences of its rollouts
_ADDED_BY_VERL = ("uid", "global_steps", "raw_prompt", "dummy_tensor", "index", "tools_kwargs", "interaction_kwargs")

# `_advantages` has the job's advantages of the current step, by the key of each training sequence. verl passes an
# estimator only rewards, masks and the column uid, so FocusManager writes the key into that column. The manager and the
# estimator both run in the trainer's process. The rewards are not changed.
_advantages: dict[str, torch.Tensor] = {}
_FILTER_OF_AGENTS = "algorithm.filter_groups compares whole rollouts, and the agents have their own scores: switch it off, and set credit.drop_zero_spread in the job"
_FILTER_OF_LOTS = "algorithm.filter_groups.metric names a reward that leaves out the paths which the search stops by `chance`: use seq_reward"


def _estimate(response_mask: torch.Tensor, index: Sequence[str], **_: object) -> tuple[torch.Tensor, torch.Tensor]:
    out = torch.zeros_like(response_mask, dtype=torch.float32)
    for row, mask, key in zip(out, response_mask, index, strict=True):
        if key in _advantages:
            row[: len(_advantages[key])] = _advantages[key]
        elif mask.any():  # verl's padding has no trained token
            raise ValueError(f"algorithm.adv_estimator is focus, but FocusManager has not generated {key} in this step")
    out *= response_mask
    return out, out


register_adv_est("focus")(_estimate)


class FocusManager(AgentLoopManagerTQ):  # type: ignore[misc, unused-ignore]
    """Generates the rollouts of verl's prompts on verl's servers. verl creates it, and its workers put the training sequences into verl's queue.

    config: verl's settings. focus reads `focus.job`, and optionally `focus.set`, `focus.out`, `focus.program`, `focus.rehearse` and `focus.workers`.
    args, more: The other arguments of verl's `AgentLoopManagerTQ`.
    """

    def __init__(self, config: Any, *args: Any, **more: Any) -> None:
        _releases.require(_releases.VERL, _uses.of_settings(config))
        own = _plain(config, "focus")
        refuse(
            "verl",
            {"name the job file with +focus.job=FILE": "job" not in own}
            | {
                f"focus.{key} does not exist: the keys are job, set, out, program, rehearse and workers": True
                for key in own.keys() - {"job", "set", "out", "program", "rehearse", "workers"}
            },
        )
        file, settings = (
            JobFile(own["job"], own.get("set", ()), own.get("program")),
            flat(OmegaConf.to_container(config, resolve=True)),
        )
        refuse("verl", follow(settings, file, functools.partial(defaults_of, config)))
        self._buffer = overlong_buffer(settings)
        self._filtered_by = settings.get("algorithm.filter_groups.enable") and settings.get(
            "algorithm.filter_groups.metric"
        )
        self._routes = settings.get("actor_rollout_ref.rollout.enable_rollout_routing_replay")
        super().__init__(config, *args, **more)
        _releases.require(_releases.VERL, *_uses.of_manager(self, file))
        self._player = Player(
            file,
            own.get("out") or os.path.join(config.trainer.default_local_dir, "focus"),
            own.get("program"),
            own.get("workers"),
        )
        self._player.variables = _threads_of_workers(config)
        given = self._playing_keys("train") | template_keys(_plain(config, "data.apply_chat_template_kwargs"))
        warn_of_replaced(self._player.warn, file, given, SPELLING)
        warn_of_unknown(self._player.warn, file, _releases.VERL)
        if file.tree:
            for text in tree_warnings(settings):
                self._player.warn("loss-unweighted", text, CreditWarning)
        for code, text in staleness_warnings(settings, file) if is_asynchronous(settings) else ():
            self._player.warn(code, text, CreditWarning)
        self._player.reads_logprobs = reads_logprobs(settings)
        self._asynchronous: Asynchronous | None = None  # `_training` sets it for an asynchronous trainer.
        self._row_with_arrays: list[Row] = []
        self._calls_of_workers = itertools.count()
        self._packs = Packs(self._player)
        self._updates = _updates.Updates(file, self._packs)
        self._must_rehearse = bool(own.get("rehearse"))
        self._step = -1
        self._trained = Means()
        self._evaluated = Pooled()
        # The width, height and token ids of each image that has been checked.
        self._checked: set[tuple[int, ...]] = set()

    @override
    def generate_sequences(self, prompts: Any) -> None:
        """Returns when the training sequences of all `prompts` are in the queue. verl calls it again within a step to replace groups.

        Under an asynchronous trainer, it only begins the prompts for training. Each group enters the queue when it ends.
        """
        columns = [{name: row[name] for name in prompts.sorted_keys} for row in prompts.unbind(0)]
        partition = "val" if {prompt.pop("validate", False) for prompt in columns} == {True} else "train"
        refuse(
            "verl",
            {
                f"the job runs all prompts in the same way: remove the column {name}": name in prompts
                for name in ("__rollout_n__", "__do_sample__")
            },
        )
        if self._asynchronous and partition == "train":
            self._asynchronous.stream.submit(list(map(_task, columns)), functools.partial(self._deliver, columns))
            return
        step = int(columns[0]["global_steps"])
        version = step if partition == "val" else step - 1  # validation comes after the update of its step
        self._begin_step(step)
        # Only at the first generation are the servers sure to be awake, with the trainer's weights.
        if self._must_rehearse:
            self._rehearse()
        job = self._player.job(partition, self._keys(partition), version)
        groups, metrics = self._player.play(job, [_task(prompt) for prompt in columns])
        with handing_over(metrics):
            played = [scored(group) for group in groups]
            if partition == "train":
                played = [self._as_verl_scores(group) for group in played]
            played = [[completed(rows, groups) for rows in group] for group in played]
            ended = list(zip(columns, played, strict=True))
            self._put(partition, (version, version), ended)
            _mark_ended(partition, ended)
        if partition == "train":
            self._trained.add(metrics, len(groups))
        else:
            self._evaluated.add(metrics, weights_of(metrics, groups))

    @contextlib.contextmanager
    def _training(self, trainer: PPOTrainer) -> Iterator[None]:
        """Lasts as long as verl's `fit`. Under an asynchronous trainer, the job plays all that time."""
        if trainer.trainer_mode == "sync":
            # Workers end only with a job that is closed.
            with contextlib.closing(self._player) if self._player.file.has_workers else contextlib.nullcontext():
                yield
            return
        stream = Stream(self._player, functools.partial(self._keys, "train"))
        self._asynchronous = Asynchronous(trainer, stream)
        with contextlib.closing(stream):
            self._asynchronous.wait_for_weights()
            if self._must_rehearse:
                self._rehearse()
            stream.release(trainer.global_steps)
            yield

    def _deliver(self, prompts: Sequence[dict[str, Any]], index: int, group: Group) -> bool:
        """Puts a group of an asynchronous trainer into the queue, and says whether it has a reward."""
        assert self._asynchronous
        # All sequences of a batch need the same arrays, also those of a group that has only blank ones.
        self._row_with_arrays = [row for row in group.rows if row.get("arrays")][:1] or self._row_with_arrays
        rollouts = [completed(rows, [self._row_with_arrays]) for rows in self._as_verl_scores(scored(group.rows))]
        groups = [(prompts[index], rollouts)]
        self._put("train", group.versions, groups, group.figures)
        with self._asynchronous.saving:
            _mark_ended("train", groups)
        return bool(rollouts)

    def _begin_step(self, step: int) -> None:
        """Forgets the sequences of earlier steps."""
        if step != self._step:
            self._step = step
            _advantages.clear()
            self._updates.clear()

    def _take(self, keys: Sequence[str], step: int) -> None:
        """Learns the sequences that verl has chosen for an update. Those of a synchronous trainer are known already."""
        if self._asynchronous:
            self._begin_step(step)
            self._note(self._asynchronous.take(keys))

    def _note(self, sequences: Mapping[str, Carried]) -> None:
        for key, carried in sequences.items():
            _advantages[key] = torch.tensor(carried.advantages)
            self._updates.add(key, carried)

    def _take_metrics(self, partition: str, prefix: str) -> dict[str, float]:
        if self._asynchronous and partition == "train":
            return self._asynchronous.step_metrics()
        return (self._trained if partition == "train" else self._evaluated).take(prefix)

    def _rehearse(self) -> None:
        files = self.config.data.train_files
        rehearse(
            self._player,
            self._keys("train"),
            files if isinstance(files, str) else files[0],
            self.config.focus.get("program"),
        )
        self._must_rehearse = False

    def _as_verl_scores(self, group: list[list[Sample]]) -> list[list[Sample]]:
        """Returns the rollouts with the rewards and metrics that verl's reward manager would have given them. verl's
        filter of groups decides by these values.
        """
        refuse("verl", {_FILTER_OF_AGENTS: self._filtered_by and has_agent_scores(group)})
        is_named = any(self._filtered_by in rows[0].rewards for rows in group)
        refuse("verl", {_FILTER_OF_LOTS: is_named and any(rows[0].estimated for rows in group)})
        rewards = [rows[0].reward + (self._buffer.penalty(rows[0].sampled) if self._buffer else 0) for rows in group]
        values = [_metric(self._filtered_by, rows[0], reward) for rows, reward in zip(group, rewards)]
        # A rollout of a tree may have no reward. It gets the metric of another rollout, so that it adds no variance to
        # its group.
        usual = next((value for value in values if value), {})
        return [
            [dataclasses.replace(s, reward=reward, rewards=s.rewards | (value or usual)) for s in rows]
            for rows, reward, value in zip(group, rewards, values)
        ]

    def _keys(self, partition: str) -> dict[str, Any]:
        file, rollout, model = self._player.file, self.rollout_config, self.model_config
        servers = ray.get(self.llm_client._load_balancer.get_all_servers.remote())
        longest = rollout.prompt_length + rollout.response_length
        variables = _plain(self.config, "data.apply_chat_template_kwargs")
        keys = file.served(
            servers, model.tokenizer_path or model.path, variables, min(longest, rollout.max_model_len or longest)
        )
        if self._packs.has_begun and not file.has("warnings.rows-repeat"):  # That warning advises packs.
            keys["warnings.rows-repeat"] = "ignore"
        return keys | self._playing_keys(partition)

    def _playing_keys(self, partition: str) -> dict[str, Any]:
        """Returns the job keys for verl's sampling parameters, group size and length limit."""
        file, rollout = self._player.file, self.rollout_config
        given = rollout.val_kwargs if partition == "val" else rollout
        how = Sampling(given.n, rollout.response_length, given.temperature, given.top_p, given.top_k)
        return file.evaluation(how) if partition == "val" else file.training(how)

    def _experts(self, sample: Sample) -> dict[str, Any]:
        return {"routed_experts": sample.experts} if self._routes and sample.experts is not None else {}

    @functools.cached_property
    def _processor(self) -> Any:
        """The processor that verl's workers have, or None."""
        model = self.model_config
        return hf_processor(model.tokenizer_path or model.path, trust_remote_code=model.trust_remote_code)

    def _check_pictures(self, sample: Sample) -> None:
        """Checks that verl's processor gives an image the same tokens as the servers, once for each size of image.
        verl does not check that, and without a processor it drops the images.
        """
        for entry in sample.pictures:
            refuse(
                "verl",
                {
                    "the training sequences have images, and verl has no processor for this model: see its warning 'Failed to create processor'": self._processor
                    is None
                },
            )
            ids = _pixels.span(sample.shown, entry)
            expansion = (entry["width"], entry["height"], *ids)
            if expansion not in self._checked:
                _pixels.tensors(
                    self._processor,
                    [_pixels.Shown(ids, [_pictures.moved(entry, 0)])],
                    _plain(self.config, "data.mm_processor_kwargs"),
                )
                self._checked.add(expansion)

    def _put(
        self,
        partition: str,
        versions: tuple[int, int],
        groups: _Groups,
        figures: str = "",
    ) -> None:
        """Puts the sequences of groups into the queue.

        figures: those of the only group, under an asynchronous trainer. A later process may train that group, so all
        that its update needs then travels in the queue.
        """
        workers, calls, added = self.agent_loop_workers, [], {}
        top_k = self._player.file.teacher_top_k if partition == "train" else None
        top = self._player.file.top_logprobs if partition == "train" else 0
        for prompt, group in groups:
            for session, rows in enumerate(group):
                for sample in rows:
                    self._check_pictures(sample)
                outputs = [
                    _output(sample, versions, top_k, **self._experts(sample), **_pictures.for_verl(sample.pictures))
                    for sample in rows
                ]
                for output, sample in zip(outputs, rows) if top else ():
                    _add_top(output, sample.recorded_top(top))
                for output, sample in zip(outputs, rows) if figures else ():
                    output.extra_fields[SEQUENCE] = Carried.of(sample).packed()
                if figures and session == 0:
                    outputs[0].extra_fields[FIGURES] = figures
                worker = workers[next(self._calls_of_workers) % len(workers)]
                calls.append(
                    worker._agent_loop_postprocess.remote(outputs, partition == "val", session_id=session, **prompt)
                )
                added.update({f"{prompt['uid']}_{session}_{i}": sample for i, sample in enumerate(rows)})
        ray.get(calls)
        if added and partition == "train":
            if not figures:
                self._note({key: Carried.of(sample) for key, sample in added.items()})
            fields = [{"uid": key} | ({"num_turns": s.turns} if top else {}) for key, s in added.items()]
            tq.kv_batch_put(keys=list(added), partition_id=partition, fields=list_of_dict_to_tensordict(fields))


_releases.require(_releases.VERL, FocusManager)
_hooks.install(PPOTrainer, FocusManager)
_updates.install(PPOTrainer, FocusManager)


def _task(prompt: Mapping[str, Any]) -> dict[str, object]:
    own = {name: value for name, value in prompt.items() if name not in _ADDED_BY_VERL}
    return own | {"prompt": task_prompt("verl", prompt["raw_prompt"])}


def _mark_ended(partition: str, groups: _Groups) -> None:
    """Lets verl take groups. Call it only when their sequences are in the queue."""
    tags = [{"status": "finished" if group else "failure"} for _, group in groups]
    tq.kv_batch_put(keys=[prompt["uid"] for prompt, _ in groups], partition_id=partition, tags=tags)


def _output(sample: Sample, versions: tuple[int, int], top_k: int | None, **more: Any) -> AgentLoopOutput:
    teacher = {} if top_k is None else _teacher.for_verl(sample.ids.data, sample.teacher, top_k)
    return AgentLoopOutput(
        prompt_ids=sample.prompt.tolist(),
        response_ids=sample.response.tolist(),
        response_mask=sample.listed_mask(),
        response_logprobs=sample.logprobs.tolist(),
        reward_score=sample.reward,
        num_turns=sample.turns,
        metrics={},
        **more,
        extra_fields={
            "min_global_steps": versions[0],
            "max_global_steps": versions[1],
            "reward_extra_info": _extra(sample),
            "truncated": sample.truncated,
        }
        | teacher,
    )


def _add_top(output: AgentLoopOutput, top: _top.Top) -> None:
    """Adds the top logprobs for score centering. `_put` then stores the true number of turns."""
    output.extra_fields |= _top.for_verl(top)
    output.num_turns = 1


def _metric(name: str | None, sample: Sample, shaped: float) -> dict[str, float]:
    """Returns the value that algorithm.filter_groups.metric names, if the rollout has it.

    In verl, a reward that returns only a number also counts as `acc`.
    """
    names = {"score": sample.reward, "seq_reward": shaped, "seq_final_reward": shaped} | (
        {} if len(sample.rewards) > 1 else {"acc": sample.reward}
    )
    return {key: value for key, value in (names | sample.rewards).items() if key == name} if sample.scored else {}


def _extra(sample: Sample) -> dict[str, float]:
    """Returns a rollout's named rewards, except for one named `reward`. verl's validation uses that name for the
    whole reward.
    """
    return {name: value for name, value in sample.rewards.items() if name != "reward"}


def _threads_of_workers(config: DictConfig) -> dict[str, str]:
    """Returns the number of threads for each Python worker of the job, if it must not inherit that.

    From 0.10 on, verl overwrites OMP_NUM_THREADS in this process with the number of cores. A job starts a worker for
    each core, so they would all compete. Only verl's config still has the value that the user has chosen.
    """
    if not _releases.is_at_least(_releases.VERL[0], (0, 10)):
        return {}
    chosen = _plain(config, "ray_kwargs.ray_init.runtime_env.env_vars").get("OMP_NUM_THREADS")
    return {"OMP_NUM_THREADS": str(chosen or 1)}


def _plain(config: DictConfig, key: str) -> Any:
    section = OmegaConf.select(config, key)
    return OmegaConf.to_container(section, resolve=True) if section else {}
