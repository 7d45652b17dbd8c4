"""Joins a job file with the settings of a trainer. The program checks the result."""

from __future__ import annotations

import dataclasses
import os
from collections.abc import Mapping, Sequence
from typing import Any

import yaml  # type: ignore[import-untyped, unused-ignore]

from .._wire import JobError
from ..job import Path, Settings, _assignments

_RENDERING = ("chat_template_kwargs", "date", "history", "template", "tokens", "tools")
_OF_ONE_SERVER = ("url", "urls", "urls_file", "dialect", "model", "version", "logprob_mode")


@dataclasses.dataclass(frozen=True)
class Sampling:
    """How a trainer wants a task to be played. A `top_k` below 1 and a `max_tokens` of None are no limit."""

    size: int
    max_tokens: int | None
    temperature: float
    top_p: float
    top_k: int | None
    min_p: float | None = None


class JobFile:
    """What a plug-in must know about a job before the servers run, and so before the program can start."""

    def __init__(self, path: Path, settings: Settings = ()) -> None:
        self.path, self.settings = os.path.abspath(path), _assignments(settings)
        try:
            with open(self.path, encoding="utf-8") as file:
                self._keys = dict(yaml.safe_load(file) or {})
            for name, _, value in (setting.partition("=") for setting in self.settings):
                self._keys = _with(self._keys, name.split("."), yaml.safe_load(value))
        except (OSError, TypeError, ValueError, yaml.YAMLError) as error:
            raise JobError(f"read the job {self.path} with its settings: {error}") from error
        refuse("a trainer", {"it computes all logprobs at one temperature: remove context.sampling from the job": self.section("context").get("sampling")})
        self.mixed = bool(self._keys.get("mix"))
        self.tree = self.section("search").get("kind", "group") != "group"
        # A split job has rows that train only a part of a rollout.
        self.split = self.tree or self.section("context").get("kind", "append_only") != "append_only"

    def section(self, name: str) -> dict[str, Any]:
        return _long(self._keys.get(name))

    def training(self, how: Sampling) -> dict[str, Any]:
        """Returns the keys that a trainer sets. A tree keeps its shape, and a lower limit of a reply stays."""
        keys: dict[str, Any] = {"sampling": {"temperature": how.temperature, "top_p": how.top_p, "top_k": max(how.top_k or 0, 0), "min_p": how.min_p or 0}}
        if how.max_tokens:
            limit = "max_rollout_tokens" if self.section("context").get("kind") == "segments" else "max_tokens"  # there a reply is many requests
            keys[f"agent.{limit}"] = min(how.max_tokens, self.section("agent").get(limit) or how.max_tokens)
        return keys if self.tree else keys | {"search.kind": "group", "search.size": how.size}

    def evaluation(self, how: Sampling) -> dict[str, Any]:
        """Returns the keys for independent rollouts, of which the credit leaves none out."""
        return self.training(how) | {"search": {"kind": "group", "size": how.size}, "credit": {"kind": "grpo", "singleton": "raw"}}

    def served(self, urls: Sequence[str], tokenizer: str, template_kwargs: Mapping[str, Any] | None) -> dict[str, Any]:
        """Returns the keys for the trainer's servers. Those of the file's policy that still make sense stay."""
        own = self.section("policy")
        remote = own.get("kind") in ("server", "vllm")
        policy = {key: value for key, value in own.items() if key in _RENDERING or remote and key not in _OF_ONE_SERVER}
        policy |= {"kind": "server", "urls": sorted(url if "://" in url else f"http://{url}" for url in urls), "tokenizer": os.path.expanduser(tokenizer)}
        return {"policy": policy} | template_keys(template_kwargs)


def template_keys(template_kwargs: Mapping[str, Any] | None) -> dict[str, Any]:
    return {f"policy.chat_template_kwargs.{name}": value for name, value in (template_kwargs or {}).items()}


def refuse(trainer: str, problems: Mapping[str, object]) -> None:
    """Raises one error with all texts whose value is true."""
    if found := [text for text, holds in problems.items() if holds]:
        raise ValueError("\n  ".join([f"focus cannot play for {trainer} with these settings:", *found]))


def _long(section: object) -> dict[str, Any]:
    if isinstance(section, str):
        return {"kind": section}
    return dict(section) if isinstance(section, dict) else {}


def _with(section: object, path: Sequence[str], value: object) -> dict[str, Any]:
    keys = _long(section)
    return keys | {path[0]: _with(keys.get(path[0]), path[1:], value) if path[1:] else value}
