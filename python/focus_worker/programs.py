"""Runs the async function of `player: {kind: program, path: ...}`, once for each rollout."""

from __future__ import annotations

import ast
import contextlib
import enum
import functools
import json
import numbers
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from .adapters.dspy_cache import switch_off_caches
from .boundary.forms import doubt, only_item, shown
from .boundary.messages import message_of
from .boundary.readable import Reader
from .boundary.results import NoScore, as_score, split_agents, split_result
from .boundary.signatures import Signature, is_async
from .runtime import clock
from .runtime.blame import FATAL, JobError
from .runtime.calls import Call, Randomness, Unsupported, value_or_error
from .runtime.files import import_module, locate, read_tree

if TYPE_CHECKING:
    from asyncio import Future

    from .runtime.frames import Frame
    from .runtime.messages import UsedAnswer


LONGEST_OUTPUT = 1 << 20  # characters; focus hides secrets, and then cuts it to its own limit
OUTPUT = "its output, or in it"
OFFERED = ("row", "base_url", "api_key", "model", "prompt", "messages")
FUNCTIONS: dict[str, tuple[Callable[..., Any], Signature]] = {}  # by the name that the caller gave
# Each running rollout has its task here, and a function that returns its seconds so far.
PLAYING: dict[str, tuple[Future[Any], Callable[[], float]]] = {}


async def load_program(call: Call, frame: Frame) -> dict[str, object]:
    switch_off_caches()
    if given := frame["object"]:
        name, function = given.name, given.value
    else:
        file = locate(frame["path"])
        tree = read_tree(file)
        name = frame.get("name") or default_name(tree)
        function = getattr(await import_module(call, file, tree), name, None)
    if function is None:
        raise Unsupported(f"it has no function {name}")
    if not is_async(function):
        raise Unsupported(
            f"{name} is not async. Write `async def {name}` with a client such as AsyncOpenAI, or start a script with player.command"
        )
    signature = Signature.of(function)
    if unknown := signature.missing(OFFERED):
        raise Unsupported(
            f"{name}{signature} has the parameter {unknown[0]}, and focus gives only {', '.join(OFFERED)}"
        )
    if not signature.keywords and not {"base_url", "api_key"} <= set(signature.names):
        raise Unsupported(f"{name}{signature} needs the parameters base_url and api_key, for its client")
    FUNCTIONS[frame["fn"]] = function, signature
    allow_more_files()
    return {}


def default_name(tree: ast.Module) -> str:
    """Returns `play`, or the only async function of a file."""
    functions = [node for node in tree.body if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef))]
    names = [f.name for f in functions if f.name == "play"] or [
        f.name for f in functions if isinstance(f, ast.AsyncFunctionDef)
    ]
    if len(names) != 1:
        raise Unsupported("it needs a function `async def play(row, base_url, api_key)`; or name yours in player.name")
    return names[0]


def allow_more_files() -> None:
    """Raises the limit of open files. Each rollout has a connection, and the usual limit is 1,024."""
    import resource

    with contextlib.suppress(ValueError, OSError):
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (65_536 if most == resource.RLIM_INFINITY else most, most))


async def play(frame: Frame) -> dict[str, object]:
    import asyncio

    function, signature = FUNCTIONS[frame["fn"]]
    call = Call(frame["limit"], Randomness(frame["seed"]))

    def spent() -> float:
        return clock.now() - Call.busy + call.used

    async def run() -> Any:
        check_pictures(function, signature, frame["args"])
        return await function(**signature.accepted(frame["args"]))

    began = spent()
    task = asyncio.Task(value_or_error(call.in_steps(run())), loop=frame["loop"])
    PLAYING[frame["s"]] = task, lambda: spent() - began
    try:
        await asyncio.sleep(0)  # Wire.start continues from here in the event loop
        value, error = await task
    finally:
        del PLAYING[frame["s"]]
    if FATAL:
        raise FATAL[0].with_traceback(None)
    if error is not None:
        raise error
    return result_of(function, value)


def check_pictures(function: Callable[..., object], signature: Signature, arguments: dict[str, Any]) -> None:
    """Refuses a task with pictures if the function takes no argument that has them."""
    has_pictures = any(isinstance(message["content"], list) for message in arguments.get("messages") or ())
    if has_pictures and not {"messages", "row"} & signature.accepted(arguments).keys():
        raise JobError(
            f"the task has an image, and {function.__name__}{signature} gets only its text: add the parameter messages, and send those"
        )


def result_of(function: object, value: object) -> dict[str, object]:
    """Turns a program's result into its `output` and its `reward`. If the result is no score, `no_reward` says why."""
    has_both = isinstance(value, dict) and "output" in value and value.keys() & {"score", "reward", "agents"}
    scored = score_in(function, value)
    output = as_output(function, value["output"] if isinstance(value, dict) and has_both else value)
    return {"output": output, **scored}


def score_in(function: object, value: Any) -> dict[str, object]:
    """Returns the `reward` in a program's result with what belongs to it, or else `no_reward`."""
    is_sequence = isinstance(value, (list, tuple)) and not hasattr(value, "_fields")
    if is_sequence and any(isinstance(only_item(item), numbers.Number) for item in value[1:]):
        # [3, 3] can be the model's answer, which must not choose its own reward.
        return {"no_reward": f"the function returned {shown(value)}, which has several numbers"}
    try:
        value, agents = split_agents(function, value)
        score, rest = split_result(function, value)
        if isinstance(value, dict):
            rest.pop("output", None)  # an answer such as 42 is no metric
        return {**agents, **as_score(function, "reward", score, rest)}
    except (NoScore, JobError, OverflowError) as error:  # only focus knows whether the job needs the score
        return {"no_reward": str(error)}


def as_output(function: object, value: object) -> str:
    """Returns a text or a number as it would be printed, and a collection, a dataclass or a pydantic model as JSON."""
    if message_of(value):
        doubt(function, OUTPUT, value, "The output is the whole message. Return its `content`, or json.dumps(...)")
    reader = Reader()
    try:
        value = as_plain(reader, value)
        text = (
            json.dumps(value, ensure_ascii=False, default=functools.partial(as_plain, reader))
            if isinstance(value, (dict, list, tuple))
            else str(value)
        )
    except (TypeError, ValueError, RecursionError):
        text = reader.text(value)
    if reader.unreadable:
        advice = f"Rewards read only the name of the class {reader.unreadable}. Return a text or data"
        doubt(function, OUTPUT, value, advice)
    return "" if value is None else text[-LONGEST_OUTPUT:].encode(errors="replace").decode()


def as_plain(reader: Reader, value: Any) -> Any:
    """Returns what JSON can have in the place of a value."""
    if isinstance(value, enum.Enum):
        return as_plain(reader, value.value)
    if value is None or isinstance(value, (str, int, float, dict, list, tuple)):
        return value
    if isinstance(value, bytes):
        return value.decode(errors="replace")
    if isinstance(value, (set, frozenset)):
        return sorted(value, key=str)
    if hasattr(value, "model_dump"):
        return value.model_dump(mode="json")
    if hasattr(value, "__dataclass_fields__"):
        import dataclasses

        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if hasattr(value, "tolist"):
        return value.tolist()
    return reader.text(value)


async def used(frame: Frame) -> UsedAnswer:
    """Returns the seconds that a rollout has spent so far, without the time in which other rollouts held the thread."""
    return {"seconds": PLAYING[frame["s"]][1]() if frame["s"] in PLAYING else 0}


async def cancel(frame: Frame) -> dict[str, object]:
    if frame["s"] in PLAYING:
        PLAYING[frame["s"]][0].cancel()
    return {}
