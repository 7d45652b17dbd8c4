"""Calls a context manager."""

from __future__ import annotations

import sys
import types
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any

from focus_rollouts.context import (
    AnyOf,
    CompactionResult,
    ContextManager,
    IncompleteCompactionError,
    Reply,
    Summarize,
)
from focus_rollouts.context._built_in import BuiltIn
from focus_rollouts.scoring import _SCORER

from ...boundary.messages import is_chat
from ...boundary.readable import error_text
from ...boundary.results import describe
from ...boundary.signatures import is_async
from ...boundary.typed_tools import TypedTool
from ...runtime import debugger
from ...runtime.blame import JobError
from ...runtime.calls import Unsupported, is_async_def
from ..conversations import Conversation
from ..dialogue import BadValue, Dialogue
from ..forms import tool_text
from ..loading import UNKNOWN, bind, code_object
from ..questions import NoRoom
from ..reads import declaration, names_used
from ..tools import is_mistake, use_tool
from ..unshared import Unshared
from .built_in import UnusableNotes, built_in_section, extended_section
from .choice import find_manager
from .compaction import OPEN_NAMES, ManagerCall, NoAttribute
from .hooks import Hooks
from .managers import (
    defaults_of,
    keys_of,
    leaves,
    own_settings,
    refuse_hooks,
    relieved,
    token_limit,
    tools_of,
    wants_final_answer,
)
from .operations import Operation, operations_of
from .surprises import guesses, surprises

if TYPE_CHECKING:
    from ...runtime.frames import Frame
    from ..messages import ManagerDefinition, ManagerInput, ManagerResult, MethodStep

MAX_BRANCHES = 256  # the most conversations that are cached for one task; focus sends a dropped one again


class Adapter:
    def __init__(self, module: types.ModuleType, frame: Frame) -> None:
        owner, self.compact = bind(find_manager(module, frame), frame, "compact")
        if section := built_in_section(owner):  # Go runs a built-in manager, and never calls this adapter
            self.waits = False
            self.unshared = Unshared([])
            self.about: ManagerDefinition = {"built_in": section}
            return
        refuse_hooks(owner)
        if getattr(self.compact, "__func__", None) in (ContextManager.compact, BuiltIn.compact):
            self.compact = None
        self.hooks = Hooks(owner, self.compact)
        tools: list[TypedTool | Operation] = [*tools_of(owner)]
        tools += operations_of(owner)
        self.tools = {tool.schema["name"]: tool for tool in tools}
        if not self.compact and not tools and not any(self.hooks.about.values()) and not own_settings(owner):
            raise Unsupported(
                f"{type(owner).__name__} does nothing: give it `compact`, `max_tokens`, or a tool, which is a method with a docstring"
            )
        trigger = getattr(owner, "trigger", None) or getattr(module, "trigger", None)
        triggers = list(leaves(trigger)) if trigger else []
        self.trigger = AnyOf.of([one for one in triggers if not keys_of(one)])
        self.has_trigger = bool(triggers) or isinstance(owner, Summarize)  # which has a default trigger
        self.has_announced_check = False
        self.unshared = Unshared([owner, *self.trigger.triggers])
        self.conversations: dict[str, dict[str, Conversation]] = {}  # by task and branch, the oldest first
        self.rows: dict[str, dict[str, dict[str, Any]]] = {}  # by task and `row_name`; a new branch reuses the row
        functions = [self.compact, self.hooks.initialize, *(tool.method for tool in tools)]
        self.waits = any(map(is_async, functions)) or isinstance(owner, Summarize)
        settings = defaults_of(owner)
        names = frame["object"].reach.names() if frame["object"] else names_used(self.compact, owner)
        declared = declaration("reads_open_reply", self.compact, owner, module, frame)
        in_reply = not names.isdisjoint(OPEN_NAMES) if declared is None else declared
        self.about = {
            "hooks": self.hooks.about,
            "extends": extended_section(owner),
            "has_trigger": bool(triggers),
            "compacts": bool(self.compact),
            "tools": [tool.schema for tool in tools],
            "triggers": list(filter(None, map(keys_of, triggers))),
            "own_trigger": bool(self.trigger.triggers or self.hooks.should_compact),
            "in_reply": bool(self.compact) and in_reply,
            "declared": declared is not None,
            "surprises": list(surprises(owner, self.compact)),
            "guesses": list(guesses(owner)),
            "max_tokens": token_limit(settings),
            "final_answer": wants_final_answer(settings),
        }

    def only_makes_coroutine(self, given: ManagerInput) -> bool:
        is_compact = given.keys().isdisjoint(("initialize", "tool", "policy"))
        return is_compact and not given["own_trigger"] and is_async_def(self.compact)

    def forget(self, task: str) -> None:
        self.conversations.pop(task, None)
        self.rows.pop(task, None)

    def conversation_of(self, given: ManagerInput) -> Conversation | None:
        branches, news = self.conversations.setdefault(given["task"], {}), given["news"]
        known = branches.pop(given["branch"], None)
        if "start" in news:
            rows, start = self.rows.setdefault(given["task"], {}), news["start"]
            row = start.get("row", rows.get(start["row_name"]))
            if row is None:
                return None
            rows[start["row_name"]] = row
            known = Conversation(row, start["seed"])
        elif not known or known.digest != news["after"]:
            return None
        known.update(news)
        branches[given["branch"]] = known
        if len(branches) > MAX_BRANCHES:
            del branches[next(iter(branches))]
        return known

    def run(self, dialogue: Dialogue, given: ManagerInput) -> MethodStep | Awaitable[MethodStep]:
        if "policy" in given:
            self.hooks.call_check_policy(given["policy"])
            return {"result": {}}
        conversation = self.conversation_of(given)
        if not conversation:
            return UNKNOWN
        if "initialize" in given:
            return self.guarded(
                ManagerCall(dialogue, given, conversation, self.hooks.initialize), self.hooks.call_initialize
            )
        if "tool" in given:
            tool = self.tools[given["tool"]["name"]]
            return self.guarded(
                ManagerCall(dialogue, given, conversation, tool.method), lambda call: call_tool(call, tool)
            )
        return self.guarded(ManagerCall(dialogue, given, conversation, self.compact), self.call_compact)

    def guarded(
        self, call: ManagerCall, run: Callable[[ManagerCall], ManagerResult | Awaitable[ManagerResult]]
    ) -> MethodStep | Awaitable[MethodStep]:
        """Runs the user's code, and turns what it returns or raises into the answer for focus."""

        def answer(result: ManagerResult) -> MethodStep:
            self.unshared.check(call.function, "Keep the data of a rollout in c.state")
            result.update(call.writes.result())
            if call.again:
                result["again"] = True
            return {"result": result, "line": call.line() if "messages" in result else ""}

        async def later(result: Awaitable[ManagerResult]) -> MethodStep:
            _SCORER.set(call.score)
            try:
                return answer(await result)
            except Exception as error:  # noqa: BLE001 (most are raised again)
                return answer(as_result(call, error))

        self.announce_check(call)
        try:
            result = run(call)
        except Exception as error:  # noqa: BLE001 (most are raised again)
            result = as_result(call, error)
        return answer(result) if isinstance(result, dict) else later(result)

    def announce_check(self, call: ManagerCall) -> None:
        """Tells a user who debugs the manager when the made-up turns of the check at the start begin and end."""
        is_check = bool(call.given["rehearsal"])
        if is_check and not self.has_announced_check and debugger.may_stop_in(code_object(call.function)):
            self.has_announced_check = True
            print("focus: the next calls of the manager are a check with made-up turns", file=sys.stderr)
        elif not is_check and self.has_announced_check:
            self.has_announced_check = False
            print("focus: the check is over, and the manager now gets real turns", file=sys.stderr)

    def call_compact(self, call: ManagerCall) -> ManagerResult | Awaitable[ManagerResult]:
        c, given = call.c, call.given
        if given["own_trigger"]:
            if given["first"]:
                self.trigger.check(c.state)
            if not self.hooks.decide(call, self.trigger if self.has_trigger else None) and not given["due"]:
                return {"idle": True, **call.state()}

        def finish(messages: object) -> ManagerResult:
            if isinstance(messages, CompactionResult):
                if not all(isinstance(turn, Reply) for turn in messages.turns):
                    raise BadValue("`turns` of a CompactionResult can have only replies of c.ask", call.line())
                c.state = messages.state
                messages = messages.messages
            if messages is None:
                return call.state() if call.edited_messages() is None else {"unreturned": True, **call.state()}
            described = call.describe(messages, "the result of compact", call.line)
            if given["own_trigger"]:
                c.state = relieved(self.trigger, c.state)
            return {"messages": described, **call.state()}

        return call.dialogue.then(self.compact(c), finish)


def call_tool(call: ManagerCall, tool: TypedTool | Operation) -> ManagerResult | Awaitable[ManagerResult]:
    if isinstance(tool, Operation):
        return tool.run(call)

    def finish(returned: object) -> ManagerResult:
        if isinstance(returned, CompactionResult) or is_chat(returned):
            raise BadValue(
                "a tool returns the text that the model reads. To change the conversation, set c.messages", call.line()
            )
        result: ManagerResult = {"text": tool_text(tool.method, returned), **call.state()}
        if (messages := call.edited_messages()) is not None:
            result["messages"] = call.describe(messages, "c.messages", call.line)
        return result

    return call.dialogue.then(use_tool(tool, call.given["tool"]["arguments"], call.c), finish)


def as_result(call: ManagerCall, error: Exception) -> ManagerResult:
    """Returns an exception as a result if the model or a rehearsal's made-up input can be its cause.

    Any other is raised.
    """
    in_tool = "tool" in call.given
    if in_tool and is_mistake(error):
        return {"text": error_text(error), "refused": True}
    if isinstance(error, UnusableNotes):
        return {"text": error_text(error), "refused": True, "built_in_failed": True}
    if not in_tool and isinstance(error, IncompleteCompactionError):
        return {"text": error_text(error), "refused": True, "truncated": isinstance(error, NoRoom)}
    # A rehearsal makes up the messages. `json.loads(result)` fails on such a text and perhaps never on a real one, so an
    # error refuses the job only if the made-up input cannot be its cause.
    is_sure = (
        isinstance(error, (BadValue, NoAttribute, ImportError, JobError))
        or type(error) is NameError
        or not call.has_read
    )
    if call.given["rehearsal"] and not is_sure:
        return {"doubt": "{line}: {type}: {message}".format(**describe(error))}
    raise error
