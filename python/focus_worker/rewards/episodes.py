"""Calls a reward that takes an `Episode`, or a list with the episodes of a group."""

from __future__ import annotations

import sys
from collections.abc import Callable
from importlib import import_module
from typing import TYPE_CHECKING, NoReturn

from ..boundary.declarations import Guesses
from ..boundary.hints import layers_of, written_hints
from ..boundary.provided import provide
from ..boundary.results import as_list
from ..boundary.reward_texts import Named
from ..boundary.signatures import Signature, is_async
from ..runtime.blame import fatal
from ..runtime.calls import Call, Unsupported
from .function import result_of

if TYPE_CHECKING:
    from ..runtime.messages import LoadedReward, Sample, Score

READER = "focus_rollouts._episodes"
STAND_IN = "focus_rollouts._absent_env"


def episodes_asked(function: object, *, by_name: bool) -> tuple[str, Signature]:
    """Says whether a function takes "one" episode, a "group" or none ("").

    It also returns the parameters inside of any decorator.
    """
    visible = next((one for one in layers_of(function) if Signature.of(one).names), function)
    signature = Signature.of(visible)
    if READER not in sys.modules and mentions_episode(function, signature):  # other rewards save the import
        provide()
    reader = sys.modules.get(READER)
    try:
        return reader.asked_by(visible, by_name=by_name) if reader else "", signature
    except TypeError as error:
        raise Unsupported(str(error)) from None


def mentions_episode(function: object, signature: Signature) -> bool:
    hints = written_hints(function)
    return "episode" in f"{signature}{hints}".lower() or "Rollout" in str(hints)


class EnvNeeded(BaseException):
    """Ends a call of a reward that reads an environment which focus has not kept.

    It is no Exception, so `except Exception` does not catch it.
    """


class ClosedEnv:
    """Stands for `episode.env` after the environment was closed. If the reward reads it, focus plays the group again."""

    why = "the environment, which focus keeps once the code of the reward reads `episode.env`"
    is_needed = False

    def use(self) -> NoReturn:
        self.is_needed = True
        raise EnvNeeded

    read = use


class RemoteEnv:
    """Stands for `episode.env` if the environment is in another process. A reward that reads it stops the job."""

    why = "the environment, which is in another process"

    def __init__(self, name: str) -> None:
        self.advice = (
            f"{name} reads `episode.env`, which is in another process. "
            "Give the reward and the environment both as objects, or both as files"
        )

    def use(self) -> NoReturn:
        raise fatal(self.advice)

    read = use  # `isinstance(episode.env, Game)` would be wrong without an error


class EpisodeReward:
    """A reward function whose first parameter gets an Episode, or the episodes of a group."""

    def __init__(
        self,
        function: Callable[..., object],
        name: str,
        asked: str,
        signature: Signature,
        options: Named,
        names: set[str],
    ) -> None:
        self.function, self.name, self.signature, self.options = function, name, signature, options
        self.batch = asked == "group"
        self.guesses = Guesses()
        self.reads_pictures = "pictures" in signature.names[1:] and "pictures" not in options
        if missing := signature.missing({signature.names[0], "pictures", *options}):
            raise Unsupported(
                f"{name}{signature} takes an Episode, so nothing fills {', '.join(missing)}. "
                "Read a column from episode.row, or set a value in reward.args"
            )
        if not signature.keywords and (unknown := sorted(options.keys() - signature.names[1:])):
            raise Unsupported(f"{name}{signature} has no parameter {', '.join(unknown)}: remove it from reward.args")
        # An environment that is kept for the reward closes late, and a resumed run repeats its calls. So focus keeps
        # environments from the start only if the code has the name `env`, and otherwise once the code reads one.
        self.reads_env = "env" in names

    def about(self) -> LoadedReward:
        """Returns the answer to the frame `load`."""
        return {
            "convention": "episode",
            "name": self.name,
            "batch": self.batch,
            "sessions": self.reads_env,
            "reads_pictures": self.reads_pictures,
            "reads_row": True,
            "parts": ["episode"],
            "input": "answer",
            "gets": "the episodes of a group" if self.batch else "the episode",
            "parameters": str(self.signature),
            "async": is_async(self.function),
        }

    async def score(self, call: Call, samples: list[Sample], environments: list[object], step: int) -> list[Score]:
        reader = sys.modules[READER]
        episodes = list(map(reader.from_sample, samples, environments or [None] * len(samples)))
        closed = ClosedEnv()
        sent = samples[0]["episode"]
        if not environments and sent.get("has_env"):
            absence = RemoteEnv(self.name) if sent.get("env_is_elsewhere") else closed
            for episode in episodes:
                import_module(STAND_IN).withhold_env(episode, absence)
        try:
            return await self.scores_of(call, episodes, samples)
        finally:
            if closed.is_needed:  # also if the reward has caught the error, or has raised another one
                raise EnvNeeded

    async def scores_of(self, call: Call, episodes: list[object], samples: list[Sample]) -> list[Score]:
        named = dict(self.options)
        if self.reads_pictures:
            pictures = [sample.get("pictures", sample["row"].get("pictures")) for sample in samples]
            named["pictures"] = pictures if self.batch else pictures[0]
        result = await call.run(self.function, episodes if self.batch else episodes[0], **named)
        results = as_list(self.function, result, len(samples)) if self.batch else [result]
        return [result_of(self.function, value, None, {}, sample) for value, sample in zip(results, samples)]
