"""Tells the errors that the policy can cause from outages and from faults of the job."""

from __future__ import annotations

import dis
import errno
import pkgutil
import re
import sys
import traceback
from collections.abc import Iterable, Iterator, Mapping, Sequence
from types import FrameType, TracebackType

OUTAGES = (
    "ConnectionError",
    "socket.gaierror",
    "http.client.IncompleteRead",
    "urllib3.exceptions.TimeoutError",
    "urllib3.exceptions.ProtocolError",
    "requests.ConnectionError",
    "requests.Timeout",
    "requests.exceptions.ChunkedEncodingError",
    "requests.exceptions.RetryError",
    *(f"{module}.{name}" for module in ("httpx", "httpx2") for name in ("NetworkError", "TimeoutException", "RemoteProtocolError", "ProxyError")),
    "aiohttp.ClientConnectionError",
    "aiohttp.ClientPayloadError",
    "openai.APIConnectionError",
    "openai.InternalServerError",
    "torch.cuda.OutOfMemoryError",
)
OUTAGE_STATUSES = (429, 502, 503, 504)
OUTAGE_ERRNOS = (
    *(errno.ENETDOWN, errno.ENETUNREACH, errno.EHOSTDOWN, errno.EHOSTUNREACH, errno.ETIMEDOUT),
    *(errno.EMFILE, errno.ENFILE, errno.ENOSPC, errno.EDQUOT),
)
INSTALLED = r"[^/]+|/(.+/)?bin/[^/]+"  # another path, such as ./a.out, can be missing because the model's code does not compile


class JobError(Exception):
    """The job must stop. The message says what to do."""


FATAL: list[JobError] = []


def fatal(message: str) -> JobError:
    """Returns an error that all calls end with from now on, even if the user's code catches it."""
    FATAL.append(JobError(message))
    return FATAL[-1]


def kind_of_error(error: BaseException, types: Mapping[str, Sequence[str]], action: str) -> str:
    """Returns "outage", "short", "job" or "raised". The types are the job's `outages`; the outermost match counts."""
    for cause in causes(error, set()):
        if isinstance(cause, JobError):
            return "job"
        if getattr(cause, "host_is_short", False) is True:
            return "short"
        # The job says that the model can cause this error, for example by choosing a host. So its causes do not count either.
        if is_one_of(cause, types.get("remove", ())):
            break
        if is_one_of(cause, types.get("add", ())) or is_outage(cause):
            return "outage"
        # If the reward misses sympy, no rollout can be scored. If the model's code imports it, that is a wrong answer.
        if isinstance(cause, ImportError) and imported_by_job(cause):
            return "job"
        # The same holds for programs: a missing `lean` stops the job, but a command that the model has typed does not.
        if isinstance(cause, FileNotFoundError) and started_by_job(cause, action):
            return "job"
    return "raised"


def is_starved(error: BaseException) -> bool:
    """Says whether the process has run out of memory, file descriptors or threads. A leak in other calls can be the cause."""
    return any(
        isinstance(cause, MemoryError)
        or isinstance(cause, OSError) and cause.errno in (errno.ENOMEM, errno.EMFILE)
        or isinstance(cause, RuntimeError) and cause.args == ("can't start new thread",)
        for cause in causes(error, set())
    )


def causes(error: BaseException, seen: set[int]) -> Iterator[BaseException]:
    """Yields an error and those that its traceback shows, also the members of a group."""
    seen.add(id(error))
    yield error
    inner = [error.__cause__ if error.__suppress_context__ else error.__context__]
    if isinstance(inner[0], ImportError) and not error.__cause__ and not raised_by_handler(error, inner[0]):
        return  # the import was optional, and the code that replaces it has failed
    if is_one_of(error, ["BaseExceptionGroup"]):
        inner += getattr(error, "exceptions", ())
    for cause in inner:
        if cause is not None and id(cause) not in seen:
            yield from causes(cause, seen)


def raised_by_handler(error: BaseException, handled: BaseException) -> bool:
    """Says whether an error comes from a raise statement in the function that caught another one."""
    at, caught = error.__traceback__, handled.__traceback__
    while at and at.tb_next:
        at = at.tb_next
    return bool(at and caught and at.tb_frame is caught.tb_frame and operation(at) == "RAISE_VARARGS")


def operation(at: TracebackType) -> str:
    """Returns the name of the instruction that failed."""
    code = at.tb_frame.f_code.co_code
    return dis.opname[code[at.tb_lasti]] if 0 <= at.tb_lasti < len(code) else ""


def is_one_of(error: BaseException, names: Iterable[str]) -> bool:
    return any(is_called(base, name) for name in names for base in type(error).__mro__)


def is_called(kind: type, name: str) -> bool:
    """Says whether a class has this name. Without a module, the name matches the classes of all modules."""
    module, _, last = name.rpartition(".")
    return getattr(sys.modules.get(module), last, None) is kind if module else kind.__name__ == last


def is_outage(error: BaseException) -> bool:
    if is_one_of(error, OUTAGES) or isinstance(error, OSError) and error.errno in OUTAGE_ERRNOS:
        return True
    if is_one_of(error, ["sqlite3.OperationalError"]):
        # The model's SQL can cause the other errors of this type, such as a syntax error.
        return str(error) == "database or disk is full"
    if is_one_of(error, ["TimeoutError", "socket.timeout"]):  # sandboxes raise it too, for the model's endless loop
        modules = [str(frame.f_globals.get("__name__")) for frame, _ in traceback.walk_tb(error.__traceback__)]
        modules += re.findall(r'File ".*/(socket|ssl|aiohttp)[./]', str(error.__cause__))  # the traceback from a pool of processes
        return any(module.partition(".")[0] in ("socket", "ssl", "aiohttp") for module in modules)
    if is_one_of(error, ["urllib.error.HTTPError", "aiohttp.ClientResponseError"]):
        return getattr(error, "status", None) in OUTAGE_STATUSES
    if is_one_of(error, ["urllib.error.URLError"]):
        return isinstance(getattr(error, "reason", None), ConnectionError)
    return getattr(getattr(error, "response", None), "status_code", None) in OUTAGE_STATUSES


def imported_by_job(error: ImportError) -> bool:
    """Says whether the job's code chose the import. Code that the model wrote, and that a tool runs, can import anything."""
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
            chosen = operation(at) == "RAISE_VARARGS" or any(f"{text}.".startswith(f"{error.name}.") for text in code.co_consts)
        at = at.tb_next
    return chosen


def of_job(frame: FrameType) -> bool:
    """Says whether a frame runs a function of an imported file, and so no code that the model wrote."""
    code, module = frame.f_code, sys.modules.get(frame.f_globals.get("__name__", ""))
    return code.co_name != "<module>" and getattr(module, "__file__", None) == code.co_filename or "-packages" in code.co_filename


def started_by_job(error: FileNotFoundError, action: str) -> bool:
    """Says whether a program is missing that the job's code names, and the model's action does not."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__) if not frame.f_code.co_filename.startswith("<focus>")]
    if not frames or frames[-1].f_code.co_name != "_execute_child" or not all(map(of_job, frames)):
        return False
    name = str(error.filename)
    # subprocess raises the same error for a missing working directory.
    if name == str(frames[-1].f_locals.get("cwd")) or not re.fullmatch(INSTALLED, name):
        return False
    # The model has named the program, so it could otherwise stop the job whenever it likes.
    if re.search(rf"(?<!\w){re.escape(name)}(?!\w)", action):
        return False
    return any(name in commands(frame) for frame in frames if not re.match(r"(subprocess|asyncio)\b", frame.f_globals.get("__name__", "")))


def commands(frame: FrameType) -> Iterator[str]:
    """Yields the constants that a function reads and that can name a program: texts, and the first items of lists."""
    code = frame.f_code
    for value in (*code.co_consts, *(frame.f_globals.get(name) for name in code.co_names if name.isupper())):
        first = value[0] if isinstance(value, (list, tuple)) and value else value
        if isinstance(first, str):
            yield first


def check_types(types: Mapping[str, Sequence[str]]) -> None:
    """Refuses a name that is no type of exception: with a misspelt one, outages would become rewards."""
    for key, names in types.items():
        for name in names:
            try:
                pkgutil.resolve_name(name if "." in name else "builtins")  # the user's code may import the module only later
            except (ImportError, AttributeError, ValueError) as error:
                raise JobError(f"outages.{key}: {name}: {error}") from None
            if not any(is_called(kind, name) for kind in family(BaseException)):
                raise JobError(f"outages.{key}: {name} is no type of exception. Write it with its module, such as redis.TimeoutError")


def family(kind: type) -> Iterator[type]:
    yield kind
    child: type
    for child in kind.__subclasses__():
        yield from family(child)
