"""Has the code that estimators and value models share. Each is a function that gets a list and returns numbers."""

from __future__ import annotations

import dataclasses
import inspect
import json
import re
import types
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any

from focus_rollouts.scoring import Node, Rollout, Score, Segment, TreeNode, Turn

from ..boundary.results import describe, text_of
from ..boundary.signatures import is_async
from ..boundary.values import StoredState, plain, read_state
from ..runtime.blame import JobError
from ..runtime.calls import Unsupported
from .dialogue import BadValue, Dialogue
from .loading import bind, definition_of, find, required
from .reads import declaration
from .scores import Sampled, allow_scores
from .unshared import Unshared

if TYPE_CHECKING:
    from ..runtime.frames import Frame
    from .messages import CreditInput, MethodStep, ScorerDefinition, ScorerResult, ValueInput

TYPES: dict[str, Any] = {kind.__name__: kind for kind in (Node, Rollout, Score, Segment, TreeNode, Turn)}
LARGEST = 1e20  # the largest number that may be returned; times a weight, it still fits the float32 of the files
LARGEST_STATE = 1 << 16  # the most bytes of JSON in `state`, which is stored with each group of the task


class BadData(BadValue):
    """A result cannot be used, and other input might have given a good one."""


def stored_state(state: object, line: str) -> StoredState:
    """Returns the state of a task as JSON. `line` has the definition of the user's function, for an error."""
    try:
        stored = StoredState(state)
    except TypeError as error:
        raise BadValue(f"`state` must be JSON: {error}", line) from None
    except ValueError as error:
        raise BadData(f"`state` must be JSON: {error}", line) from None
    size = len(stored.text)
    if size > LARGEST_STATE:
        raise BadData(f"`state` has {size} bytes of JSON, and may have {LARGEST_STATE}: keep less", line)
    return stored


class Scorer:
    """The base class of the adapters for estimators and for value models."""

    usual_name: str
    offered = ""  # the name of the parameter through which the function can keep a state, if it may
    advice = "Let the result depend only on the argument. Keep other data in local variables"

    def __init__(self, module: types.ModuleType, frame: Frame) -> None:
        owner, self.function = bind(find(module, frame, self.usual_name), frame, self.usual_name, [self.offered])
        if not self.function:
            raise Unsupported(
                f"{frame.get('name') or self.usual_name} is no function, and has no method `{self.usual_name}`"
            )
        self.line = definition_of(self.function)
        self.unshared = Unshared([owner])
        self.waits: bool = is_async(self.function)
        name = frame.get("name") or self.usual_name if owner is None else f"{type(owner).__name__}.{self.usual_name}"
        self.keeps_state = bool(required(self.function, [self.offered]))
        self.about: ScorerDefinition = {"name": name, "async": self.waits, "state": self.keeps_state}
        if self.usual_name == "advantages":
            self.about["compares_hints"] = bool(declaration("compares_hints", self.function, owner, module, frame))

    def only_makes_coroutine(self, given: CreditInput | ValueInput) -> bool:
        return False

    def forget(self, task: str) -> None:
        """Does nothing, because nothing is kept between two calls."""

    def sampled_in(self, argument: list[Any]) -> dict[int, Sampled]:
        """Returns the parts of the argument that `score` takes as a reply, by their `id`."""
        raise NotImplementedError

    def call(
        self,
        dialogue: Dialogue,
        given: CreditInput | ValueInput,
        lists: list[list[Any]],
        read: Callable[[object], object],
    ) -> MethodStep | Awaitable[MethodStep]:
        """Calls the user's function with lists[0]. `read` checks what it returns, and converts that for focus.

        The other lists are parts of lists[0], such as the turns of a rollout. The function must change none of them.
        """
        before = [list(one) for one in lists]
        more = {self.offered: read_state(json.dumps(given.get("state", {})))} if self.keeps_state else {}

        def finish(returned: object) -> MethodStep:
            numbers = read(returned)
            # After rollouts.sort(), nobody knows which order the numbers have.
            if lists != before:
                raise BadValue(
                    "it has changed a list that it was given: sort or change a copy, and return the numbers in the given order",
                    self.line,
                )
            self.unshared.check(self.function, self.advice)
            if self.usual_name == "advantages":  # focus verifies a group before it asks for its advantages
                self.unshared.verify()
            result: ScorerResult = {"numbers": numbers}
            if more:
                result.update(self.for_wire(more[self.offered]))
            return {"result": result}

        async def later(answer: Awaitable[MethodStep]) -> MethodStep:
            if self.waits:  # only for an async function does focus send the answers to the worker that has asked
                sampled = self.sampled_in(before[0])
                allow_scores(dialogue, lambda reply: sampled.get(id(reply)))
            try:
                return await answer
            except Exception as error:  # noqa: BLE001 (most are raised again)
                return rehearsal_error(given, error)

        try:
            answer = dialogue.then(self.function(lists[0], **more), finish)
        except Exception as error:  # noqa: BLE001 (most are raised again)
            return rehearsal_error(given, error)
        return later(answer) if inspect.isawaitable(answer) else answer

    def for_wire(self, state: object) -> ScorerResult:
        stored = stored_state(state, self.line)
        result: ScorerResult = {"state": stored.text}
        if stored.changes:
            result["changes"] = sorted(stored.changes)
        return result

    def one_for_each(self, returned: object, count: int, what: str, wrong: type[BadValue] = BadValue) -> list[Any]:
        entries = plain(returned)
        if not isinstance(entries, list):
            raise BadValue(
                f"it has returned {text_of(returned)[:80]}, and must return a list with one entry for each of the {what}",
                self.line,
            )
        if len(entries) != count:
            raise wrong(f"it has returned a list of {len(entries)} for the {count} {what}", self.line)
        return [plain(entry) for entry in entries]

    def number(self, value: Any, what: str) -> float | None:
        if value is None:
            return None
        if not hasattr(value, "__float__") or isinstance(value, complex):
            raise BadValue(
                f"it has returned a {type(value).__name__} for {what}, and must return a number or None", self.line
            )
        if not abs(value) <= LARGEST:
            raise BadData(
                f"it has returned {value} for {what}, and must return a finite number within ±{LARGEST:g}, or None",
                self.line,
            )
        return float(value)


def rehearsal_error(given: CreditInput | ValueInput, error: Exception) -> MethodStep:
    """Returns an error as a result, if the made-up input of a rehearsal may have caused it.

    Any other error is raised.
    """
    lacks = (
        re.match(r"'(\w+)' object has no attribute '(\w+)'", str(error)) if isinstance(error, AttributeError) else None
    )
    if lacks and lacks[1] in TYPES:
        names = ", ".join(field.name for field in dataclasses.fields(TYPES[lacks[1]]))
        raise BadValue(f"a {lacks[1]} has no `{lacks[2]}`. It has {names}", str(describe(error)["line"])) from None
    if (
        not given["rehearsal"]
        or isinstance(error, (ImportError, JobError, ConnectionError))
        or type(error) in (BadValue, NameError)
    ):
        raise error
    parts = describe(error)
    texts = (parts["line"], parts["type"], parts["message"])
    result: ScorerResult = {"doubt": ": ".join(str(text) for text in texts if text)}
    return {"result": result}
