"""Reads the tuples that `reset` and `step` of a game return, by closed lists of forms."""

from __future__ import annotations

import numbers
from collections.abc import Mapping
from typing import NamedTuple

from ...boundary.flags import as_flag
from ...boundary.forms import listed_flag, only_item, refusal
from ...boundary.messages import messages_in
from ...boundary.pictures import has_picture
from ...boundary.results import text_of
from .base import packages_of

FIVE_VALUES = "observation, reward, terminated, truncated, info"


class Step(NamedTuple):
    observation: object
    reward: object
    done: bool
    info: object


def read_step(step: object, result: object) -> Step:
    """Reads three values, four with `info` or `truncated` at the end, or Gymnasium's five."""
    if not isinstance(result, tuple) or len(result) < 3:
        raise TypeError(
            f"step returned {text_of(result)}; it must return a text, a reward, and True if the episode ends"
        )
    if "reward" in getattr(result, "_fields", ())[2:]:
        raise refusal(step, "its result", result, f"focus reads it by position. Use the order {FIVE_VALUES}")
    if len(result) > 5:
        raise refusal(step, "its result", result, f"It has too many values. Return {FIVE_VALUES}")
    observation, reward, *flags = result
    info = flags.pop() if len(flags) > 1 else None
    done = read_ends(step, reward, flags)
    if info is None or type(info) is dict:
        return Step(observation, reward, done, info)
    truncated = listed_flag(info)
    if len(result) > 4 or truncated is None:
        return Step(observation, reward, done, only_item(info))  # only a dict has metrics
    # It can also say that the move was valid. Either guess would give one kind of game wrong rewards.
    if truncated and not done and not names_truncated(step, result):
        advice = f"If it ends the episode, return {FIVE_VALUES}. If not, put it into a dict"
        raise refusal(step, "its fourth value", info, advice)
    return Step(observation, reward, done or truncated, None)


def read_ends(step: object, reward: object, flags: list[object]) -> bool:
    """Says whether the end flag or `truncated` ends the episode."""
    done = False
    for place, flag in zip(("an end flag", "`truncated`"), flags):
        if type(flag) is not bool and is_swapped(reward, flag):
            raise refusal(step, place, flag, f"The reward is a boolean, so they may be swapped. Return {FIVE_VALUES}")
        done |= as_flag(step, place, flag)
    return done


def is_swapped(reward: object, flag: object) -> bool:
    is_score = isinstance(only_item(flag), numbers.Number) and listed_flag(flag) is None
    return is_score and isinstance(only_item(reward), bool)


def names_truncated(step: object, result: tuple[object, ...]) -> bool:
    """Says whether the fourth value is known to be `truncated`: by its name in a named tuple, or in a class of aviary."""
    owner = type(getattr(step, "__self__", None))
    return getattr(result, "_fields", ())[3:] == ("truncated",) or "aviary" in packages_of(owner)


def read_reset(reset: object, result: object) -> tuple[object, object]:
    """Returns the first observation and `info`."""
    if not isinstance(result, tuple) or messages_in(result) is not None:
        return result, None
    # ("Look:", image) has no info, so all of it is the observation.
    if has_picture(result) and result[-1] is not None and not isinstance(result[-1], dict):
        return result, None
    info = only_item(result[1]) if len(result) > 1 else None
    # The model would not read the further values, although (x, y) can be its position.
    if len(result) > 2 or not (info is None or isinstance(info, Mapping)):
        advice = "Return an observation, or an observation and a dict. `focus help environments` says where tools go"
        raise refusal(reset, "its result", result, advice)
    return result[0], info
