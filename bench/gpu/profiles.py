"""Sums up the events of torch's profiler. Its own tables take minutes for the million events of a training step."""

import collections
from collections.abc import Iterable, Iterator
from typing import NamedTuple

import torch

ROWS = 30


class Event(NamedTuple):
    start: int
    nanoseconds: int
    name: str


def tables(profile: torch.autograd.profiler.profile) -> str:
    """Returns the kernels that have taken the most time on the GPU, and the operators that have on the CPU."""
    kernels, threads = [], collections.defaultdict(list)
    for raw in profile.kineto_results.events():
        event = Event(raw.start_ns(), raw.end_ns() - raw.start_ns(), raw.name())
        if raw.device_type() == torch.autograd.DeviceType.CPU:
            threads[raw.start_thread_id()].append(event)
        elif not raw.is_user_annotation():
            kernels.append(event)
    operators = (event for events in threads.values() for event in _without_children(events))
    return "\n".join([*_table("on the GPU", kernels), *_table("on the CPU, without their children", operators)])


def _without_children(events: list[Event]) -> Iterator[Event]:
    """Yields each event of a thread, less the time of the events within it."""
    parents: list[tuple[int, Event]] = []  # each with its end
    for event in sorted(events, key=lambda one: (one.start, -one.nanoseconds)):
        while parents and parents[-1][0] <= event.start:
            yield parents.pop()[1]
        if parents:
            end, parent = parents.pop()
            parents.append((end, parent._replace(nanoseconds=parent.nanoseconds - event.nanoseconds)))
        parents.append((event.start + event.nanoseconds, event))
    yield from (event for _, event in parents)


def _table(title: str, events: Iterable[Event]) -> Iterator[str]:
    times: collections.Counter[str] = collections.Counter()
    calls: collections.Counter[str] = collections.Counter()
    for event in events:
        times[event.name] += event.nanoseconds
        calls[event.name] += 1
    yield f"{times.total() / 1e6:10.1f} ms {calls.total():8} calls {title}"
    for name, nanoseconds in times.most_common(ROWS):
        yield f"{nanoseconds / 1e6:10.1f} ms {calls[name]:8}   {name[:200]}"
