"""Has the base class of the adapters for environments."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Protocol

from ...boundary.declarations import Guesses
from ...boundary.hints import class_of, hint_of, innermost
from ...boundary.signatures import Signature
from ...boundary.tools import self_names
from ...runtime.calls import FRAME, Call

if TYPE_CHECKING:
    from ...runtime.frames import Frame
    from ...runtime.messages import StepAnswer, StepCall, ToolSchema
    from .offered import Offer


type Options = Mapping[str, object]  # the job's env.args


class StateWatch(Protocol):
    """Observes whether an environment keeps state outside of its objects. environments.outside.Watch implements it."""

    why: str  # the reason why its objects must not be copied, or ""

    def __enter__(self) -> None: ...

    def __exit__(self, kind: object, error: object, trace: object) -> None: ...


class OpenAgain(Exception):
    """`Environment.open` raises it after `reset` has refused a keyword. The session then tries again with a new state."""


class Environment:
    """Plays the environments of one convention.

    A state is the user's object for one session. To copy a session, focus copies only its state.
    """

    convention = ""
    replies = "text"  # "text" if `step` gets the model's replies, and "tools" if the model calls tools
    text = "answer"  # what `step` gets of a reply, as the key env.text names it
    tasks = "rows"  # where the tasks come from: "rows", "own" or "seeds", as in wire.md
    either = False  # the tasks can be rows as well as seeds
    observes = False  # the environment can give a first observation, so a task needs no prompt
    tools: Sequence[ToolSchema] = ()  # the schemas that the model is shown
    relays: Sequence[ToolSchema] | None = None  # the schemas that it is shown instead, as in wire.md
    tools_vary = False  # a session may offer tools that `tools` lacks
    row_tools = False  # it offers those of its task, which the frame `open` then has
    relays_reply = False  # one relayed call has all calls of a reply
    branching = ""  # how to branch if the class does not say
    count: int | None = None  # the number of tasks, if the environment has its own
    scored = True  # the environment gives rewards
    waits = False  # some of its code is async, so that one worker can play many sessions at once
    kind: type = object  # the class of the states, if it is known
    methods: Sequence[str] = ()  # the names of the methods that are tools
    operations: Sequence[str] = ()  # the names of the tools that the method `operation` runs
    ignores_reward = ""  # the reason why nothing calls get_reward
    adds_reward = False  # get_reward is added to the rewards of `step`, although the class does not declare that
    unused: Sequence[str] = ()  # the names of the public methods that nothing calls
    watch: StateWatch | None = None  # it is None if no search copies the states, or if the class declares how to branch

    def __init__(self, make: Callable[..., object], options: Options) -> None:
        """make is the user's class, or a function that returns a new object of it."""
        self.make, self.options = make, options
        self.guesses = Guesses()

    async def prepare(self, call: Call) -> None:
        """Finishes the loading, for an adapter that must run async code of the user for that."""

    def unchecked(self) -> Sequence[str]:
        """Returns the names of the tools that check their arguments themselves."""
        return self.operations

    async def new(self, call: Call, *args: object, **kwargs: object) -> Any:
        """Returns a new state. The call remembers it, so that it is released if the session cannot be opened."""
        call.made = await call.run(self.make, *args, **kwargs)
        return call.made

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        """Returns the state of a new session and the first conversation."""
        raise NotImplementedError

    async def step(self, call: Call, state: object, text: str, tool: StepCall | None) -> StepAnswer:
        """Returns what the environment answers to a text, or to a call of a tool."""
        raise NotImplementedError

    async def offer_of(self, call: Call, state: object, last: Offer | None) -> Offer | None:
        """Returns the tools of a session after `open` or `step`. last has those so far. None stands for the usual ones."""
        return last

    async def outcome(self, call: Call, state: object) -> StepAnswer:
        """Returns the `outcome` of an episode that ended early. It is 0 by default, and None if nothing gives a score."""
        return {"outcome": 0.0}

    async def release(self, call: Call, state: Any) -> None:
        """Calls `close`, `__exit__`, `aclose` or `__aexit__` of a state, whichever it has first and is no tool."""
        call.releases = True
        if "close" not in self.methods and callable(getattr(state, "close", None)):
            await call.run(state.close)
        elif hasattr(state, "__exit__"):
            await call.run(state.__exit__, None, None, None)
        elif "aclose" not in self.methods and has_aclose(type(state)):
            await call.run(state.aclose)
        elif hasattr(state, "__aexit__"):
            await call.run(state.__aexit__, None, None, None)


def has_aclose(kind: type) -> bool:
    """Says whether a class has a method `aclose` that releases what it holds."""
    return callable(getattr(kind, "aclose", None)) and not needs_arguments(kind, "aclose")


def needs_arguments(kind: type, name: str) -> bool:
    return bool(Signature.of(getattr(kind, name)).missing(self_names(kind, name)))


def as_written() -> bool:
    """Says whether focus adds nothing to the convention, because the job names one."""
    return bool(FRAME.get().get("convention"))


def sample(make: Callable[..., object], options: Options) -> Any:
    """Makes an object of the environment that focus only inspects. It is released at the end of the loading."""
    made = make(**options)
    FRAME.get().setdefault("inspected", []).append(made)
    return made


def class_made_by(make: Callable[..., object]) -> type | None:
    """Returns the class of the objects that make returns, if a partial or a type hint shows it."""
    inner = innermost(make)
    return inner if isinstance(inner, type) else class_of(hint_of(make, "return"))


def packages_of(kind: type) -> set[str]:
    """Returns the packages of the base classes of a class."""
    return {base.__module__.split(".")[0] for base in kind.__mro__[1:]}


def tasks_wanted() -> int:
    """Returns how many tasks the job needs. They are made while loading, where all workers have the same seed."""
    return int(FRAME.get().get("count", 0))
