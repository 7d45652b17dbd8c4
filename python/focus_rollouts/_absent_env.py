"""Stands for an environment that a reward has not got. Looking at it does nothing, and each use is noticed."""

from __future__ import annotations

import sys
from types import FrameType
from typing import Any, NoReturn

from .scoring import Episode

# These walk all attributes of an object, without an interest in any of them.
_WALKERS = {"dataclasses", "inspect", "copy", "copyreg", "pprint", "json", "pydoc", "rich"}
# A debugger waits for commands in these functions.
_PROMPTS = {("pdb", "interaction"), ("pydevd", "do_wait_suspend")}


class Absence:
    """Says what happens if code needs the environment. This class is for an episode that was pickled."""

    why = "the environment was not pickled with its episode"

    def read(self) -> None:
        """Runs when code reads `episode.env`. That code may only print the value."""

    def use(self) -> NoReturn:
        """Runs when code uses the missing environment, as by reading one of its attributes."""
        raise RuntimeError(self.why)


def withhold_env(episode: Episode, absence: Absence) -> None:
    """Gives an episode the stand-in. None would give `if episode.env` a wrong answer without a sign."""
    episode.env = AbsentEnv(absence)
    episode.__class__ = EpisodeWithoutEnv


class AbsentEnv:
    __slots__ = ("_focus_absence",)

    def __init__(self, absence: Absence) -> None:
        self._focus_absence = absence

    def __repr__(self) -> str:
        return f"<{self._focus_absence.why}>"

    def __bool__(self) -> bool:
        _read(self)
        return True

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        _read(self)  # isinstance asks for it
        return AbsentEnv

    def __getattr__(self, name: str) -> NoReturn:
        # Libraries look for their hooks, such as __array__.
        if (name.startswith("__") and name != "__dict__") or _only_looks(sys._getframe(1)):
            raise AttributeError(f"{name}: {self._focus_absence.why}")
        self._focus_absence.use()

    def __getitem__(self, key: object) -> NoReturn:
        if _only_looks(sys._getframe(1)):
            raise TypeError(self._focus_absence.why)
        self._focus_absence.use()

    def __len__(self) -> int:
        return self.__getitem__(0)

    def __deepcopy__(self, memo: object = None) -> AbsentEnv:
        return self

    __copy__ = __deepcopy__

    def __reduce__(self) -> tuple[type, tuple[Absence]]:
        return AbsentEnv, (Absence(),)


class EpisodeWithoutEnv(Episode):
    """An episode that notices who reads `env`."""

    @property
    def env(self) -> Any:
        held = vars(self)["env"]
        if type(held) is AbsentEnv:
            _read(held)
        return held

    @env.setter
    def env(self, value: object) -> None:
        vars(self)["env"] = value


def _read(env: AbsentEnv) -> None:
    if not _only_looks(sys._getframe(2)):
        env._focus_absence.read()


def _only_looks(reader: FrameType) -> bool:
    if _package_of(reader) in _WALKERS:
        return True
    frame: FrameType | None = reader
    # A debugger beyond the worker has started the whole job, and has not stopped in this reward.
    while frame and "focus_worker" not in _package_of(frame):
        if (_package_of(frame), frame.f_code.co_name) in _PROMPTS:
            return True
        frame = frame.f_back
    return False


def _package_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]
