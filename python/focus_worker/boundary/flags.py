"""Reads the flag by which the user's code ends an episode or asks for a fold."""

from __future__ import annotations

import numbers
from collections.abc import Mapping

from .forms import condition, name_of, only_item, refusal
from .readable import READABLE, report

ADVICE = "Return True or False"


def as_flag(function: object, place: str, value: object) -> bool:
    """Returns a flag, such as the one that ends an episode.

    `winner or is_full` gives False until the model wins, and then a name. That must not stop a training, so it counts
    as in Python. But "running" is no flag, so the job stops after a group if the function has never given a false one.
    """
    flag = value if type(value) is bool else listed(value)
    if flag:
        return True
    name = f"{name_of(function)}: {place}"
    if flag is not None:
        report(name, "")
        return False
    if is_unclear(value):
        raise refusal(function, place, value, ADVICE)
    if name not in READABLE:
        report(name, f"{refusal(function, place, value, 'It has returned no false flag there so far')}. {ADVICE}")
    return bool(value)


def listed(value: object) -> bool | None:
    item = only_item(value)
    return bool(item) if isinstance(item, float) and item in (0, 1) else condition(value)


def is_unclear(value: object) -> bool:
    """Says whether Python's reading of a value can be wrong even beside false flags."""
    item = only_item(value)
    if isinstance(item, str):
        return item.strip().lower() == "false"
    if isinstance(item, (list, tuple, set)):
        return any(isinstance(only_item(one), bool) for one in item)  # one flag for each player
    # A fraction or a dict is more likely a reward or `info` in the wrong place.
    is_fraction = isinstance(item, numbers.Number) and not isinstance(item, int)
    return is_fraction or isinstance(item, Mapping) or bool(getattr(item, "ndim", 0))
