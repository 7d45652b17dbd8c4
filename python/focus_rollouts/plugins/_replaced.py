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
    """Names each key to which the job gives another value than the trainer.

    Another way to sample, or another prompt, trains another policy than the job describes, so `key-replaced` stops the
    job. Another group size or a lower limit is only named.

    keys: the job keys that the plug-in sets for training.
    """
    settings = {
        "search.size": spelling.size,
        "sampling.temperature": spelling.temperature,
        "sampling.top_p": spelling.top_p,
        "sampling.top_k": spelling.top_k,
        "sampling.min_p": spelling.min_p,
    }
    found: dict[str, list[str]] = {"key-unused": [], "key-replaced": []}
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
        code = "key-replaced" if key.startswith(("sampling.", "policy.")) else "key-unused"
        found[code].append(f"{key} is {_written(own)} in the job, and the trainer uses {_written(used)} ({advice})")
    for code, keys_of_code in found.items():
        if keys_of_code:
            warn(code, f"the trainer replaces keys of the job: {'; '.join(keys_of_code)}")


def _written(value: object) -> str:
    return json.dumps(value, default=str)
