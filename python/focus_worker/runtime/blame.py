"""Collects the facts about an exception from which the Go package internal/fault/blame decides who caused it."""

from __future__ import annotations

import dis
import errno
import itertools
import os
import pkgutil
import re
import sys
import time
import traceback
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from types import CodeType, FrameType, ModuleType, TracebackType
from typing import TYPE_CHECKING, Any, cast

if TYPE_CHECKING:
    from .messages import Evidence

NAMED: set[str] = set()  # the types that the job lists under `outages`
# The code of the objects that the user has passed to Job. It may have no file, and must not pass for the model's code.
OBJECT_CODE: set[CodeType] = set()
LONGEST_CHAIN = 32  # the most causes of one error that are described; an ExceptionGroup can have thousands
LONGEST_MESSAGE = 4096  # the most characters of an error's message that focus gets
STANDARD_LIBRARY = os.path.dirname(os.__file__) + os.sep
LOADS = [time.time()]  # when the worker started, and when it began to load each part of the job


class JobError(Exception):
    """The job must stop. The message says what to do."""


FATAL: list[JobError] = []


def fatal(message: str) -> JobError:
    """Returns an error that all calls end with from now on, even if the user's code catches it."""
    FATAL.append(JobError(message))
    return FATAL[-1]


def kind_of_error(error: BaseException) -> str:
    """Returns "job" or "short" if focus itself has raised the error or a cause of it, and otherwise "raised"."""
    for cause in causes(error, set()):
        if isinstance(cause, JobError):
            return "job"
        if getattr(cause, "host_is_short", False) is True:
            return "short"
    return "raised"


def evidence(error: BaseException) -> list[Evidence]:
    """Returns the facts about an error and about each of its causes."""
    return [evidence_of(cause) for cause in itertools.islice(causes(error, set()), LONGEST_CHAIN)]


def evidence_in_tool(error: BaseException) -> list[Evidence]:
    """Is like `evidence`, and also says which errors show a missing name.

    Only the error of a tool needs that, because the model would read it as its own mistake.
    """
    return [
        {**found, "missing_name": True} if lacks_name(cause, error) else found
        for found, cause in zip(evidence(error), causes(error, set()))
    ]


def lacks_name(error: BaseException, outermost: BaseException) -> bool:
    """Says whether the job's own code has used a name that it has neither defined nor imported."""
    frames = frames_of(error)
    if not frames or not all(map(of_job, [*frames, *frames_of(outermost)])):
        return False
    # After `try: unicode` and `except NameError:`, the code that goes on can fail for a reason of its own.
    if outermost.__context__ is error and not outermost.__cause__ and not raised_by_handler(outermost, error):
        return False
    # A library can have such a bug for one odd input of the model. A tool can be in an installed package itself.
    if is_library(frames[-1].f_code.co_filename) and package_of(frames[-1]) != package_of(frames[0]):
        return False
    # An argument of the model can cause an UnboundLocalError, as when it fits no branch of an `if`.
    if type(error) is NameError:
        return last_operation(error) in ("LOAD_GLOBAL", "LOAD_NAME", "LOAD_FROM_DICT_OR_GLOBALS")
    # `import urllib` does not import urllib.request. With getattr, the model can have given the name.
    module = getattr(error, "obj", None) if type(error) is AttributeError else None
    origin = read(str, lambda: cast("Any", module).__spec__.origin) if isinstance(module, ModuleType) else None
    is_installed = origin is not None and (origin in ("built-in", "frozen") or is_library(origin))
    return is_installed and reads_from_import(error)


def reads_from_import(error: BaseException) -> bool:
    """Says whether an error comes from an attribute of a name that is global or imported, as in `urllib.request`.

    Any other value can be a module by the model's choice, as the result of `eval("math")` is.
    """
    at = innermost(error)
    if not at or operation(at) != "LOAD_ATTR":
        return False
    steps = [step for step in dis.get_instructions(at.tb_frame.f_code) if step.opname != "EXTENDED_ARG"]
    imported = [after.argval for step, after in itertools.pairwise(steps) if step.opname.startswith("IMPORT_")]
    base = next(step for step in reversed(steps) if step.offset < at.tb_lasti and step.opname != "LOAD_ATTR")
    # One instruction can handle two local variables, and the second is then the one that is read.
    name = base.argval[-1] if isinstance(base.argval, tuple) and base.argval else base.argval
    is_imported = any(name == stored or isinstance(stored, tuple) and name == stored[0] for stored in imported)
    return base.opname in ("LOAD_GLOBAL", "LOAD_NAME") or "LOAD_" in base.opname and is_imported


def package_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]


def frames_of(error: BaseException) -> list[FrameType]:
    """Returns the stack of an error, without the frames of focus."""
    stack = traceback.walk_tb(error.__traceback__)
    return [frame for frame, _ in stack if not frame.f_code.co_filename.startswith("<focus>")]


def evidence_of(error: BaseException) -> Evidence:
    frames = frames_of(error)
    anything: Any = error
    status = read(int, lambda: anything.response.status_code) or read(int, lambda: anything.status)
    found: Evidence = {
        "types": names_of(error),
        "text": read(str, lambda: str(error)[:LONGEST_MESSAGE]),
        "status": status if status in range(100, 600) else 0,
        "errno": read(str, lambda: errno.errorcode[anything.errno]) if isinstance(error, OSError) else "",
        "url": read(str, lambda: str(anything.request.url)) or status and read(str, lambda: anything.url),
        "stack": [owner for owner, _ in itertools.groupby(map(owner_of, frames, [None, *frames]))],
        "raised": last_operation(error) == "RAISE_VARARGS",
        "in_network": is_in_network(error, frames),
        "import_race": is_import_race(error),
        "missing_package": isinstance(error, ImportError) and imported_by_job(error),
        "missing_program": started_by_job(error, frames) if isinstance(error, FileNotFoundError) else "",
    }
    return cast("Evidence", {key: value for key, value in found.items() if value})


def read(kind: type, attribute: Callable[[], object]) -> Any:
    """Returns an attribute of an error if it has the given type.

    Returns None if it has another type, is missing or raises.
    """
    with suppress(Exception):
        value = attribute()
        if isinstance(value, kind):
            return kind(value)
    return None


def names_of(error: BaseException) -> list[str]:
    """Returns the names of an error's class and its bases, and each name under the job's `outages` that matches the error."""
    kinds = type(error).__mro__[:-1]
    printed = [
        kind.__name__ if kind.__module__ in ("builtins", "__main__") else f"{kind.__module__}.{kind.__name__}"
        for kind in kinds
    ]
    return printed + sorted(name for name in NAMED if is_one_of(error, [name]))


def owner_of(frame: FrameType, caller: FrameType | None) -> str:
    """Says whose code a stack frame runs.

    Code without a file counts as the model's, unless a library has generated it.
    """
    file = frame.f_code.co_filename
    if is_library(file):
        return "library"
    if not file.startswith("<") or frame.f_code in OBJECT_CODE:
        return "job"
    # Decorators and dataclasses make functions from a text.
    return "library" if caller and "-packages" in caller.f_code.co_filename else "model"


def is_library(file: str) -> bool:
    return "-packages" in file or file.startswith((STANDARD_LIBRARY, "<frozen ")) or file.endswith(".pyx")


def is_in_network(error: BaseException, frames: Iterable[FrameType]) -> bool:
    modules = [str(frame.f_globals.get("__name__")) for frame in frames]
    # A pool of processes sends the traceback of its child as the text of the cause.
    modules += re.findall(r'File ".*/(socket|ssl|aiohttp)[./]', read(str, lambda: str(error.__cause__)) or "")
    return any(module.partition(".")[0] in ("socket", "ssl", "aiohttp") for module in modules)


def is_import_race(error: BaseException) -> bool:
    """Says whether the code has met a library that another thread was still importing."""
    if "_frozen_importlib._DeadlockError" in names_of(error):
        return True
    unfinished = re.match(r"partially initialized module '([\w.]+)'", read(str, lambda: str(error)) or "")
    if not unfinished or last_operation(error) != "LOAD_ATTR":
        return False
    # A circular import through a file of the model gives the same error. But that import fails, and so leaves sys.modules.
    file = read(str, lambda: sys.modules[unfinished[1]].__file__)
    return bool(file and is_library(file))


def is_starved(error: BaseException) -> bool:
    """Says whether the process has run out of memory, file descriptors or threads.

    A leak in other calls can be the cause.
    """
    return any(
        isinstance(cause, MemoryError)
        or isinstance(cause, OSError)
        and cause.errno in (errno.ENOMEM, errno.EMFILE)
        or isinstance(cause, RuntimeError)
        and cause.args == ("can't start new thread",)
        for cause in causes(error, set())
    )


def causes(error: BaseException, seen: set[int]) -> Iterator[BaseException]:
    """Yields an error and those that its traceback shows, also the members of a group."""
    seen.add(id(error))
    yield error
    inner = [error.__cause__ if error.__suppress_context__ else error.__context__]
    # A script that waits for its job within `except ConnectionError:` must not turn each mistake of the model into an outage.
    if getattr(inner[0], "is_of_caller", False) is True:
        inner = [None]
    if isinstance(inner[0], ImportError) and not error.__cause__ and not raised_by_handler(error, inner[0]):
        return  # the import was optional, and the code that replaces it has failed
    if is_one_of(error, ["BaseExceptionGroup"]):
        inner += getattr(error, "exceptions", ())
    for cause in inner:
        if cause is not None and id(cause) not in seen:
            yield from causes(cause, seen)


def raised_by_handler(error: BaseException, handled: BaseException) -> bool:
    """Says whether an error comes from a raise statement in the function that has caught the handled error."""
    at, caught = innermost(error), handled.__traceback__
    return bool(at and caught and at.tb_frame is caught.tb_frame and operation(at) == "RAISE_VARARGS")


def innermost(error: BaseException) -> TracebackType | None:
    at = error.__traceback__
    while at and at.tb_next:
        at = at.tb_next
    return at


def operation(at: TracebackType) -> str:
    """Returns the name of the instruction that failed."""
    code = at.tb_frame.f_code.co_code
    return dis.opname[code[at.tb_lasti]] if 0 <= at.tb_lasti < len(code) else ""


def last_operation(error: BaseException) -> str:
    """Returns the instruction that failed in the innermost frame."""
    at = innermost(error)
    return operation(at) if at else ""


def is_one_of(error: BaseException, names: Iterable[str]) -> bool:
    return any(is_called(base, name) for name in names for base in type(error).__mro__)


def is_called(kind: type, name: str) -> bool:
    """Says whether a class has this name. Without a module, the name matches the classes of all modules."""
    module, _, last = name.rpartition(".")
    return getattr(sys.modules.get(module), last, None) is kind if module else kind.__name__ == last


def imported_by_job(error: ImportError) -> bool:
    """Says whether the job's code chose the import.

    Code that the model wrote, and that a tool runs, can import anything.
    """
    if 'File "<string>"' in str(error.__cause__):  # a pool of processes sends its traceback as text
        return False
    chosen, at = False, error.__traceback__
    while at:
        code = at.tb_frame.f_code
        if "importlib" not in code.co_filename and not code.co_filename.startswith("<focus>"):
            if not of_job(at.tb_frame):
                return False
            if operation(at).startswith("IMPORT_"):
                return True
            # importlib.import_module can get its argument from the model.
            chosen = operation(at) == "RAISE_VARARGS" or any(
                f"{text}.".startswith(f"{error.name}.") for text in code.co_consts
            )
        at = at.tb_next
    return chosen


def of_job(frame: FrameType) -> bool:
    """Says whether a frame runs a function of an imported file, and so no code that the model wrote."""
    code, module = frame.f_code, sys.modules.get(frame.f_globals.get("__name__", ""))
    return (
        code in OBJECT_CODE
        or code.co_name != "<module>"
        and getattr(module, "__file__", None) == code.co_filename
        and not is_new(code.co_filename)
        or "-packages" in code.co_filename
    )


def is_new(file: str) -> bool:
    """Says whether a file was written or removed after the job was loaded, as when a tool imports the model's code."""
    try:
        return LOADS[-1] < os.stat(file).st_mtime < time.time() + 1
    except OSError:
        return not is_library(file)


def started_by_job(error: FileNotFoundError, frames: list[FrameType]) -> str:
    """Returns a missing program that the job's code names, or an empty text."""
    if not frames or frames[-1].f_code.co_name != "_execute_child" or not all(map(of_job, frames)):
        return ""
    name = str(error.filename)
    # subprocess raises the same error for a missing working directory.
    if name == str(frames[-1].f_locals.get("cwd")):
        return ""
    callers = [
        frame for frame in frames if not re.match(r"(subprocess|asyncio)\b", frame.f_globals.get("__name__", ""))
    ]
    return name if any(name in commands(frame) for frame in callers) else ""


def commands(frame: FrameType) -> Iterator[str]:
    """Yields the constants that a function reads and that can name a program: texts, and the first items of lists."""
    code = frame.f_code
    for value in (*code.co_consts, *(frame.f_globals.get(name) for name in code.co_names if name.isupper())):
        first = value[0] if isinstance(value, (list, tuple)) and value else value
        if isinstance(first, str):
            yield first


def unknown_types(names: Iterable[str]) -> dict[str, str]:
    """Remembers the type names under the job's `outages`.

    Returns what is wrong with each name that names no exception.
    """
    unknown = {}
    for name in names:
        NAMED.add(name)
        try:
            # The user's code may import the module only later.
            pkgutil.resolve_name(name if "." in name else "builtins")
        except (ImportError, AttributeError, ValueError) as error:
            unknown[name] = f"{name}: {error}"
            continue
        if not any(is_called(kind, name) for kind in family(BaseException)):
            unknown[name] = f"{name} is no type of exception. Write it with its module, such as redis.TimeoutError"
    return unknown


def family(kind: type) -> Iterator[type]:
    yield kind
    child: type
    for child in kind.__subclasses__():
        yield from family(child)
