"""Sends results from the main process to the other ranks, which can wait longer than the timeout of a collective
operation.
"""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING, Any

import torch
from accelerate.utils import broadcast_object_list

from ..._protocol._wire import JobError

if TYPE_CHECKING:
    from accelerate import Accelerator

# The most seconds between two heartbeats. A script that makes the process group itself can have a shorter timeout than
# `ddp_timeout`.
_LONGEST_PAUSE = 30


def from_main_process[T](accelerator: Accelerator, timeout: float, work: Callable[[], T]) -> T:
    """Calls `work` in the main process, and returns its result on all ranks. Its error is a `JobError` on the others.

    timeout: The seconds that a collective operation may take. It still ends the others if the main process is lost.
    work: It must use no collective operation.
    """
    if accelerator.num_processes == 1:
        return work()
    if not accelerator.is_main_process:
        received: T = _receive()
        return received
    try:
        with _heartbeats(accelerator.device, min(timeout / 10, _LONGEST_PAUSE)):
            result = work()
    except Exception as error:
        broadcast_object_list(["error", str(error)])
        raise
    broadcast_object_list(["result", result])
    return result


def parts_from_main_process[T](accelerator: Accelerator, timeout: float, work: Callable[[], list[T]]) -> T:
    """Like `from_main_process`, but `work` returns a part for each rank, and each gets only its own."""
    parts: list[Any] = []
    from_main_process(accelerator, timeout, lambda: parts.extend(work()))
    if accelerator.num_processes > 1:
        received = [None]
        # The main process keeps its part as it is, which saves a copy.
        torch.distributed.scatter_object_list(received, [None, *parts[1:]] if accelerator.is_main_process else None)
        parts = parts or received
    own: T = parts[0]
    return own


def _receive() -> Any:
    while True:
        kind, value = broadcast_object_list([None, None])
        if kind == "error":
            raise JobError(value)
        if kind == "result":
            return value


@contextlib.contextmanager
def _heartbeats(device: torch.device, pause: float) -> Iterator[None]:
    """Sends heartbeats to the waiting ranks within a block.

    Another thread sends them, because the user's rewards and tools run in the calling thread. The last heartbeat
    ends before the block does.
    """
    done = threading.Event()

    def send() -> None:
        while not done.wait(pause):
            if device.index is not None:  # NCCL sends from the current GPU, which each thread sets for itself
                torch.get_device_module(device).set_device(device)
            broadcast_object_list(["heartbeat", None])

    with ThreadPoolExecutor(1) as thread:
        sending = thread.submit(send)
        try:
            yield
        finally:
            done.set()
    sending.result()
