# The type of a frame while the worker answers it. Only type checkers read this file: import it under TYPE_CHECKING.

from asyncio import AbstractEventLoop
from collections.abc import Sequence
from types import ModuleType
from typing import Any, Protocol

from .messages import SentFrame, ToolSchema
from .reach import Reach

class GivenObject(Protocol):
    """An object of the caller that a `load` names in place of a file. objects.Object implements it."""

    name: str
    value: Any
    module: ModuleType
    reach: Reach
    digests: dict[str, str]

class Frame(SentFrame, total=False):
    """A frame of focus, with its id and with the notes that the worker adds until it has answered."""

    id: int
    loop: AbstractEventLoop  # for a frame with `timed` or `later`
    ran: float  # the seconds in which its code has kept the main thread
    blocked: float  # the part of `ran` in which it has not used the CPU
    waits: list[list[float]]  # the start of each wait for a sandbox, and its end once it has ended
    starved: bool  # its code has run out of memory, file descriptors or threads
    services: list[str]  # for `step`: each host:port that its code has called, with the latest at the end
    described: Sequence[ToolSchema]  # for `step`: the tools that `operation` runs, if the session has its own
    short: OSError  # the host has run out of something for a sandbox
    elsewhere: bool  # its code needs a sandbox, which this process may not make
    inspected: list[object]  # for `load`: the objects of an environment that are released at its end
    untyped: list[str]  # the warnings about tool parameters that get plain JSON against their hints
    doubts: dict[str, str]  # the warnings about values that the code may not mean as focus reads them, by topic
    watcher: Any  # the environments.outside.Watch that observes its code
    object: GivenObject | None  # for `load`: the caller's object, or None for a file
