"""Tells the user which keys of the job the trainer's settings replace."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from typing import NamedTuple

from ._jobfile import JobFile
from ._settings import flat


class Spelling(NamedTuple):
    """The trainer's settings that replace keys of the job, as the user writes them.

    min_p: None if the trainer has no such setting.
    length: the limit of a reply.
    template: the variables of the chat template.
    """

    size: str
    temperature: str
    top_p: str
    top_k: str
    min_p: str | None
    length: str
    template: str


def warn_of_replaced(
    warn: Callable[[str, str], None], file: JobFile, keys: Mapping[str, object], spelling: Spelling
) -> None:
    """Gives one warning that lists each key to which the job gives another value than the trainer.

    keys: the job keys that the plug-in sets for training.
    """
    settings = {
        "search.size": spelling.size,
        "sampling.temperature": spelling.temperature,
        "sampling.top_p": spelling.top_p,
        "sampling.top_k": spelling.top_k,
        "sampling.min_p": spelling.min_p,
    }
    found = []
    for key, used in flat(keys).items():
        own = file.value(key)
        if own is None or own == used:
            continue
        if key in settings:
            setting = settings[key]
        elif key.startswith("policy.chat_template_kwargs."):
            setting = spelling.template
        elif key.endswith("_tokens") and own != 0:  # A limit of 0 is no choice of the user: it asks for the default.
            setting = spelling.length
        else:
            continue
        advice = f"set {setting}" if setting else "it has no such setting"
        found.append(f"{key} is {_written(own)} in the job, and the trainer uses {_written(used)} ({advice})")
    if found:
        warn("key-replaced", f"the trainer replaces keys of the job: {'; '.join(found)}")


def _written(value: object) -> str:
    return json.dumps(value, default=str)
