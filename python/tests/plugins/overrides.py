"""Finds overrides that `_releases.require` cannot check."""

from focus_rollouts.plugins import _releases


def unmarked(subclass: type) -> list[str]:
    """Returns the methods of a plug-in's class that override one of the trainer, and lack `typing.override`."""
    ours = [base for base in subclass.__mro__ if base.__module__.startswith("focus_rollouts.")]
    theirs = {name for base in subclass.__mro__ if base not in ours for name in vars(base)}
    return [
        f"{base.__name__}.{name}"
        for base in ours
        for name, member in vars(base).items()
        if name in theirs and not name.startswith("__")
        if callable(function := _releases._function(member)) and not isinstance(function, type)
        if not hasattr(function, "__override__")
    ]
