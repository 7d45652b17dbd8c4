"""Subclasses of gymnasium.Env whose reward shows what `reset` has got and drawn."""

import random
from typing import Any

import gymnasium


class Game(gymnasium.Env):
    level = 1.0

    def reset(self, *, seed: Any = None, options: Any = None) -> Any:
        super().reset(seed=seed)
        self.level = (options or {}).get("level", 1)
        return "Go.", {}

    def step(self, action: str) -> Any:
        return "End.", self.level, True, False, {}


class Reads(Game):
    def reset(self, **row: Any) -> Any:
        self.level = row.get("level", 1)
        return "Go.", {}


class Needs(Game):
    def reset(self, **kwargs: Any) -> Any:
        level = kwargs.pop("level")
        first = super().reset(**kwargs)
        self.level = level
        return first


class PassesOn(Game):
    def reset(self, **kwargs: Any) -> Any:
        self.level += random.random()
        gymnasium.Env.reset(self, **kwargs)
        self.level += self.np_random.random()
        return "Go.", {}


class Wraps(gymnasium.Wrapper):
    def __init__(self) -> None:
        super().__init__(gymnasium.wrappers.TimeLimit(PassesOn(), 5))

    def reset(self, **kwargs: Any) -> Any:
        return self._begin(level=0, **kwargs)

    def _begin(self, level: int, **kwargs: Any) -> Any:
        return self.env.reset(**kwargs)
