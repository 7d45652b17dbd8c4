"""Calls a reward that takes an `Episode`, or those of a group."""

from __future__ import annotations

import dis
import functools
import sys
from typing import Any

from .blame import fatal
from .calls import Call, Unsupported
from .declarations import Guesses
from .files import Signature, is_async
from .hints import layers_of, written_hints
from .provided import provide
from .reach import Reach
from .results import as_list
from .reward_texts import Named, Sample
from .rewards import result_of

READER = "focus_rollouts._episodes"


def episodes_asked(function: Any, *, by_name: bool) -> tuple[str, Signature]:
    """Returns "one", "group" or "", and the parameters behind any decorator that hides them."""
    visible = next((one for one in layers_of(function) if Signature.of(one).names), function)
    signature = Signature.of(visible)
    if READER not in sys.modules and mentions_episode(function, signature):  # other rewards save the import
        provide()
    reader = sys.modules.get(READER)
    try:
        return reader.asked_by(visible, by_name=by_name) if reader else "", signature
    except TypeError as error:
        raise Unsupported(str(error)) from None


def mentions_episode(function: Any, signature: Signature) -> bool:
    hints = written_hints(function)
    return "episode" in f"{signature}{hints}".lower() or "Rollout" in str(hints)


def names_env(reach: Reach) -> bool:
    """Only saves work: if it misses a use, the job stops when `episode.env` is read."""
    if "env" in reach.names() or "getattr" in reach.names() and "env" in reach.texts():
        return True
    # `case Episode(env=…)` has the name in a tuple.
    codes = [code for code in reach.codes if any(type(one) is tuple and "env" in one for one in code.co_consts)]
    return any(step.opname == "MATCH_CLASS" for code in codes for step in dis.get_instructions(code))


class EpisodeReward:
    """Such a function, and the way to call it."""

    def __init__(self, function: Any, name: str, asked: str, signature: Signature, options: Named) -> None:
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
        # To keep the objects has a price: a resumed run must play each rollout again that has no reward yet.
        self.reads_env = names_env(Reach(function, None))

    def about(self) -> Named:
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

    async def score(self, call: Call, samples: list[Sample], environments: list[Any], step: int) -> list[Named]:
        reader = sys.modules[READER]
        episodes = list(map(reader.from_sample, samples, environments or [None] * len(samples)))
        if not environments and not self.reads_env:
            advice = f"{self.name} gets the environment only if its own code reads `episode.env`: read it there"
            for episode, sample in zip(episodes, samples):
                if sample["episode"].get("has_env"):
                    reader.withhold_env(episode, functools.partial(fatal, advice))
        named = dict(self.options)
        if self.reads_pictures:
            pictures = [sample.get("pictures", sample["row"].get("pictures")) for sample in samples]
            named["pictures"] = pictures if self.batch else pictures[0]
        result = await call.run(self.function, episodes if self.batch else episodes[0], **named)
        results = as_list(self.function, result, len(samples)) if self.batch else [result]
        return [result_of(self.function, value, None, {}, sample) for value, sample in zip(results, samples)]
