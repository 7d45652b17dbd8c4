"""Finds and calls the methods that a subclass of ContextManager overrides, except `compact`."""

from __future__ import annotations

import inspect
from collections.abc import Awaitable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from focus_rollouts.context import (
    AnyOf,
    ContextManager,
    ContextTools,
    EveryDecision,
    PolicyTraits,
    Segments,
    SparseCheckpoints,
    Trigger,
)

from ...boundary.flags import as_flag
from ...boundary.hints import signature_of
from ...boundary.signatures import is_async
from ...runtime.calls import Unsupported
from ..dialogue import BadValue
from ..loading import definition_of
from .compaction import ManagerCall
from .managers import HOOKS

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..messages import ManagerHooks, ManagerResult

FLAG = "its flag"
MAY_WAIT = ("initialize", "operation")
BRANCH_POINTS = {EveryDecision: "every_decision", SparseCheckpoints: "sparse"}


def hook_of(owner: object, name: str) -> Any:
    """Returns the user's own method of this name, or None. Only a subclass of ContextManager has such hooks."""
    method = getattr(owner, name, None) if isinstance(owner, ContextManager) else None
    if method is None or getattr(method, "__func__", None) in (getattr(ContextTools, name), Segments.branch_points):
        return None
    form = f"`def {name}({', '.join(('self', *HOOKS[name]))})`"
    try:
        signature_of(method).bind(*HOOKS[name])
    except TypeError:
        raise Unsupported(f"{definition_of(method)}: `{name}` must be a method of the form {form}") from None
    if is_async(method) and name not in MAY_WAIT:
        raise Unsupported(f"{definition_of(method)}: `{name}` cannot be async: write {form}")
    return method


def fires(trigger: Trigger, prompt: Sequence[int], call: ManagerCall) -> bool:
    return as_flag(trigger.fires, FLAG, trigger.fires(prompt, call.c.state))


class Hooks:
    """The methods `check_policy`, `should_compact`, `initialize` and `branch_points` of one manager."""

    def __init__(self, owner: object, compact: Callable[..., object] | None) -> None:
        self.should_compact = hook_of(owner, "should_compact")
        if self.should_compact and not compact:
            raise Unsupported(f"{definition_of(self.should_compact)}: there is no `compact` to call: define one")
        self.initialize = hook_of(owner, "initialize")
        self.check_policy = hook_of(owner, "check_policy")
        self.about: ManagerHooks = {
            "checks_policy": bool(self.check_policy),
            "decides": bool(self.should_compact),
            "initializes": bool(self.initialize),
            "branch_points": branch_points_of(owner),
        }

    def decide(self, call: ManagerCall, own: AnyOf | None) -> bool:
        """Says whether to compact.

        `own` has the triggers that only Python can evaluate, and is None if the manager has no trigger.
        """

        def ask_trigger(prompt: Sequence[int]) -> bool:
            return own is None or any(fires(one, prompt, call) for one in own.triggers) or "fired" in call.given

        prompt = tuple(call.conversation.prompt)
        if not self.should_compact:
            return ask_trigger(prompt)
        call.ask_trigger = ask_trigger
        wanted = self.should_compact(call.c, prompt)
        if inspect.isawaitable(wanted) or call.dialogue.unawaited:
            raise BadValue("`should_compact` cannot wait: do that in `compact`", definition_of(self.should_compact))
        return as_flag(self.should_compact, FLAG, wanted)

    def call_check_policy(self, given: Mapping[str, Any]) -> None:
        traits = PolicyTraits(**{**given, "context_length": given["context_length"] or None})
        returned = self.check_policy(traits)
        if returned is not None:  # `return False` would accept the policy unseen
            message = f"`check_policy` has returned {returned!r:.80}: return nothing, and raise an error to refuse"
            raise BadValue(message, definition_of(self.check_policy))

    def call_initialize(self, call: ManagerCall) -> ManagerResult | Awaitable[ManagerResult]:
        def finish(returned: object) -> ManagerResult:
            if returned is not None and returned is not call.c:
                raise BadValue(f"`initialize` has returned {returned!r:.80}: set rs.state, and return rs", call.line())
            if call.edited_messages() is not None:
                raise BadValue("`initialize` cannot change the messages: do that in `compact`", call.line())
            return call.state()

        return call.dialogue.then(self.initialize(call.c, call.c.agent), finish)


def branch_points_of(owner: object) -> str:
    """Returns a value of the key search.branch_points, or "" if the manager does not choose."""
    method = hook_of(owner, "branch_points")
    if not method:
        return ""
    points = method()
    if type(points) not in BRANCH_POINTS:
        raise Unsupported(
            f"{definition_of(method)}: `branch_points` has returned {points!r:.80}. Return EveryDecision() or "
            "SparseCheckpoints() of focus_rollouts.context. For any other rule, write a search"
        )
    return BRANCH_POINTS[type(points)]
