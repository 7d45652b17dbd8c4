"""The releases of the trainers that the plug-ins work with. The extras in pyproject.toml have the same ranges."""

from __future__ import annotations

import contextlib
import importlib
import importlib.metadata
import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from .._protocol._warnings import warn

type Minor = tuple[int, int]


class Library(NamedTuple):
    """The releases of one library that a plug-in works with.

    The releases from `oldest` to `newest` are tested, and a release below `needed` cannot work.
    """

    name: str
    needed: Minor
    oldest: Minor
    newest: Minor

    @property
    def requirement(self) -> str:
        return f"{self.name}>={self.oldest[0]}.{self.oldest[1]},<{self.newest[0]}.{self.newest[1] + 1}"


TRL = (Library("trl", (1, 21), (1, 21), (1, 21)), Library("transformers", (5, 0), (5, 19), (5, 27)))
VERL = (Library("verl", (0, 9), (0, 9), (0, 10)),)
SKYRL = (Library("skyrl", (0, 5), (0, 5), (0, 5)),)
SLIME = (Library("slime", (0, 3), (0, 3), (0, 3)),)
MILES = (Library("miles", (0, 1), (0, 1), (0, 1)),)
TINKER = (Library("tinker", (0, 43), (0, 43), (0, 43)),)
# These trainers are not on PyPI, where the package `slime` is another project.
_CLONES = {"slime": "THUDM/slime@v0.3.1", "miles": "radixark/miles@31f1ca96"}


@contextlib.contextmanager
def checked(libraries: Sequence[Library]) -> Iterator[None]:
    """Surrounds the imports of a trainer. It refuses releases that cannot work, and warns of untested ones."""
    try:
        known = {one: minor for one in libraries if (minor := _minor(_version(one)))}
        for one, minor in known.items():
            if minor < one.needed:
                raise ImportError(f"{one.name} is too old")
        yield
    except ImportError as error:
        # A script may catch ModuleNotFoundError to go on without the trainer.
        kind = ModuleNotFoundError if isinstance(error, ModuleNotFoundError) else ImportError
        raise kind(refusal(libraries, str(error)), name=error.name) from error
    if untested := [one for one, minor in known.items() if not one.oldest <= minor <= one.newest]:
        warn("version-untested", f"focus is not tested with {named(untested)}. If it fails, run: {_command(libraries)}")


def refusal(libraries: Sequence[Library], reason: str) -> str:
    """Returns the message for an installed release that the plug-in cannot use, with the command that installs a
    tested one.
    """
    return f"the plug-in of focus cannot use {named(libraries)}: {reason}. Run:\n    {_command(libraries)}"


def named(libraries: Sequence[Library]) -> str:
    """Returns the installed releases, such as "verl 0.9.1"."""
    return " and ".join(f"{one.name} {_version(one)}".strip() for one in libraries)


def is_at_least(library: Library, release: Minor) -> bool:
    """Says whether the installed release is known to be this one or a later one."""
    minor = _minor(_version(library))
    return minor is not None and minor >= release


def _command(libraries: Sequence[Library]) -> str:
    if clone := _CLONES.get(libraries[0].name):
        return f"pip install git+https://github.com/{clone}"
    return "pip install " + " ".join(f'"{one.requirement}"' for one in libraries)


def _version(library: Library) -> str:
    """Returns the version of a library, or "" if it is unknown.

    The module's `__version__` is preferred to pip's record, because a clone on the path can hide the installed copy.
    """
    try:
        own = getattr(importlib.import_module(library.name), "__version__", None)
        return str(own or importlib.metadata.version(library.name))
    except ImportError:
        return ""


def _minor(version: str) -> Minor | None:
    found = re.match(r"(\d+)\.(\d+)", version)
    return (int(found[1]), int(found[2])) if found else None
