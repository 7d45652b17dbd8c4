"""Has one function for each `op` of a frame in wire.md. Each returns the `ok` of the frame's answer."""

from __future__ import annotations

import copy
import os
import sys
import time
from contextlib import nullcontext, suppress
from typing import TYPE_CHECKING, Any

from .adapters.environments.base import Environment
from .adapters.environments.resets import check_cells
from .adapters.environments.tools import WithTools
from .boundary.columns import open_picture
from .boundary.provided import offer
from .boundary.signatures import Signature
from .environments.common_seed import SeedWatch
from .environments.loading import load_environment
from .environments.outside import Watch
from .environments.sessions import Session
from .environments.shared import Globals
from .programs import cancel, load_program, play, used
from .rewards.episodes import EnvNeeded
from .rewards.function import Reward
from .rewards.loading import load_reward
from .runtime import inputs, services, versions
from .runtime.blame import LOADS, unknown_types
from .runtime.calls import Call, Limit, Randomness
from .runtime.files import files_of_job
from .runtime.objects import GIVEN, Object
from .runtime.reach import Reach

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping

    from .boundary.declarations import Guesses
    from .runtime.frames import Frame
    from .runtime.messages import (
        CellsAnswer,
        ColumnAnswer,
        FormAnswer,
        GPUAnswer,
        LoadedEnvironment,
        LoadedFiles,
        LoadedTools,
        MachineAnswer,
        ProbeAnswer,
        Sample,
        ScoreAnswer,
        StepAnswer,
        TasksAnswer,
    )

LOADED: dict[str, Any] = {}  # the loaded rewards and environments, by the `fn` of their `load`
SESSIONS: dict[str, Session] = {}  # by their `s`: the open sessions, and the ended ones that a reward can still read


async def load(frame: Frame) -> Mapping[str, object]:
    LOADS.append(time.time())
    versions.DIGESTS.update(frame.get("versions", {}))
    if frame.get("inputs"):
        inputs.watch()
    if "owner" in frame:
        from .runtime.owner import watch

        watch(frame["owner"])
    if frame.get("threads"):
        from .runtime.threads import prepare

        prepare()
    given = frame["object"] = Object(frame) if frame["path"] in GIVEN else None
    if not given:  # an object runs in the user's own process, where focus_rollouts is installed
        offer(frame.get("modules", {}))
    loaded = await load_code(frame)
    unknown: LoadedFiles = {"unknown_types": unknown_types(frame.get("listed_types", ()))}
    tools: LoadedTools = {"untyped": frame.get("untyped", [])}
    files: LoadedFiles = {"files": given.digests if given else files_of_job(), "versions": versions.DIGESTS}
    return {**loaded, **unknown, **tools, **files}


async def load_code(frame: Frame) -> Mapping[str, object]:
    call = Call(frame["limit"], Randomness(0))
    if frame["kind"] == "program":
        return await load_program(call, frame)
    if frame["kind"] == "method":
        from .methods import loading  # most jobs have no method, and so save this import

        OPERATIONS.update(loading.OPERATIONS)
        return await loading.load(call, frame)
    if frame["kind"] == "environment":
        services.watch()
        watch = Watch() if frame.get("watch") else None
        with watch or nullcontext():
            name, e = await load_environment(call, frame)
        declared = declared_branching(e.kind) or e.branching
        if watch and not declared:
            e.watch, watch.globals = watch, Globals(e.kind)
            watch.why = watch.why or watch.globals.handle()
        LOADED[frame["fn"]] = e
        environment: LoadedEnvironment = {
            "convention": e.convention,
            "name": name,
            "replies": e.replies,
            "text": e.text,
            "tools": e.tools,
            "tools_vary": e.tools_vary,
            "row_tools": e.row_tools,
            "relays": getattr(e.kind, "_focus_relays", e.relays),
            "unchecked": e.unchecked(),
            "relays_reply": e.relays_reply,
            "tasks": e.tasks,
            "either": e.either,
            "observes": e.observes,
            "count": e.count,
            "scored": e.scored,
            "async": e.waits,
            "branching": declared,
            "split_groups": declared_split(e.kind, e.guesses),
            "unused": e.unused,
            "ignores_reward": e.ignores_reward,
            "adds_reward": e.adds_reward,
            "closes": hasattr(e.kind, "close") and "close" not in e.methods,
            **e.guesses.news(),
        }
        return environment
    reward = await load_reward(call, frame)
    LOADED[frame["fn"]] = reward
    about = reward.about()
    Watch.logs_are_read |= about["sessions"]
    return about


def declared_branching(kind: type) -> str:
    """Returns how the class of an environment wants its branches to be made: "copy", "replay", or "" if it does not say."""
    declared = getattr(kind, "branching", None)
    if isinstance(declared, str) and declared in ("copy", "replay"):
        return declared
    # A __deepcopy__ of the user counts as "copy". One inherited from a library knows nothing of the user's class.
    code = getattr(getattr(kind, "__deepcopy__", None), "__code__", None)
    return "copy" if code and "-packages" not in code.co_filename else ""


def declared_split(kind: type, guesses: Guesses) -> bool | None:
    """Returns whether the class lets the rollouts of a group run in different processes, or None if it does not say."""
    declared = getattr(kind, "split_groups", None)
    if isinstance(declared, bool):
        return declared
    # A method of this name is the user's own, such as a tool.
    if declared is not None and not callable(declared):
        guesses.add(f"the attribute split_groups is {declared!r:.60}, which focus ignores. Write True or False")
    return None


async def machine(frame: Frame) -> MachineAnswer:
    from .runtime import owner

    return owner.machine()


async def gpu(frame: Frame) -> GPUAnswer:
    """Says whether the user's code has started CUDA. It does not import torch."""
    try:
        return {"used": sys.modules["torch"].cuda.is_initialized() is True}
    except (KeyError, AttributeError):
        return {"used": False}


async def score(frame: Frame) -> ScoreAnswer | FormAnswer:
    samples: list[Sample] = [
        {"ids": [], "prompt_ids": [], **s, "completion": s["completion"] or []} for s in frame["samples"]
    ]
    for sample in samples:
        if "pictures" in sample:
            sample["pictures"] = [open_picture(frame["files"][name]) for name in sample["pictures"]]
        if "around" in sample:
            before, between, after = sample.pop("around")
            reply = sample["completion"][0]
            sample["text"] = "".join((before, reply.get("reasoning_content", ""), between, reply["content"], after))
        if "chosen" in sample:
            sample["text"] = sample["chosen"]
    call = Call(frame["limit"], Randomness(samples[0]["seed"]))
    environments = [SESSIONS[s].state for s in frame.get("sessions") or []]
    reward: Reward = LOADED[frame["fn"]]
    if "form" in frame:
        return await reward.try_form(call, samples, frame["form"], frame.get("step", 0))
    try:
        scores = await reward.score(call, samples, environments, frame.get("step", 0))
    except EnvNeeded:
        return {"needs_env": True}
    answer: ScoreAnswer = {"scores": scores}
    return {**answer, **reward.guesses.news()}


async def reads(frame: Frame) -> ColumnAnswer:
    """Says whether a reward or the `reset` of an environment takes a column, or its code has the name as a text.

    **kwargs alone do not count, because most code has them to ignore the other columns.
    """
    loaded, column = LOADED[frame["fn"]], frame["name"]
    if isinstance(loaded, Environment):
        takes, roots = getattr(loaded.kind, "reset", loaded.make), [loaded.kind, loaded.make]
    else:
        takes = loaded.code.function if isinstance(loaded, Reward) else loaded.function
        roots = [takes]
    is_parameter = column in Signature.of(takes).names
    return {"reads": is_parameter or any(column in Reach(root, None).texts() for root in roots)}


async def cells(frame: Frame) -> CellsAnswer:
    """Refuses a row of a CSV file if a cell does not fit the hint of its parameter. It runs no code of the user."""
    loaded, row = LOADED[frame["fn"]], frame["samples"][0]
    if isinstance(loaded, WithTools):
        return {"typed": check_cells(loaded.kind, row)}
    return {"typed": isinstance(loaded, Reward) and loaded.check_cells(row)}


async def tasks(frame: Frame) -> TasksAnswer:
    environment, offset = LOADED[frame["fn"]], frame["offset"]
    end = min(offset + frame["count"], environment.count)
    call = Call(frame["limit"], Randomness(0))
    return {"tasks": [await call.run(environment.task, index) for index in range(offset, end)]}


async def probe(frame: Frame) -> ProbeAnswer:
    """Opens a session, and tries to copy it. It calls no tool."""
    session = Session(LOADED[frame["fn"]], Randomness(frame["seed"]))
    other = Session(session.environment, Randomness(frame["seed"]))
    answer: ProbeAnswer = {}
    seed_watch = SeedWatch(session.environment)
    try:
        await session.watched(lambda: session.open(frame))
        drawn = seed_watch.shared_generator(session.randomness)
        if not frame.get("whole"):
            copied = await session.copy_to(other, frame)
            answer = {"replay": copied["replay"]} if "replay" in copied else {}
    except (Exception, Limit):
        if not frame.get("elsewhere"):
            raise
    finally:
        for one in (other, session):
            with suppress(Exception, Limit):  # the first real rollout reports an error of `close`
                await one.close(frame)
    if frame.get("elsewhere"):  # also if the class has caught the error
        return {"elsewhere": True}
    if why := session.why_not_copied():
        answer = {"replay": why}
    return {**answer, "draws_from": drawn} if drawn else answer


async def open_session(frame: Frame) -> StepAnswer:
    Watch.logs_are_read |= frame.get("keep", False)
    session = SESSIONS[frame["s"]] = Session(LOADED[frame["fn"]], Randomness(frame["seed"]))
    session.settings = {key: frame[key] for key in ("limit", "threads") if key in frame}
    answer = await session.watched(lambda: session.open(frame))
    return answer if "replay" in answer else {**answer, **session.environment.guesses.news()}


async def step(frame: Frame) -> StepAnswer:
    session = SESSIONS[frame["s"]]
    return await session.watched(lambda: session.step(frame))


async def outcome(frame: Frame) -> StepAnswer:
    session = SESSIONS[frame["s"]]
    return await session.watched(lambda: session.environment.outcome(session.call(frame), session.state))


async def fork(frame: Frame) -> StepAnswer:
    session = SESSIONS[frame["s"]]
    other = SESSIONS[frame["to"]] = Session(session.environment, copy.copy(session.randomness))
    other.settings = session.settings
    return await session.watched(lambda: session.copy_to(other, frame))


async def close(frame: Frame) -> Mapping[str, object]:
    if not frame.get("keep") and frame["s"] in SESSIONS:
        await SESSIONS.pop(frame["s"]).close(frame)
    return {}


async def retire(frame: Frame) -> Mapping[str, object]:
    """Closes all sessions and ends the process."""
    try:
        while SESSIONS:
            with suppress(Exception, Limit):
                await SESSIONS.popitem()[1].close(frame)
        print(
            "focus replaces this worker: it ran out of memory, files or threads, and a new one does not",
            file=sys.stderr,
            flush=True,
        )
    finally:
        os._exit(1)


OPERATIONS: dict[str, Callable[[Frame], Awaitable[Mapping[str, object]]]] = {
    f.__name__: f
    for f in (load, machine, gpu, score, reads, tasks, probe, step, outcome, fork, close, retire, play, used, cancel)
}
OPERATIONS["open"] = open_session
OPERATIONS["cells"] = cells
