"""Turns the rewards, tools and environments of a script for `GRPOTrainer` into a job."""

from __future__ import annotations

import contextlib
import datetime
import hashlib
import itertools
import json
import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from inspect import Parameter, Signature
from typing import TYPE_CHECKING, Any

from transformers.utils import get_json_schema

from ..._episodes import asked_by
from ..._protocol._wire import JobError
from .._jobfile import JobFile
from . import prompts
from .advantages import EPS, mean, needs_batch, over_batch, set_advantage
from .defaults import lost_defaults
from .episode import Episode
from .generation import Generation, tools_of
from .internals import Internals
from .metrics import Completion, is_zero, metrics_of
from .peers import Peers
from .rewards import RECORD, Rollout, score

if TYPE_CHECKING:
    from trl import GRPOConfig

    from .loss import RowsTrainer

_NO_LIMIT = 2**30
_STEPS_WITH_FOLDS = 100
# These columns of ground truth are copied into a task, so that the viewer shows them.
_TRUTHS = ("ground_truth", "answer", "solution")


class Script:
    """The rewards, tools and environments that a script has passed to the trainer, as Python objects for a job.

    It is made before the trainer, so that wrong settings are refused before a model is loaded.
    """

    _generation: Generation

    def __init__(
        self,
        tools: Sequence[Callable[..., object]] | None,
        environment_factory: Callable[[], object] | Mapping[str, Callable[[], object]] | None,
        reward_funcs: object = None,
    ) -> None:
        rewards = reward_funcs if isinstance(reward_funcs, list) else [reward_funcs]
        self._takes_episodes = any(asked_by(reward) for reward in rewards if callable(reward))
        sources: list[str | None] = [None] if tools or environment_factory else []
        if isinstance(environment_factory, dict):
            sources = list(environment_factory)
        self._episodes: dict[str | None, type[Episode]] = {
            name: type("Episode", (Episode,), {"_current": lambda: self._generation}) for name in sources
        }
        self._today = datetime.datetime.now().astimezone().date().isoformat()
        self._has_warned = False
        self._tasks = itertools.count()
        self._template = ""
        self.first_step: int | None = None  # The first optimizer step since the jobs were last closed.
        # The other ranks, while they also call the script's functions in a generation.
        self.others: Peers | None = None

    def objects(self) -> dict[str, Any]:
        """Returns the sections of the job that run the script's code."""
        keys: dict[str, Any] = {
            "reward": {
                "path": self._reward(),
                "convention": "trl",
                "as": "reward_funcs",
            }
        }
        for name, kind in self._episodes.items():
            env = {"path": kind, "convention": "trl", "limits": {"result_bytes": _NO_LIMIT, "turn_calls": _NO_LIMIT}}
            if name is None:
                keys["env"] = env
            else:
                keys.setdefault("mix", []).append({"name": name, "env": env})
        return keys

    def _reward(self) -> Any:
        """Returns the job's reward, which calls the script's reward functions.

        The job passes it only the arguments that its signature names.
        """

        async def reward_funcs(**given: Any) -> list[Any]:
            return await self._score(**given)

        names = ["completions", "prompt_ids", "completion_ids", "_focus_replies"]
        names += ["environments"] if self._episodes else []
        names += ["_focus_sample"] if self._takes_episodes else []
        parameters = [Parameter(name, Parameter.KEYWORD_ONLY) for name in names]
        parameters.append(Parameter("place", Parameter.KEYWORD_ONLY, default=None))
        vars(reward_funcs)["__signature__"] = Signature(parameters)
        return reward_funcs

    async def _score(self, completions: list[list[dict[str, Any]]], place: Any = None, **given: Any) -> list[Any]:
        generation = self._generation
        absent = [None] * len(completions)
        rollouts = map(
            Rollout,
            given["prompt_ids"],
            given["completion_ids"],
            given["_focus_replies"],
            completions,
            given.get("environments", absent),
            given.get("_focus_sample", absent),
        )
        try:
            if not generation.errors:
                return await score(generation, place[0], list(rollouts))
        except Exception as error:  # noqa: BLE001 (`playing` raises it)
            generation.errors.append(error)
        return absent

    def begin(self, trainer: RowsTrainer, rows: list[dict[str, object]], ranks: int = 1) -> Generation:
        """Prepares the script's functions for the dataset rows of a generation.

        ranks: how many processes call the functions.
        """
        self._generation = Generation(trainer, rows, ranks)
        for name, kind in self._episodes.items():
            kind._tools = tuple(tools_of(trainer, name))
            kind._focus_relays = [get_json_schema(tool)["function"] for tool in kind._tools]
            kind.branching = (
                _branching(Internals(trainer).environment_pool[name][0]) if trainer.environment_factories else "copy"
            )
        return self._generation

    @contextlib.contextmanager
    def playing(
        self, trainer: RowsTrainer, rows: list[dict[str, object]], folder: str
    ) -> Iterator[list[dict[str, Any]]]:
        """Yields the tasks for the dataset rows of a generation. Only the main process calls it.

        folder: the folder of the job's tokenizer.
        """
        self.begin(trainer, rows, self.others.count if self.others else 1)
        if self._episodes and isinstance(self._generation.prompt(0), str):
            raise ValueError(
                "with tools or environment_factory, the column `prompt` must have messages, such as [{'role': 'user', 'content': '…'}]"
            )
        resets = [idle[0].reset for idle in self._generation.idle.values()]
        for text in lost_defaults([*resets, *trainer.reward_funcs], rows):
            trainer._player.warn("task-values", text)
        template = prompts.write_template(trainer, folder, self._generation.prompt(0))
        # The jobs must restart, because a job reads the chat template only at its start.
        if template != self._template:
            trainer._player.close()
        self._template = template
        try:
            yield [self._task(place) for place in range(len(rows))]
        except JobError:
            self._add_results_of_others()  # Another rank may have the error that has stopped the job.
            raise
        else:
            self._add_results_of_others()
        finally:
            self._generation.raise_error()

    def _add_results_of_others(self) -> None:
        for results in self.others.ask() if self.others else ():
            self._generation.add(results)

    def _task(self, place: int) -> dict[str, Any]:
        """Returns the task for one row of the dataset.

        It leaves out most columns, because the job would give a meaning to some of them, such as `system` and
        `choices`.
        """
        generation = self._generation
        trainer, row = generation.trainer, generation.rows[place]
        task: dict[str, Any] = {name: row[name] for name in _TRUTHS if isinstance(row.get(name), (str, int, float))}
        prompt = generation.prompt(place)
        # A text becomes a user message. Otherwise the job would read a text in JSON as a list of messages.
        task["prompt"] = [{"role": "user", "content": prompt}] if isinstance(prompt, str) else prompt
        name = hashlib.sha256(json.dumps(task, default=lambda _: None).encode()).hexdigest()[:16]
        # With tools or environments, each task gets a new id. The id seeds `random` in tools and in `reset`, which must
        # draw other numbers in the next epoch.
        if self._episodes:
            name += f"-{trainer.state.global_step}-{next(self._tasks)}"
        task |= {"id": name, "place": place}
        if images := prompts.images_of(row):
            task["images"] = images
        if source := generation.source(place):
            task["data_source"] = source
        return task

    def settings(self, file: JobFile, mode: str) -> dict[str, Any]:
        """Returns the job keys with which the current generation runs as it would in TRL.

        In training, the keys that the user has set stay.
        """
        trainer = self._generation.trainer
        args = trainer.args
        keys: dict[str, Any] = {
            "agent.final_answer": False,
            "agent.max_parse_failures": 1,
            "agent.max_steps": _max_steps(args, file),
        }
        # The seed depends on the step at which the job starts. A new job counts the draws of each task from 0, so with
        # the same seed a resumed training would repeat the random numbers of its first epoch.
        if self.first_step is None:
            self.first_step = trainer.state.global_step
        keys |= {"seed": args.seed + (self.first_step << 32), "policy.history": "keep", "policy.date": self._today}
        keys["warnings.reward-constant"] = (
            "ignore"  # The warning advises giving the reward another text, but here TRL's rules choose the text.
        )
        if not file.credits_in_python:
            keys["credit.eps"] = EPS
        # Without tools, no text comes from a tool, so the job can tokenize exactly as transformers does.
        if not self._episodes:
            keys["policy.tokens"] = "hf-exact"
        if not Internals(trainer).reads_pictures and not file.mixed:
            keys["tasks.columns.pictures"] = "none"
        keys = {name: value for name, value in keys.items() if not file.has(name)}
        if mode == "eval":
            keys["credit"] = {"kind": "drgrpo" if args.scale_rewards == "none" else "grpo", "eps": EPS}
            keys["warnings.no-advantage"] = "ignore"
        return keys

    def finish(self, file: JobFile, groups: Sequence[list[Completion]]) -> dict[str, float]:
        """Keeps the completions that the functions have scored, and completes their advantages. Returns the metrics."""
        generation = self._generation
        trainer = generation.trainer
        for place, group in enumerate(groups):
            self._find_records(place, group)
            if group and not file.has("context"):
                self._check_prompt(place, group[0])
        metrics = metrics_of(groups) | {name: mean(values) for name, values in generation.logged.items()}
        if needs_batch(trainer.args):
            rewards = [[[value for _, value in one.rewards] for one in group] for group in groups]
            advantages, spread = over_batch(
                rewards, trainer.reward_weights.tolist(), trainer.multi_objective_aggregation
            )
            metrics["frac_reward_zero_std"] = float(is_zero(spread))
            for group, values in zip(groups, advantages):
                for one, advantage in zip(group, values):
                    set_advantage(one.rows, advantage)
        elif not file.tree:
            # If each function returns None, TRL still counts the tokens in the loss, and applies the KL term to them.
            set_advantage((row for group in groups for one in group if math.isnan(one.reward) for row in one.rows), 0.0)
        return metrics

    def _find_records(self, place: int, group: list[Completion]) -> None:
        for one in group:
            for part in one.parts:
                if number := (part.get("extra") or {}).get(RECORD):
                    one.take(self._generation.records[place][int(number)], self._generation.trainer.reward_func_names)
        group[:] = [one for one in group if one.record]

    def _check_prompt(self, place: int, one: Completion) -> None:
        trainer, row = self._generation.trainer, one.first_row()
        if one.record and not self._has_warned and not Internals(trainer).reads_pictures:
            ids = list(row["token_ids"][: row["prompt_len"]])
            self._has_warned = prompts.warn_of_other_ids(
                trainer, one.record.prompt, self._generation.source(place), ids
            )


def _max_steps(args: GRPOConfig, file: JobFile) -> int:
    """Returns the most turns of a rollout.

    In TRL, only the tokens limit a rollout. But each fold renews the limit of tokens, so with folds the number of
    turns must end the rollout.
    """
    if not file.compacts:
        return int(args.max_completion_length or 2**16)
    return max(_STEPS_WITH_FOLDS, 2 * int(args.max_tool_calling_iterations or 0) + 2)


def _branching(environment: object) -> str:
    """Returns how a tree branches an environment: "copy" if its class asks for that, and otherwise "replay". A copy
    could share a file or a connection with its original.
    """
    return "copy" if getattr(type(environment), "branching", None) == "copy" else "replay"
