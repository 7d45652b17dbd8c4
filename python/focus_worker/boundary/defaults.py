"""Gives a parameter its default if the row lacks its column."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ..runtime.frames import Frame
    from ..runtime.messages import Sample


def lacks(sent: Frame | Sample, name: str) -> bool:
    """Says whether the row of a frame or a sample lacks a column. The row still has None for it if other rows have it.

    A table has no other way to lack a column than an empty cell.
    """
    return name in sent.get("absent", ()) or name in sent.get("empty", ()) or name not in (sent.get("row") or ())
