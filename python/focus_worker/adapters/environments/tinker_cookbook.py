"""Plays a MessageEnv of tinker-cookbook, or any class with its form."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from ...boundary.cells import typed_cell
from ...boundary.columns import with_images
from ...boundary.declarations import bound_keywords
from ...boundary.defaults import lacks
from ...boundary.flags import as_flag
from ...boundary.forms import name_of, shown
from ...boundary.hints import hints_of
from ...boundary.messages import Message, check_roles, field_of, prompt_of, step_for_wire
from ...boundary.results import as_score
from ...boundary.signatures import Signature
from ...boundary.tool_objects import cookbook_class, is_tool_object, schema_of
from ...runtime.blame import JobError
from ...runtime.calls import Call, Unsupported
from .aviary import in_order_of
from .base import Environment, Options, class_made_by
from .offered import Offer
from .resets import columns_for

if TYPE_CHECKING:
    from ...runtime.frames import Frame
    from ...runtime.messages import StepAnswer, StepCall

# The attribute of a state that has its last conversation. It is kept there so that a copy has it too.
SEEN = "_focus_conversation"


class MessageEnv(Environment):
    """The constructor takes the task, and `step` answers each message of the model with the whole conversation."""

    convention = "tinker-cookbook"
    observes = waits = relays_reply = True
    branching = "replay"  # its tools and its reward are often closures, and those of a copy would change the original

    def __init__(self, make: Callable[..., Any], options: Options) -> None:
        super().__init__(make, options)
        self.tools = [{"name": "call", "description": "", "parameters": {"type": "object"}}]
        self.relays = []
        self.kind = class_made_by(make) or object
        self.tools_vary = may_name_tools(self.kind)
        self.signature = Signature.of(make)
        self.either = not self.signature.missing(options)

    def arguments_of(self, frame: Frame) -> dict[str, object]:
        """Returns env.args, and the columns of the row that the constructor takes."""
        row = frame.get("row") or {}
        fixed = {*self.options, *bound_keywords(self.make)}
        left_out = fixed | {name for name in self.signature.optional if lacks(frame, name)}
        if missing := self.signature.missing({*fixed, *row}):
            raise Unsupported(
                f"{name_of(self.make)} asks for {' and '.join(missing)}, but the row has only "
                f"{', '.join(row) or 'no columns'}. Add the column, or set the value in env.args"
            )
        names = row if self.signature.keywords else self.signature.names
        given = {name: row[name] for name in names if name in row and name not in left_out}
        if frame.get("cells"):
            hints = hints_of(self.make)
            given = {name: typed_cell(name_of(self.make), name, given[name], hints.get(name)) for name in given}
        return {name: with_images(name, given[name], texts="parts" in frame) for name in given} | {**self.options}

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        has_reset = hasattr(self.kind, "reset")
        given = dict(self.options) if has_reset else self.arguments_of(frame)
        made = await self.new(call, **given)
        # build_agent_tool_env wraps it in a class that only turns messages into tokens.
        state = call.made = getattr(made, "message_env", made)
        if not hasattr(state, "initial_observation"):
            raise Unsupported(
                f"{name_of(self.make)} takes columns, which only a function that returns a MessageEnv can. "
                "Set its arguments in env.args, or let `reset` take the columns"
            )
        if has_reset:
            given = columns_for(state, frame, frame.get("row") or {})
            await call.run(state.reset, **given)
        opening = await call.run(state.initial_observation)
        if not isinstance(opening, list):
            raise Unsupported(
                f"{type(state).__name__}.initial_observation has returned {shown(opening)}, and must return a list of "
                "messages. focus plays a MessageEnv, and no Env that works with tokens"
            )
        remember(state, opening)
        return state, with_prompt(opening, prompt_of(frame), given)

    async def offer_of(self, call: Call, state: Any, last: Offer | None) -> Offer | None:
        """Returns the attribute `tools`, unless the renderer of the cookbook has written them into the system message."""
        tools = getattr(state, "tools", None)
        schemas = (
            [schema_of(tool) for tool in tools if is_tool_object(tool)] if isinstance(tools, (list, tuple)) else []
        )
        system = "".join(str(content) for role, content in getattr(state, SEEN, ()) if role in ("system", "developer"))
        return Offer([one for one in schemas if not describes(system, one)])

    async def step(self, call: Call, state: Any, text: str, tool: StepCall | None) -> StepAnswer:
        reply: dict[str, Any] = tool["arguments"] if tool else {"content": text, "calls": []}
        ids = [f"call_{len(getattr(state, SEEN, ()))}_{i}" for i in range(len(reply["calls"]))]
        message: Message = {"role": "assistant", "content": reply["content"]}
        if ids:
            message["tool_calls"] = list(map(tool_call, ids, reply["calls"]))
        if error := reply.get("unparsed"):
            unparsed = cookbook_class("renderers.base", "UnparsedToolCall")
            message["unparsed_tool_calls"] = [unparsed(raw_text="", error=error)]
        result = await call.run(state.step, message)
        done = as_flag(state.step, "`episode_done`", result.episode_done)
        added = added_messages(state, list(result.next_messages or ()))
        if added is None and not done:
            raise JobError(
                f"next_messages of {type(state).__name__}.step must be the conversation so far, then the reply, and "
                "then the new messages. To shorten or rewrite the conversation, use the job's `context`"
            )
        messages = step_for_wire(state.step, added, done=done)
        check_roles(state.step, messages)
        for call_id, one in zip(ids, (one for one in messages if one.get("role") == "tool")):
            one["tool_call_id"] = one.get("tool_call_id") or call_id
        score = as_score(state.step, "reward", result.reward, getattr(result, "metrics", None))
        return {"messages": in_order_of(ids, messages), "done": done, **score}

    async def release(self, call: Call, state: Any) -> None:
        if callable(getattr(state, "cleanup", None)):
            call.releases = True
            await call.run(state.cleanup)
        await super().release(call, state)


def may_name_tools(kind: type) -> bool:
    """Says whether the job needs a parser for calls. Any other MessageEnv gets calls only if the model has a form for them."""
    if not hasattr(kind, "initial_observation") or kind.__name__ == "EnvFromMessageEnv":
        return True  # only its objects show what it is
    return hasattr(kind, "tools") or "tools" in Signature.of(kind).names


def tool_call(call_id: str, call: StepCall) -> object:
    kind = cookbook_class("renderers.base", "ToolCall")
    function = getattr(kind, "FunctionBody", kind)(name=call["name"], arguments=json.dumps(call["arguments"]))
    return kind(type="function", id=call_id, function=function)


def describes(system: str, schema: Any) -> bool:
    """Says whether a system message has the name, the description and the parameters of a tool."""
    texts = [
        schema["name"],
        schema["description"].strip().partition("\n")[0],
        *schema["parameters"].get("properties", ()),
    ]
    return all(text in system or json.dumps(text)[1:-1] in system for text in texts)


def with_prompt(opening: list[Any], prompt: list[Message], given: dict[str, object]) -> list[Any]:
    """Adds the messages of the task that the environment has not got. It writes the others into its own opening."""
    if not opening:
        return prompt
    if any(isinstance(value, list) and value == prompt for value in given.values()):
        return opening
    texts = [*map(str, given.values()), *(str(content) for _, content in pairs_of(opening))]
    unused = [one for one in prompt if not any(str(one.get("content")) in text for text in texts)]
    role, content = pairs_of(opening)[0]
    if role != "system" or not isinstance(content, str):
        return [*unused, *opening]
    # Many chat templates allow only one system message.
    system = "\n\n".join([*(str(one["content"]) for one in unused if one["role"] == "system"), content])
    return [{"role": "system", "content": system}, *(one for one in unused if one["role"] != "system"), *opening[1:]]


def pairs_of(messages: list[Any]) -> list[tuple[object, object]]:
    return [(field_of(message, "role"), field_of(message, "content")) for message in messages]


def remember(state: object, conversation: list[Any]) -> None:
    getattr(state, "__dict__", {})[SEEN] = pairs_of(conversation)


def added_messages(state: object, conversation: list[Any]) -> list[Any] | None:
    """Returns the messages after the model's reply, or None if the conversation does not continue the last one."""
    pairs = pairs_of(conversation)
    replies = [i for i, (role, _) in enumerate(pairs) if role == "assistant"]
    if not replies:
        return None
    seen = getattr(state, SEEN, pairs[: replies[-1]])  # an object with __slots__ cannot keep it
    if len(seen) not in replies or pairs[: len(seen)] != seen:
        return None
    remember(state, conversation)
    return conversation[len(seen) + 1 :]
