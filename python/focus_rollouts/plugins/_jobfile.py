"""Joins a job file with the settings of a trainer. The program reads the file, and checks the result."""

from __future__ import annotations

import dataclasses
import os
from collections.abc import Mapping, Sequence
from typing import Any, Literal

from .. import _program
from .._keys import Keys
from ..job import Path, Settings, _assignments

_OF_ANY_KIND = ("chat_template_kwargs", "date", "history", "response_template", "template", "tokens", "tools", "window")
_OF_ONE_SERVER = ("url", "urls", "urls_file", "dialect", "model", "version", "logprob_mode")
_WHOLE_WINDOW = 2**24  # the policy lowers the limit of a reply to the room in its window
_WHOLE_BATCH = 100_000  # the trainer's batch limits the rollouts, and the pool holds back what the servers cannot take


@dataclasses.dataclass(frozen=True)
class Sampling:
    """How a trainer wants a task to be played. A `top_k` below 1 and a `max_tokens` of None are no limit."""

    size: int
    max_tokens: int | None
    temperature: float
    top_p: float
    top_k: int | None
    min_p: float | None = None

    @property
    def truncates(self) -> bool:
        """Says whether some tokens cannot be sampled, so that the servers' logprobs are higher than the trainer's."""
        return self.top_p < 1 or (self.top_k or 0) > 0 or bool(self.min_p)


class JobFile:
    """What a plug-in must know about a job before the servers run, and so before the job can start."""

    def __init__(self, path: Path | Keys, settings: Settings = (), program: Path | None = None) -> None:
        self.keys = path if isinstance(path, Keys) else None  # it has the objects, if there are any
        self.path = os.path.abspath(path.file if isinstance(path, Keys) else path)
        if self.keys:  # the script may change its folder before the job starts
            self.keys.file = self.path
        self.settings = self.keys.settings if self.keys else _assignments(settings)
        # `focus help reference/formats` has its fields.
        self._facts = _program.describe(program, self.path, self.settings)
        self._keys: dict[str, Any] = self._facts["keys"]
        refuse(
            "a trainer",
            {
                "it computes all logprobs at one temperature: remove context.sampling from the job": self._any_source(
                    "own_sampling"
                ),
                "nobody would take its rollouts: give the player a command, agent or path": self._any_source(
                    "hands_out"
                ),
            },
        )
        mix = self._keys.get("mix")
        self._sources = {f"mix.{i}.": _mapping(source) for i, source in enumerate(mix if isinstance(mix, list) else ())}
        self.mixed = bool(self._sources)
        self.tree: bool = self._facts["tree"]
        self.credits_in_python: bool = self._facts["credit"]["in_python"]
        self.credits_per_rollout: bool = self._facts["credit"]["per_rollout"]
        self.learns_from_equal_rewards: bool = self._facts["credit"]["learns_from_equal_rewards"]
        # The sections tasks.start of the job and its sources.
        starts = [_mapping(part.get("tasks")).get("start") for part in [self._keys, *self._sources.values()]]
        self.starts = [start for start in starts if isinstance(start, dict)]
        # Whether the job or one of its sources takes only the text of its tasks.
        self.ignores_media = any(
            _mapping(part.get("tasks")).get("ignore_media") for part in [self._keys, *self._sources.values()]
        )
        self.teachers = [source["teacher"] for source in self._facts["sources"]]
        widths = {teacher.get("top_k", 0) if teacher else None for teacher in self.teachers}
        # Trainers want a field for all rows or for none. So this is None unless all sources have teachers with the same top_k.
        self.teacher_top_k: int | None = widths.pop() if len(widths) == 1 else None
        # A split job has rows that train only a part of a rollout.
        self.split = self.tree or self._any_source("splits")
        self.compacts = self._any_source("compacts")
        self._credit: dict[str, Any] = {}
        self.has_workers = False
        own = self._keys.get("arrays") or []
        self.arrays: list[str] = list(own) if isinstance(own, list) else [own]

    def has(self, key: str) -> bool:
        """Says whether the job sets a key, such as agent.max_steps."""
        value: object = self._keys
        for name in key.split("."):
            value = _mapping(value).get(name)
        return value is not None

    def section(self, name: str) -> dict[str, Any]:
        """Returns the keys that the job sets in a section, without defaults."""
        return _mapping(self._keys.get(name))

    def _any_source(
        self, fact: Literal["compacts", "env_is_service", "hands_out", "own_sampling", "splits", "starts_processes"]
    ) -> bool:
        return any(source[fact] for source in self._facts["sources"])

    def follow_unscaled(self, setting: str) -> dict[str, object]:
        """Makes the credit that of Dr. GRPO, because of this setting of the trainer. Returns a problem if the file has chosen another."""
        credit = self.section("credit")
        if credit.get("kind", self.section("search").get("kind")) == "pairs":
            return {}  # this estimator, which that search has by default, is rloo for a tree and scales nothing
        if "kind" not in credit and self._facts["begins_with_group"]:
            self._credit["credit.kind"] = "drgrpo"
        elif "kind" in credit and self._facts["credit"]["takes_base"] and "base" not in credit:
            self._credit["credit.base"] = "drgrpo"
        elif credit.get("base", credit.get("kind")) not in ("drgrpo", "rloo"):
            return {
                f"{setting} asks for the advantages of Dr. GRPO, and the job has another advantage estimator: switch the setting on, so that the job decides, or set `credit: drgrpo` there": True
            }
        return {}

    def follow_overlong(self, setting: str, longest: int, buffer: int) -> dict[str, object]:
        """Gives the credit DAPO's penalty for length, because of this setting of the trainer. Returns a problem if the file has another rule."""
        wanted = {"overlong": "soft", "soft_overlong": {"max": longest, "buffer": buffer}}
        self._credit |= {f"credit.{key}": value for key, value in wanted.items()}
        differs = any(self.section("credit").get(key, value) != value for key, value in wanted.items())
        return {
            f"{setting} differs from credit.overlong and credit.soft_overlong of the job: remove one of them": differs
        }

    def follow_arrays(self, how: Sampling, masks: object, experts: object, advice: str) -> dict[str, object]:
        """Makes the job record what the trainer replays. advice: how to make the trainer use a mask that the file asks for."""
        unused = "sampling_mask" in self.arrays and how.truncates and not masks
        wanted = {"sampling_mask": masks and how.truncates, "routed_experts": experts}
        self.arrays += [name for name, on in wanted.items() if on and name not in self.arrays]
        return {f"the trainer would not use the sampling mask that the job records: {advice}": unused}

    def training(self, how: Sampling) -> dict[str, Any]:
        """Returns the keys that a trainer sets. A tree keeps its shape."""
        search = self.section("search")
        sized = not self.tree or self._facts["begins_with_group"] and "size" not in search
        group = {"search.kind": search.get("kind", "group"), "search.size": how.size} if sized else {}
        return self._playing(how) | self._credit | ({"arrays": self.arrays} if self.arrays else {}) | group

    def evaluation(self, how: Sampling) -> dict[str, Any]:
        """Returns the keys for independent rollouts from the root, of which the credit leaves none out."""
        root = {"tasks.start.root": True} if self.starts else {}
        sections = {"": self._keys} | self._sources
        untaught = {f"{name}teacher": None for name, keys in sections.items() if keys.get("teacher")}
        unvalued = {"value": None} if self._facts["value_in_python"] else {}  # or its model would be loaded twice
        untrained = {"warnings.rows-repeat": "ignore"}  # the job of the training tells this cost
        return (
            self._playing(how)
            | root
            | untaught
            | unvalued
            | untrained
            | {"search": {"kind": "group", "size": how.size}, "credit": {"kind": "grpo", "singleton": "raw"}}
        )

    def _playing(self, how: Sampling) -> dict[str, Any]:
        """A lower limit of a reply in the file stays, and so does its limit of rollouts at a time."""
        keys: dict[str, Any] = {
            "sampling": {
                "temperature": how.temperature,
                "top_p": how.top_p,
                "top_k": max(how.top_k or 0, 0),
                "min_p": how.min_p or 0,
            }
        }
        keys |= self._reply_limit(how.max_tokens or _WHOLE_WINDOW)
        if self.arrays:  # only training needs them
            keys["arrays"] = []
        # The limit is that of each worker, so with the whole batch the first of them would take all tasks.
        # Commands need memory, and a service may not take so many sessions. For those, the job's default decides.
        light = not self._any_source("starts_processes") and not self._any_source("env_is_service")
        # give_up_after would grow with it.
        if light and not self.has_workers and not self.section("run").get("concurrency"):
            keys |= {
                "run.concurrency": _WHOLE_BATCH,
                "run.give_up_after": self.section("run").get("give_up_after") or 512,
            }
        return keys

    def _reply_limit(self, tokens: int) -> dict[str, object]:
        """Returns the keys that keep each reply within so many tokens."""
        agent = self.section("agent")
        sources = self._sources or {"": {}}
        # Tools make whole replies the steps, and only a running job knows its tools. These keys hold in both cases.
        described = zip(sources, self._facts["sources"], strict=True)
        in_steps = {name: sources[name] for name, facts in described if facts["segments_are_steps"]}
        has_one_reply = not any(part.get("env") for part in [self._keys, *sources.values()])
        # A budget reserves the limit of each rollout. Without that limit, the same budget would pay for fewer rollouts.
        has_budget = _mapping(self.section("search").get("budget")).get("generated_tokens")
        if in_steps == sources and (has_one_reply or has_budget):
            return {"agent.max_rollout_tokens": _lower(tokens, agent.get("max_rollout_tokens"))}
        keys = {"agent.max_tokens": _lower(tokens, agent.get("max_tokens"))}
        for name, source in in_steps.items():
            own = (agent | _mapping(source.get("agent"))).get("max_reply_tokens")
            keys[f"{name}agent.max_reply_tokens"] = _lower(tokens, own)
        return keys

    def response_limit(self, tokens: int | None) -> dict[str, Any]:
        """Returns the keys that keep the response of each row within so many tokens. A lower limit in the file stays."""
        if not tokens:
            return {}
        sources = {name: _mapping(source.get("agent")) for name, source in self._sources.items()}
        # A source that does not name the key has the value of the job.
        sections = {"": self.section("agent")} | {
            name: agent for name, agent in sources.items() if "max_response_tokens" in agent
        }
        return {
            f"{name}agent.max_response_tokens": _lower(tokens, agent.get("max_response_tokens"))
            for name, agent in sections.items()
        }

    def served(
        self,
        urls: Sequence[str],
        tokenizer: str,
        template_kwargs: Mapping[str, object] | None,
        longest: int | None = None,
    ) -> dict[str, Any]:
        """Returns the keys for the trainer's servers. Those of the file's policy that still make sense stay.

        longest: the most tokens of a row that the trainer is sized for. The servers may allow fewer.
        """
        own = self.section("policy")
        remote = self._facts["policy_is_service"]
        policy = {
            key: value for key, value in own.items() if key in _OF_ANY_KIND or remote and key not in _OF_ONE_SERVER
        }
        policy |= {
            "kind": "server",
            "urls": sorted(url if "://" in url else f"http://{url}" for url in urls),
            "tokenizer": os.path.expanduser(tokenizer),
        }
        if longest and not policy.keys() & {"window", "max_window"}:
            policy["max_window"] = longest
        return {"policy": policy} | template_keys(template_kwargs)


def template_keys(template_kwargs: Mapping[str, object] | None) -> dict[str, Any]:
    return {f"policy.chat_template_kwargs.{name}": value for name, value in (template_kwargs or {}).items()}


def refuse(trainer: str, problems: Mapping[str, object]) -> None:
    """Raises one error with all texts whose value is true."""
    if found := [text for text, holds in problems.items() if holds]:
        raise ValueError("\n  ".join([f"focus cannot generate rollouts for {trainer} with these settings:", *found]))


def _lower(tokens: int, own: object) -> object:
    """Returns the lower of two limits. A limit of the job that is no number stays, so that the program refuses it."""
    own = own or tokens
    return min(tokens, own) if isinstance(own, (int, float)) else own


def _mapping(value: object) -> dict[str, Any]:
    return dict(value) if isinstance(value, dict) else {}
