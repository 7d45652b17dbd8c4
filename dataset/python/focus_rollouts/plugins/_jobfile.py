"""Joins a job file with the settings of a trainer. The program checks the result."""

from __future__ import annotations

import dataclasses
import os
from collections.abc import Mapping, Sequence
from typing import Any

import yaml  # type: ignore[import-untyped, unused-ignore]

from .._keys import Keys
from .._wire import JobError
from ..job import Path, Settings, _assignments

_RENDERING = ("chat_template_kwargs", "date", "history", "template", "tokens", "tools")
_OF_ONE_SERVER = ("url", "urls", "urls_file", "dialect", "model", "version", "logprob_mode")
_WHOLE_WINDOW = 2**24  # the policy lowers the limit of a reply to the room in its window
_WHOLE_BATCH = 100_000  # the trainer's batch limits the rollouts, and the pool holds back what the servers cannot take
_SERVICES = ("mcp", "nemogym", "openenv")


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
    """What a plug-in must know about a job before the servers run, and so before the program can start."""

    def __init__(self, path: Path | Keys, settings: Settings = ()) -> None:
        self.keys = path if isinstance(path, Keys) else None  # it has the objects, if there are any
        self.path = os.path.abspath(path.file if isinstance(path, Keys) else path)
        if self.keys:  # the script may change its folder before the job starts
            self.keys.file = self.path
        self.settings = self.keys.settings if self.keys else _assignments(settings)
        try:
            with open(self.path, encoding="utf-8") as file:
                self._keys = dict(yaml.safe_load(file) or {})
            for name, _, value in (setting.partition("=") for setting in self.settings):
                self._keys = _with(self._keys, name.replace("[", ".").replace("]", "").split("."), yaml.safe_load(value))
        except (OSError, TypeError, ValueError, yaml.YAMLError) as error:
            raise JobError(f"read the job {self.path} with its settings: {error}") from error
        self.mixed = bool(self._keys.get("mix"))
        self.tree = self.section("search").get("kind", "group") != "group"
        self._rewinds = self.section("search").get("kind") == "rewind"  # it begins with a group, and has its credit
        self.credits_in_python = _has_term(self._keys.get("credit"), "python")
        self.learns_from_equal_rewards = self.credits_in_python or _has_term(self._keys.get("credit"), "mistake")
        mix = self._keys.get("mix")
        parts = [part for part in [self._keys, *(mix if isinstance(mix, list) else ())] if isinstance(part, dict)]
        self._sources = {f"mix.{i}.": _long(source) for i, source in enumerate(mix if isinstance(mix, list) else ())}
        managers = [manager for source in self._sources.values() or [{}] for manager in self._managers(source)]
        refuse("a trainer", {"it computes all logprobs at one temperature: remove context.sampling from the job": any(m.get("sampling") for m in managers)})
        players = [_long(part.get("player")) for part in parts]
        self._uses_service = any(_long(part.get("env")).get("kind") in _SERVICES for part in parts)
        # The sections tasks.start of the job and its sources.
        self.starts = [start for part in parts if isinstance(tasks := part.get("tasks"), dict) and isinstance(start := tasks.get("start"), dict)]
        self.programs = [player for player in players if player.get("kind") == "program"]
        refuse("a trainer", {"nobody would take its rollouts: give the player a command, agent or path": any(not p.keys() & {"command", "agent", "path"} for p in self.programs)})
        self.teachers = [_long(_long(source).get("teacher") or self._keys.get("teacher")) for source in (mix if isinstance(mix, list) and mix else [{}])]
        widths = {teacher.get("top_k", 0) if teacher else None for teacher in self.teachers}
        # Trainers want a field for all rows or for none. So this is None unless all sources have teachers with the same top_k.
        self.teacher_top_k: int | None = widths.pop() if len(widths) == 1 else None
        # A split job has rows that train only a part of a rollout.
        self.split = self.tree or any(m.get("kind", "append_only") not in ("append_only", "workspace") for m in managers) or bool(self.programs)
        self.compacts = any(m.get("kind", "append_only") not in ("append_only", "workspace", "segments") for m in managers)
        self._credit: dict[str, Any] = {}
        self.has_workers = False
        own = self._keys.get("arrays") or []
        self.arrays: list[str] = list(own) if isinstance(own, list) else [own]

    def has(self, key: str) -> bool:
        """Says whether the job sets a key, such as agent.max_steps."""
        value: object = self._keys
        for name in key.split("."):
            value = _long(value).get(name)
        return value is not None

    def section(self, name: str) -> dict[str, Any]:
        return _with_kind(self._keys.get(name)) if name in ("search", "credit", "value") else _long(self._keys.get(name))

    def _managers(self, source: Mapping[str, Any]) -> list[dict[str, Any]]:
        """Returns the context managers of a source. Without the key it has those of the job, and with `[]` none."""
        written = self._keys.get("context") if source.get("context") is None else source["context"]
        return [_with_kind(manager) for manager in (written if isinstance(written, list) else [written])]

    def follow_unscaled(self, setting: str) -> dict[str, object]:
        """Makes the credit that of Dr. GRPO, because of this setting of the trainer. Returns a problem if the file has chosen another."""
        credit = self.section("credit")
        if "kind" not in credit and (self._rewinds or not self.tree):
            self._credit["credit.kind"] = "drgrpo"
        elif credit.get("kind") in ("broadcast", "fold", "mistake", "redistribute") and "base" not in credit:
            self._credit["credit.base"] = "drgrpo"
        elif credit.get("base", credit.get("kind")) not in ("drgrpo", "rloo"):
            return {f"{setting} asks for the advantages of Dr. GRPO, and the job has another credit: switch the setting on, so that the job decides, or set `credit: drgrpo` there": True}
        return {}

    def follow_overlong(self, setting: str, longest: int, buffer: int) -> dict[str, object]:
        """Gives the credit DAPO's penalty for length, because of this setting of the trainer. Returns a problem if the file has another rule."""
        wanted = {"overlong": "soft", "soft_overlong": {"max": longest, "buffer": buffer}}
        self._credit |= {f"credit.{key}": value for key, value in wanted.items()}
        differs = any(self.section("credit").get(key, value) != value for key, value in wanted.items())
        return {f"{setting} differs from credit.overlong and credit.soft_overlong of the job: remove one of them": differs}

    def follow_arrays(self, how: Sampling, masks: object, experts: object, advice: str) -> dict[str, object]:
        """Makes the job record what the trainer replays. advice: how to make the trainer use a mask that the file asks for."""
        unused = "sampling_mask" in self.arrays and how.truncates and not masks
        wanted = {"sampling_mask": masks and how.truncates, "routed_experts": experts}
        self.arrays += [name for name, on in wanted.items() if on and name not in self.arrays]
        return {f"the trainer would not use the sampling mask that the job records: {advice}": unused}

    def training(self, how: Sampling) -> dict[str, Any]:
        """Returns the keys that a trainer sets. A tree keeps its shape."""
        search = self.section("search")
        sized = not self.tree or self._rewinds and "size" not in search
        group = {"search.kind": search.get("kind", "group"), "search.size": how.size} if sized else {}
        return self._playing(how) | self._credit | ({"arrays": self.arrays} if self.arrays else {}) | group

    def evaluation(self, how: Sampling) -> dict[str, Any]:
        """Returns the keys for independent rollouts from the root, of which the credit leaves none out."""
        root = {"tasks.start.root": True} if self.starts else {}
        sections = {"": self._keys} | self._sources
        untaught = {f"{name}teacher": None for name, keys in sections.items() if keys.get("teacher")}
        unvalued = {"value": None} if self.section("value").get("kind") == "python" else {}  # or its model would be loaded twice
        untrained = {"warnings.rows-repeat": "ignore"}  # the job of the training tells this cost
        return self._playing(how) | root | untaught | unvalued | untrained | {"search": {"kind": "group", "size": how.size}, "credit": {"kind": "grpo", "singleton": "raw"}}

    def _playing(self, how: Sampling) -> dict[str, Any]:
        """A lower limit of a reply in the file stays, and so does its limit of rollouts at a time."""
        keys: dict[str, Any] = {"sampling": {"temperature": how.temperature, "top_p": how.top_p, "top_k": max(how.top_k or 0, 0), "min_p": how.min_p or 0}}
        keys |= self._reply_limit(how.max_tokens or _WHOLE_WINDOW)
        if self.arrays:  # only training needs them
            keys["arrays"] = []
        # The limit is that of each worker, so with the whole batch the first of them would take all tasks.
        # Commands need memory, and a service may not take so many sessions. For those, the job's default decides.
        light = all("path" in p for p in self.programs) and not self._uses_service
        if light and not self.has_workers and not self.section("run").get("concurrency"):  # give_up_after would grow with it
            keys |= {"run.concurrency": _WHOLE_BATCH, "run.give_up_after": self.section("run").get("give_up_after") or 512}
        return keys

    def _reply_limit(self, tokens: int) -> dict[str, int]:
        """Returns the keys that keep each reply within so many tokens."""
        agent = self.section("agent")
        sources = self._sources or {"": {}}
        in_steps = {name: source for name, source in sources.items() if self._may_limit_only_segments(self._managers(source))}
        has_one_reply = not any(part.get("env") for part in [self._keys, *sources.values()])
        # A budget reserves the limit of each rollout. Without that limit, the same budget would pay for fewer rollouts.
        has_budget = _long(self.section("search").get("budget")).get("generated_tokens")
        if in_steps == sources and (has_one_reply or has_budget):
            return {"agent.max_rollout_tokens": min(tokens, agent.get("max_rollout_tokens") or tokens)}
        keys = {"agent.max_tokens": min(tokens, agent.get("max_tokens") or tokens)}
        for name, source in in_steps.items():
            own = (agent | _long(source.get("agent"))).get("max_reply_tokens")
            keys[f"{name}agent.max_reply_tokens"] = min(tokens, own or tokens)
        return keys

    def _may_limit_only_segments(self, managers: Sequence[Mapping[str, Any]]) -> bool:
        """Says whether each segment may be a step. With tools it is not, but the file does not show them."""
        segments = next((m for m in managers if m.get("kind") == "segments"), None)
        if segments is None:
            return False
        reads_whole_replies = self.section("parser").get("kind", "auto") not in ("auto", "token_chunk")
        return not (len(managers) > 1 or segments.get("stop") or segments.get("no_step") or reads_whole_replies)

    def response_limit(self, tokens: int | None) -> dict[str, Any]:
        """Returns the keys that keep the response of each row within so many tokens. A lower limit in the file stays."""
        if not tokens:
            return {}
        sources = {name: _long(source.get("agent")) for name, source in self._sources.items()}
        # A source that does not name the key has the value of the job.
        sections = {"": self.section("agent")} | {name: agent for name, agent in sources.items() if "max_response_tokens" in agent}
        return {f"{name}agent.max_response_tokens": min(tokens, agent.get("max_response_tokens") or tokens) for name, agent in sections.items()}

    def served(self, urls: Sequence[str], tokenizer: str, template_kwargs: Mapping[str, Any] | None, longest: int | None = None) -> dict[str, Any]:
        """Returns the keys for the trainer's servers. Those of the file's policy that still make sense stay.

        longest: the most tokens of a row that the trainer is sized for. The servers may allow fewer.
        """
        own = self.section("policy")
        remote = own.get("kind") in ("server", "vllm")
        policy = {key: value for key, value in own.items() if key in _RENDERING or remote and key not in _OF_ONE_SERVER}
        policy |= {"kind": "server", "urls": sorted(url if "://" in url else f"http://{url}" for url in urls), "tokenizer": os.path.expanduser(tokenizer)}
        if longest and not policy.keys() & {"window", "max_window"}:
            policy["max_window"] = longest
        return {"policy": policy} | template_keys(template_kwargs)


def template_keys(template_kwargs: Mapping[str, Any] | None) -> dict[str, Any]:
    return {f"policy.chat_template_kwargs.{name}": value for name, value in (template_kwargs or {}).items()}


def refuse(trainer: str, problems: Mapping[str, object]) -> None:
    """Raises one error with all texts whose value is true."""
    if found := [text for text, holds in problems.items() if holds]:
        raise ValueError("\n  ".join([f"focus cannot play for {trainer} with these settings:", *found]))


def _has_term(credit: object, kind: str) -> bool:
    keys = _with_kind(credit)
    return keys.get("kind") == kind or any(_has_term(_long(term).get("method"), kind) for term in keys.get("terms") or ())


def _with_kind(section: object) -> dict[str, Any]:
    """Gives `mine.py` and `{path: mine.py}` the kind python, as the program does."""
    keys = _long(section)
    return keys | {"kind": "python"} if str(keys.get("kind") or keys.get("path")).endswith(".py") else keys


def _long(section: object) -> dict[str, Any]:
    if isinstance(section, str):
        return {"kind": section}
    return dict(section) if isinstance(section, dict) else {}


def _with(section: object, path: Sequence[str], value: object) -> Any:
    """Returns the section with one value changed, as by the program's --set."""
    if not path:
        return value
    key, *rest = path
    if isinstance(section, list) and key.isdecimal() and int(key) < len(section):
        at = int(key)
        removes = value is None and not rest and isinstance(section[at], (dict, list))
        return [*section[:at], *([] if removes else [_with(section[at], rest, value)]), *section[at + 1 :]]
    keys = _long(section)
    return keys | {key: _with(keys.get(key), rest, value)}
