"""Loads and calls a user's own methods.

Each section of a job has an adapter, which knows what its function gets and returns.
"""

from __future__ import annotations

import functools
import importlib
import inspect
import os
import types
from collections.abc import Awaitable, Callable, Sequence
from typing import TYPE_CHECKING, Any, Protocol

from ..boundary.hints import signature_of
from ..boundary.provided import provide
from ..runtime import versions
from ..runtime.calls import Call, Unsupported
from ..runtime.files import import_module, locate, read_tree, root_of, short
from .dialogue import Dialogue

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..runtime.frames import Frame
    from ..runtime.messages import LoadedMethod
    from .messages import LoadedCode, MethodStep


class Adapter(Protocol):
    """The class `Adapter` of each module in SECTIONS. It is made from the user's module and from the frame `load`."""

    waits: bool  # some of the user's code is async
    about: Mapping[str, object]  # the description of the method that focus gets
    unshared: Any  # an Unshared, whose module imports this one

    def run(self, dialogue: Dialogue, given: Any) -> MethodStep | Awaitable[MethodStep]:
        """Calls the user's code with the input of a `begin`, and answers with `result` and its `line`, or with UNKNOWN."""

    def only_makes_coroutine(self, given: Any) -> bool:
        """Says whether no code of the user runs before the result of `run` is awaited."""

    def forget(self, task: str) -> None:
        """Releases what the adapter has cached for a task."""


# The module with the adapter of each section. A job imports only those that it uses.
SECTIONS = {"context": ".context.adapter", "credit": ".credit", "search": ".search", "value": ".value"}
UNKNOWN: MethodStep = {"unknown": True}  # the answer if this worker lacks the earlier data that a frame refers to
ADAPTERS: dict[str, Adapter] = {}  # by the `fn` of their `load`
DIALOGUES: dict[str, Dialogue] = {}  # the suspended calls that wait for focus's answers, by their `s`


async def load(call: Call, frame: Frame) -> LoadedMethod:
    if given := frame["object"]:
        module: object = given.module
        code = given.digests
        frame["name"] = given.name
    else:
        provide()
        file = locate(frame["path"])
        module = await import_module(call, file, read_tree(file))
        code = code_of(file)
    kind = importlib.import_module(SECTIONS[frame["convention"]], __package__).Adapter
    adapter = ADAPTERS[frame["fn"]] = await call.run(kind, module, frame)
    files: LoadedCode = {"code": code}
    return {"async": adapter.waits, "about": {**adapter.about, **files}}


def code_of(file: str) -> dict[str, str]:
    """Returns the SHA-256 of a file and of each of the user's files that it imports.

    Other files of its folder do not count.
    """
    root = root_of(file) or os.path.dirname(file)
    files = [file]
    for path in files:
        files += sorted(set(versions.imported(path, root)) - set(files))
    return {os.path.relpath(path, root): versions.digest(path) for path in files}


def find(module: types.ModuleType, frame: Frame, name: str, fits: Callable[[type], bool] = lambda _: False) -> Any:
    """Returns what the job names, or else the function of this name, or else the one class that has such a method or fits."""
    values, path = vars(module), frame["path"]
    if frame.get("name"):
        if frame["name"] not in values:
            raise Unsupported(f"{path} defines no {frame['name']}: correct the key `name`")
        return values[frame["name"]]
    if callable(values.get(name)):
        return values[name]
    own = [value for value in values.values() if isinstance(value, type) and value.__module__ == module.__name__]
    classes = [kind for kind in own if hasattr(kind, name)] or [kind for kind in own if fits(kind)]
    classes = [kind for kind in classes if not any(kind in other.__mro__[1:] for other in classes)]
    if not classes:
        raise Unsupported(
            f"{path} has no function `{name}`, and no class with such a method: define one, or name another function with the key `name`"
        )
    objects = {key: value for key, value in values.items() if type(value) in classes}
    choices = objects if objects and not frame.get("args") else {kind.__name__: kind for kind in classes}
    if len(choices) > 1:
        raise Unsupported(f"{path} has {' and '.join(choices)}: choose one with the key `name`")
    return choices.popitem()[1]


def bind(found: object, frame: Frame, name: str, offered: Sequence[str] = ()) -> tuple[Any, Any]:
    """Passes the job's `args` to the user's function or class. Returns the user's object and the function to call.

    The object is None for a plain function. The function takes one argument, and is None if the object has no method
    `name`. `offered` names further parameters, such as `state`, that the adapter fills if the function requires them.
    """
    args = frame.get("args") or {}
    owner = function = None
    if isinstance(found, type):
        check_call(found, (), args)
        owner = found(**args)
    elif callable(found) and not hasattr(found, name):
        check_call(found, (None,), {**required(found, offered), **args})
        return None, functools.partial(found, **args)
    elif args:
        raise Unsupported(f"{frame['name']} is an object, and takes no `args`: name its class")
    else:
        owner = found
    if function := getattr(owner, name, None):
        check_call(function, (None,), required(function, offered))
    return owner, function


def required(function: Callable[..., object], names: Sequence[str]) -> dict[str, None]:
    """Returns {name: None} for each of these parameters that the function has after its first one, without a default."""
    later = list(signature_of(function).parameters.values())[1:]
    named = [one for one in later if one.kind in (one.POSITIONAL_OR_KEYWORD, one.KEYWORD_ONLY)]
    return {one.name: None for one in named if one.name in names and one.default is one.empty}


def check_call(function: Callable[..., object], positional: tuple[None, ...], args: Mapping[str, object]) -> None:
    try:
        signature_of(function).bind(*positional, **args)
    except TypeError as error:
        gets = "one argument of focus, and then " if positional else ""
        raise Unsupported(f"{definition_of(function)}: {error}. It gets {gets}the job's `args` by name") from None


def code_object(function: Callable[..., object]) -> types.CodeType | None:
    return getattr(inspect.unwrap(getattr(function, "func", function)), "__code__", None)


def definition_of(function: Callable[..., object]) -> str:
    """Returns the file and the first line of a function, or else its name."""
    code = code_object(function)
    return (
        f"{short(code.co_filename)}:{code.co_firstlineno}"
        if code
        else getattr(function, "__name__", type(function).__name__)
    )


async def begin(frame: Frame) -> MethodStep:
    dialogue = DIALOGUES[frame["s"]] = Dialogue(frame)
    return await run_step(frame, first_step(ADAPTERS[frame["fn"]], dialogue, frame["input"]))


async def first_step(adapter: Adapter, dialogue: Dialogue, given: object) -> MethodStep:
    if adapter.only_makes_coroutine(given):
        dialogue.call.check_end()
        return await dialogue.start(adapter.run(dialogue, given))
    return await dialogue.begin(lambda: adapter.run(dialogue, given))


async def resume(frame: Frame) -> MethodStep:
    if frame["s"] not in DIALOGUES:
        return UNKNOWN
    return await run_step(frame, DIALOGUES[frame["s"]].resume(frame["input"]))


async def run_step(frame: Frame, step: Awaitable[MethodStep]) -> MethodStep:
    """Runs a method up to its next requests. Its dialogue is dropped if the method returns or raises instead."""
    answer: MethodStep = {}
    try:
        answer = await step
        if ADAPTERS[frame["fn"]].unshared.has_large:
            return {**answer, "verify": True}
        return answer
    finally:
        if "needs" not in answer:
            await drop(frame)


async def drop(frame: Frame) -> Mapping[str, object]:
    if dialogue := DIALOGUES.pop(frame["s"], None):
        await dialogue.end()
    return {}


async def forget(frame: Frame) -> Mapping[str, object]:
    ADAPTERS[frame["fn"]].forget(frame["s"])
    return {}


async def verify(frame: Frame) -> Mapping[str, object]:
    ADAPTERS[frame["fn"]].unshared.verify()
    return {}


OPERATIONS = {f.__name__: f for f in (begin, resume, drop, forget, verify)}
