"""The releases of the trainers that the plug-ins work with. The extras in pyproject.toml have the same ranges."""

from __future__ import annotations

import contextlib
import importlib
import importlib.metadata
import inspect
import pkgutil
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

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


class Names(NamedTuple):
    """The names that a plug-in uses of one module, class or object of its trainer.

    owner: An object, such as the parsed settings, or the dotted name of a module or class.
    names: Its attributes, fields or keys, as a list or in one text. "a.b" looks inside `a`, unless that is None, as a
        section of settings may be. "f(x, y)" also needs these parameters of `f`.
    """

    owner: object
    names: Iterable[str]


TRL = (Library("trl", (1, 21), (1, 21), (1, 21)), Library("transformers", (5, 0), (5, 19), (5, 27)))
VERL = (Library("verl", (0, 9), (0, 9), (0, 10)),)
SKYRL = (Library("skyrl", (0, 5), (0, 5), (0, 5)),)
SLIME = (Library("slime", (0, 4), (0, 4), (0, 4)),)
MILES = (Library("miles", (0, 2), (0, 2), (0, 2)),)
TINKER = (Library("tinker", (0, 43), (0, 43), (0, 44)),)
# These trainers are not on PyPI, where the package `slime` is another project.
_CLONES = {"slime": "THUDM/slime@v0.4.0", "miles": "radixark/miles@v0.2.1"}
_MISSING = object()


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


def require(libraries: Sequence[Library], *uses: Names | type) -> None:
    """Raises an ImportError that names all that the plug-in uses and the installed trainer lacks.

    A plug-in calls it before its first rollout, also with a tested release: a clone keeps its version between tags.

    uses: Names, or a subclass of one of the trainer's classes. A method of it with `typing.override` must exist in the
        trainer's class, since nobody would call it otherwise. It must also have that method's parameters, in their
        order. Parameters before a `/` may have other names.
    """
    missing = [name for use in uses for name in (_missing(use) if isinstance(use, Names) else _vanished(use))]
    if missing:
        raise ImportError(refusal(libraries, f"it lacks {', '.join(dict.fromkeys(missing))}"))


def _missing(use: Names) -> Iterator[str]:
    owner = use.owner
    title = owner if isinstance(owner, str) else type(owner).__name__
    if isinstance(owner, str):
        try:
            owner = pkgutil.resolve_name(owner)
        except (ImportError, AttributeError) as error:
            yield f"{title} ({error})"
            return
    elif inspect.isclass(owner) or inspect.ismodule(owner):
        title = owner.__name__
    elif isinstance(owner, dict):
        title = "config"
    for name in re.findall(r"[\w.]+(?:\(.*?\))?", use.names) if isinstance(use.names, str) else use.names:
        path, _, parameters = name.partition("(")
        found = owner
        for part in path.split("."):
            found = None if found is None else _member(found, part)
        if found is _MISSING:
            yield f"{title}.{path}"
        elif parameters:
            lacking = [one for one in re.findall(r"\w+", parameters) if one not in _parameters(found)]
            yield from (f"the parameter {one} of {title}.{path}" for one in lacking)


def _member(owner: object, name: str) -> object:
    if isinstance(owner, Mapping) and name in list(owner):
        return owner[name]
    found = getattr(owner, name, _MISSING)
    # A field without a plain default is no attribute of its class.
    if found is _MISSING and isinstance(owner, type):
        return None if any(name in inspect.get_annotations(base) for base in owner.__mro__) else _MISSING
    return found


def _vanished(subclass: type) -> Iterator[str]:
    for name in dir(subclass):
        methods = [_function(vars(base)[name]) for base in subclass.__mro__ if name in vars(base)]
        marks = [getattr(method, "__override__", False) is True for method in methods]
        if not any(marks):
            continue
        if marks[-1]:
            yield f"the method {name}, which {subclass.__name__} overrides"
            continue
        theirs = _parameters(methods[marks.index(False, marks.index(True))])
        # A method that passes its arguments on does not say which ones it takes.
        if any(one.kind is one.VAR_POSITIONAL for one in theirs.values()):
            continue
        for place, ours in enumerate(_parameters(methods[marks.index(True)]).values()):
            is_moved = ours.kind is ours.POSITIONAL_OR_KEYWORD and list(theirs)[place : place + 1] != [ours.name]
            if is_moved or (ours.kind is ours.KEYWORD_ONLY and ours.name not in theirs):
                yield f"the parameter {ours.name} of {name}, as {subclass.__name__} overrides it"


def _function(member: object) -> object:
    """Returns the function of a property, a class method or a static method."""
    return member.fget if isinstance(member, property) else getattr(member, "__func__", member)


def _parameters(function: Any) -> Mapping[str, inspect.Parameter]:
    return inspect.signature(function).parameters if callable(function) else {}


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
