"""Gives a parameter its default if the row lacks its column, and names each None that may stand for a missing value."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from .forms import warn

if TYPE_CHECKING:
    from ..runtime.frames import Frame
    from ..runtime.messages import Sample


def lacks(sent: Frame | Sample, name: str) -> bool:
    """Says whether the row of a frame or a sample lacks a column. The row still has None for it if other rows have it."""
    return name in sent.get("absent", ()) or name not in (sent.get("row") or ())


def warn_of_empty_cells(function: str, defaults: Mapping[str, object], sent: Frame | Sample) -> None:
    """Warns of each default that an empty cell replaces. defaults has the parameters that get columns."""
    for name in sent.get("empty", ()):
        value, default = sent["row"].get(name), defaults.get(name)
        is_empty = value is None or isinstance(value, str) and not value  # an object can get infinity for a null
        if default is None or not is_empty or isinstance(default, str) and default == value:
            continue
        warn(
            f"{function} gets {value!r} for an empty cell of the column {name}, and not its default {default!r:.80}. "
            f"A table cannot tell a missing value from {value!r}. Fill the cells, or write `{name}=None` and replace {value!r} in the code"
        )
