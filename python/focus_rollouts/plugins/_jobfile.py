"""Joins a job file with the settings of a trainer. The program reads the file, and checks the result."""

from __future__ import annotations

import dataclasses
import os
from collections.abc import Mapping, Sequence
from typing import Any, Literal

from .._protocol import _warnings
from .._running import _program
from .._settings._keys import Keys
from ..job import Path, Settings, _assignments

_OF_ANY_KIND = ("chat_template_kwargs", "date", "history", "response_template", "template", "tokens", "tools", "window")
_OF_ONE_SERVER = ("url", "urls", "urls_file", "dialect", "model", "version", "logprob_mode")
# This limit of a reply stands for no limit. The policy lowers it to the room that is left in the context length.
_WHOLE_WINDOW = 2**24
# This concurrency stands for no limit. The trainer's batch limits the rollouts, and the pool of servers holds back the
# requests that the servers cannot take.
_WHOLE_BATCH = 100_000


@dataclasses.dataclass(frozen=True)
class Sampling:
    """A trainer's group size and sampling parameters. A `top_k` below 1 and a `max_tokens` of None mean no limit."""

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
    """What a plug-in knows about a job before the job starts. The job cannot start until the trainer's servers run."""

    def __init__(self, path: Path | Keys, settings: Settings = (), program: Path | None = None) -> None:
        self.keys = path if isinstance(path, Keys) else None  # A `Keys` also holds the Python objects of the job.
        self.path = os.path.abspath(path.file if isinstance(path, Keys) else path)
        if self.keys:  # The script may change its working directory before the job starts.
            self.keys.file = self.path
        self.settings = self.keys.settings if self.keys else _assignments(settings)
        # `focus help reference/formats` lists the fields of the job's description.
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
        # A trainer wants a teacher's logprobs for all training sequences or for none. So `teacher_top_k` is None unless
        # all sources have teachers with the same top_k.
        self.teacher_top_k: int | None = widths.pop() if len(widths) == 1 else None
        # A job is split if a training sequence can hold only a part of a rollout, as with trees and folds.
        self.split = self.tree or self._any_source("splits")
        self.compacts = self._any_source("compacts")
        # Each trainer divides by the standard deviation, unless `follow_unscaled` or `follow_critic` says otherwise.
        self._credit: dict[str, Any] = {"credit.kind": "grpo"} if self._facts["credit"]["is_default"] else {}
        self.has_workers = False
        # The trainer's settings that the plug-in does not know, and lets pass because they have their defaults.
        self.unknown_defaults: list[str] = []
        own = self._keys.get("arrays") or []
        self.arrays: list[str] = list(own) if isinstance(own, list) else [own]
        self.top_logprobs = 0  # How many top logprobs of each sampled token the trainer's loss needs.

    def has(self, key: str) -> bool:
        """Says whether the job sets a key, such as agent.max_steps."""
        return self.value(key) is not None

    def value(self, key: str) -> object:
        """Returns what the job sets a key to, such as mix.0.agent.max_steps, or None."""
        prefix = next((prefix for prefix in self._sources if key.startswith(prefix)), "")
        value: object = self._sources.get(prefix, self._keys)
        for name in key.removeprefix(prefix).split("."):
            value = _mapping(value).get(name)
        return value

    def section(self, name: str) -> dict[str, Any]:
        """Returns the keys that the job sets in a section, without defaults."""
        return _mapping(self._keys.get(name))

    def action_of(self, code: str) -> str:
        """Returns what the job does with a warning: show, ignore or error."""
        return _warnings.action_of(code, self.section("warnings"))

    @property
    def has_several_turns(self) -> bool:
        """Says whether a rollout can have several turns or folds."""
        return self.split or any(part.get("env") for part in [self._keys, *self._sources.values()])

    @property
    def solved_above(self) -> float:
        """The reward above which a rollout is a success."""
        above = self.section("search").get("solved_above")
        return 0.5 if above is None else float(above)

    def _any_source(
        self, fact: Literal["compacts", "env_is_service", "hands_out", "own_sampling", "splits", "starts_processes"]
    ) -> bool:
        return any(source[fact] for source in self._facts["sources"])

    def follow_unscaled(self, setting: str) -> dict[str, object]:
        """Gives the job Dr. GRPO's advantage estimator, which does not divide by the standard deviation.

        Returns a problem for `refuse` if the job file has chosen an estimator that scales.
        setting: the trainer's setting that asks for unscaled advantages.
        """
        credit = self.section("credit")
        if credit.get("kind", self.section("search").get("kind")) == "pairs":
            # The estimator `pairs`, which is the default of the search `pairs`, is RLOO for a tree and scales nothing.
            return {}
        if "kind" not in credit and self._facts["begins_with_group"]:
            self._credit["credit.kind"] = "drgrpo"
        elif "kind" in credit and self._facts["credit"]["takes_base"] and "base" not in credit:
            self._credit["credit.base"] = "drgrpo"
        elif credit.get("base", credit.get("kind")) not in ("drgrpo", "rloo"):
            return {
                f"{setting} asks for the advantages of Dr. GRPO, and the job has another advantage estimator: switch the setting on, so that the job decides, or set `credit: drgrpo` there": True
            }
        return {}

    def follow_critic(self, setting: str) -> dict[str, object]:
        """Gives the job `credit: critic`. Returns its problems with a critic, for `refuse`.

        setting: the trainer's setting that asks for a critic.
        """
        search, credit = self.section("search"), self.section("credit")
        self._credit = {"credit": credit | {"kind": "critic"}}
        unfit = {
            "a tree, because a critic needs independent rollouts: write `search: group`": self.tree,
            "search.proposal: remove it": search.get("proposal"),
            "search.pilot: remove it": search.get("pilot"),
            "search.until_spread: remove it": search.get("until_spread"),
            "the job's advantage estimator, which it would replace: remove `credit`": not self.credits_per_rollout
            and not self.tree,
            "credit.overlong: soft: subtract the penalty in your reward": credit.get("overlong") == "soft",
            "credit.drop_zero_spread: remove it": credit.get("drop_zero_spread"),
            "credit.singleton: drop: remove it": credit.get("singleton") == "drop",
            "credit.gamma: remove it": credit.get("gamma", 1) != 1,
        }
        return {f"the critic of {setting} does not work with {text}": found for text, found in unfit.items()}

    def without_critic(self, advice: str) -> dict[str, object]:
        """Returns a problem for `refuse` if the job is for a critic, and the trainer has none.

        advice: says what else the user can do.
        """
        is_for_critic = self.section("credit").get("kind") == "critic"
        return {f"with `credit: critic`, nothing would give a baseline: remove it, or {advice}": is_for_critic}

    def follow_overlong(self, setting: str, longest: int, buffer: int) -> dict[str, object]:
        """Gives the job DAPO's penalty for long rollouts.

        Returns a problem for `refuse` if the job file has another rule.
        setting: the trainer's setting that asks for the penalty.
        """
        wanted = {"overlong": "soft", "soft_overlong": {"max": longest, "buffer": buffer}}
        self._credit |= {f"credit.{key}": value for key, value in wanted.items()}
        differs = any(self.section("credit").get(key, value) != value for key, value in wanted.items())
        return {
            f"{setting} differs from credit.overlong and credit.soft_overlong of the job: remove one of them": differs
        }

    def follow_arrays(
        self, how: Sampling, masks: object, experts: object, advice: str, *, top: int = 0
    ) -> dict[str, object]:
        """Makes the job record the sampling masks and the routed experts, if the trainer replays them.

        Returns a problem for `refuse` if the job records masks that the trainer would not use.
        advice: tells the user how to make the trainer use the masks.
        top: how many top logprobs the training's job records for each sampled token, for score centering.
        """
        self.top_logprobs = top
        unused = "sampling_mask" in self.arrays and how.truncates and not masks
        wanted = {"sampling_mask": masks and how.truncates, "routed_experts": experts}
        self.arrays += [name for name, on in wanted.items() if on and name not in self.arrays]
        return {
            f"the trainer would not use the sampling mask that the job records: {advice}": unused,
            # The advantages carry the importance ratio of the sampled token, which is not that of the other tokens.
            "score centering needs the top logprobs of the trainer's sampling parameters: switch it off, or remove search.proposal": top
            and self.section("search").get("proposal"),
        }

    def training(self, how: Sampling) -> dict[str, Any]:
        """Returns the job keys for training with the trainer's sampling parameters and group size.

        A tree search keeps the shape that the job file gives it.
        """
        search = self.section("search")
        sized = not self.tree or self._facts["begins_with_group"] and "size" not in search
        group = {"search.kind": search.get("kind", "group"), "search.size": how.size} if sized else {}
        keys = self._playing(how)
        if top := self.top_logprobs or self.value("sampling.top_logprobs"):
            keys["sampling"]["top_logprobs"] = top
        return keys | self._credit | ({"arrays": self.arrays} if self.arrays else {}) | group

    def evaluation(self, how: Sampling) -> dict[str, Any]:
        """Returns the job keys for an evaluation.

        Its rollouts are independent and begin at the prompt, and the advantage estimator drops none of them.
        """
        root = {"tasks.start.root": True} if self.starts else {}
        sections = {"": self._keys} | self._sources
        untaught = {f"{name}teacher": None for name, keys in sections.items() if keys.get("teacher")}
        # An evaluation drops a value function in Python, because its model would otherwise be loaded twice.
        unvalued = {"value": None} if self._facts["value_in_python"] else {}
        untrained = {"warnings.rows-repeat": "ignore"}  # Only the training's job warns of repeated tokens.
        search: dict[str, Any] = {"kind": "group", "size": how.size}
        if "solved_above" in self.section("search"):
            search["solved_above"] = self.solved_above
        return (
            self._playing(how)
            | root
            | untaught
            | unvalued
            | untrained
            | {"search": search, "credit": {"kind": "grpo", "singleton": "raw"}}
        )

    def _playing(self, how: Sampling) -> dict[str, Any]:
        """Returns the job keys that training and evaluation have in common.

        If the job file sets a lower limit of a reply, or `run.concurrency`, that setting stays.
        """
        keys: dict[str, Any] = {
            "sampling": {
                "temperature": how.temperature,
                "top_p": how.top_p,
                "top_k": max(how.top_k or 0, 0),
                "min_p": how.min_p or 0,
            }
        }
        keys |= self._reply_limit(how.max_tokens or _WHOLE_WINDOW)
        if self.arrays:  # Only training needs sampling masks and routed experts.
            keys["arrays"] = []
        # run.concurrency applies to each worker. If it allowed the whole batch, the first worker would take all tasks.
        # A job that starts processes or uses a service keeps its default too, because processes need memory, and a
        # service may refuse so many sessions.
        light = not self._any_source("starts_processes") and not self._any_source("env_is_service")
        # run.give_up_after is set too, because its default would grow with run.concurrency.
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
        # With tools, a step is a whole reply and not a segment, but only a running job knows whether it has tools. The
        # limits of replies are chosen so that they hold in both cases.
        described = zip(sources, self._facts["sources"], strict=True)
        in_steps = {name: sources[name] for name, facts in described if facts["segments_are_steps"]}
        has_one_reply = not any(part.get("env") for part in [self._keys, *sources.values()])
        # A search's budget reserves agent.max_rollout_tokens for each rollout. Without that key, the same budget would
        # pay for fewer rollouts.
        has_budget = _mapping(self.section("search").get("budget")).get("generated_tokens")
        if in_steps == sources and (has_one_reply or has_budget):
            return {"agent.max_rollout_tokens": _lower(tokens, agent.get("max_rollout_tokens"))}
        keys = {"agent.max_tokens": _lower(tokens, agent.get("max_tokens"))}
        for name, source in in_steps.items():
            own = (agent | _mapping(source.get("agent"))).get("max_reply_tokens")
            keys[f"{name}agent.max_reply_tokens"] = _lower(tokens, own)
        return keys

    def response_limit(self, tokens: int | None) -> dict[str, Any]:
        """Returns the job keys that limit the response of each training sequence to `tokens`.

        A lower limit in the job file stays.
        """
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
        """Returns the job keys that make the trainer's servers the policy.

        The keys of the job file's own `policy` stay if they also apply to these servers.
        longest: the most tokens of a training sequence that the trainer is sized for. The servers may allow fewer.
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
    """Raises one `ValueError` that lists each problem whose value is true. The keys of `problems` are the messages."""
    if found := [text for text, holds in problems.items() if holds]:
        raise ValueError("\n  ".join([f"focus cannot generate rollouts for {trainer} with these settings:", *found]))


def _lower(tokens: int, own: object) -> object:
    """Returns the lower of the trainer's limit and the job's own.

    If the job's limit is not a number, it is returned unchanged, so that the program refuses it.
    """
    own = own or tokens
    return min(tokens, own) if isinstance(own, (int, float)) else own


def _mapping(value: object) -> dict[str, Any]:
    return dict(value) if isinstance(value, dict) else {}
