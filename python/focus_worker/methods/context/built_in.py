"""Tells focus the keys of a built-in manager: one that a file has made, extends or calls."""

from __future__ import annotations

import json

from focus_rollouts.context import IncompleteCompactionError
from focus_rollouts.context._built_in import BuiltIn, is_extended
from focus_rollouts.context._sections import is_built_in, section_of, section_of_base

from ...runtime.calls import Unsupported
from .managers import keys_of, leaves


class UnusableNotes(IncompleteCompactionError):
    """A built-in manager has got no usable notes."""


def built_in_section(manager: object) -> str:
    """Returns the JSON of a built-in manager's keys, or "" for any other manager."""
    return section_text(manager) if isinstance(manager, BuiltIn) and is_built_in(manager) else ""


def extended_section(manager: object) -> str:
    """Returns the JSON of the built-in manager to which a subclass adds its own code, or "" for any other manager."""
    return section_text(manager, as_base=True) if isinstance(manager, BuiltIn) and is_extended(type(manager)) else ""


def section_text(manager: BuiltIn, *, as_base: bool = False) -> str:
    """Returns the JSON of the keys. With `as_base`, the user's code runs around the manager."""
    try:
        if as_base:  # Python evaluates the user's own triggers
            triggers = leaves(manager.trigger) if manager.trigger else ()
            section = section_of_base(manager, [one for one in triggers if keys_of(one)])
        else:
            section = section_of(manager)
        text = json.dumps(section, ensure_ascii=False)
    except TypeError as error:
        raise Unsupported(str(error)) from None
    # A trainer reads the job before any file is loaded. It assumes that a manager in a file uses the job's sampling,
    # and that each step of a search is a whole reply.
    if section["kind"] == "segments":
        section.setdefault("no_step", True)
    if section.get("sampling") or section["kind"] == "segments" and not section["no_step"]:
        raise Unsupported(f"a trainer must see these settings, so write them in the job: `context: {text}`")
    return json.dumps(section, ensure_ascii=False)
