"""Turns the observations of environments and the results of tools into messages, by closed lists of forms."""

from __future__ import annotations

import enum
import json
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from ..runtime.calls import Unsupported
from .forms import converted, is_data, listed_text, printed, refusal, shown
from .pictures import MEDIA_BLOCKS, PICTURE_BLOCKS, TEXT_BLOCKS, has_picture, parts_of
from .values import native

if TYPE_CHECKING:
    from typing import TypeGuard

    from ..runtime.frames import Frame

type Message = dict[str, object]  # a chat message as the user's code has it, which can hold images and any other key

ROLES = ("system", "developer", "user", "assistant", "tool")
FIELDS = ("role", "content", "reasoning_content", "tool_calls", "tool_call_id", "name")
BLOCKS = (*TEXT_BLOCKS, *PICTURE_BLOCKS, *MEDIA_BLOCKS)
OBSERVATION, CONTENT, RESULT = "its observation", "the content of a message", "its result"
OBSERVATION_ADVICE = 'Return a text, or messages such as [{"role": "user", "content": text}]'
RESULT_ADVICE = "Return a text, such as json.dumps(value) or str(value)"


def prompt_of(frame: Frame) -> list[Message]:
    """Returns the messages of the task. The content of a message with pictures is a list of parts, as in OpenAI's API."""
    messages: list[Any] = frame.get("messages") or []  # the user's code may change them
    parts = frame.get("parts") or {}
    return [{**message, "content": parts[str(i)]} if str(i) in parts else message for i, message in enumerate(messages)]


def is_blocks(content: object) -> TypeGuard[list[dict[str, Any]]]:
    """Tells content blocks from records that have a key `type`, such as the things in a room."""
    if not isinstance(content, list) or not all(isinstance(block, dict) and "type" in block for block in content):
        return False
    return not content or any(block["type"] in BLOCKS for block in content)


def blocks_text(blocks: list[dict[str, Any]]) -> str:
    """Returns the text of content blocks without pictures."""
    for block in blocks:
        if block["type"] not in TEXT_BLOCKS or "text" not in block:
            raise Unsupported(
                f"the environment answered with the block {shown(block)}, which is neither a text nor a picture. "
                "If it is data, return json.dumps of it"
            )
    return "".join(block["text"] for block in blocks)


def is_text_blocks(content: object) -> TypeGuard[list[dict[str, Any]]]:
    return is_blocks(content) and all(block["type"] in TEXT_BLOCKS and "text" in block for block in content)


def is_chat(observation: object) -> TypeGuard[list[Message]]:
    """Tells a list of chat messages that are dicts from other values."""
    if not isinstance(observation, list) or not observation:
        return False
    return all(isinstance(message, dict) and "role" in message and "content" in message for message in observation)


def role_of(role: object) -> object:
    return role.value if isinstance(role, enum.Enum) else role


def message_of(value: object) -> Message | None:
    """Reads a dict or an object with the `role` of a chat and a `content` or calls. It returns None for any other form."""
    if isinstance(value, Mapping):
        message = dict(value)
    elif not hasattr(value, "content") or not hasattr(value, "role"):
        return None
    else:
        # aviary keeps content blocks as a JSON text, which only its own dump reads.
        fields = value.model_dump() if hasattr(value, "model_dump") else {}
        message = {name: fields.get(name, getattr(value, name)) for name in FIELDS if hasattr(value, name)}
    role = role_of(message.get("role"))
    if not isinstance(role, str) or role not in ROLES or not message.keys() & {"content", "tool_calls"}:
        return None
    return {**message, "role": role}


def messages_in(value: object) -> list[Message] | None:
    """Reads one message, or a list or a tuple of messages. It returns None for any other form."""
    if is_chat(value):
        return value
    items = value if isinstance(value, (list, tuple)) else [value]
    messages = [message for item in items if (message := message_of(item)) and not has_more(item)]
    return messages if len(messages) == len(items) else None


def has_more(message: Any) -> bool:
    """Says whether a message has a field that the model would not see, as Message(role, content, board) has."""
    if hasattr(message, "model_dump"):
        message = message.model_dump()
    elif hasattr(message, "_asdict"):
        message = message._asdict()
    slots = [name for base in type(message).__mro__ for name in vars(base).get("__slots__", ()) if name[0] != "_"]
    names = message if isinstance(message, Mapping) else [*getattr(message, "__dict__", ()), *slots]
    others = [field_of(message, name) for name in names if name not in FIELDS]
    return not all(value is None or isinstance(value, (str, list, dict)) and not value for value in others)


def content_of(function: object, observation: object) -> object:
    """Returns the content of the user's message for an observation that is no message."""
    text = listed_text(observation)
    if text is not None:
        return text
    if has_picture(observation):
        return observation
    if is_text_blocks(observation):
        return blocks_text(observation)
    return printed(function, OBSERVATION, observation, OBSERVATION_ADVICE)


def add_observation(function: object, messages: list[Message], observation: object) -> list[Message]:
    """Appends the first observation to the prompt.

    Unless it is made of messages, focus joins it to the last user message.
    """
    if observation is None:
        return messages
    own = messages_in(observation)
    if own is not None:
        return [*messages, *own]
    if is_blocks(observation) and not has_picture(observation):
        observation = blocks_text(observation)
    content = content_of(function, observation)
    return [*messages, {"role": "user", "content": content, "joins": True}]


def observation_for_wire(function: object, observation: object) -> Any:
    """Returns the messages that the observation of a step stands for."""
    if type(observation) is str:  # the usual case needs no search for pictures
        return [{"role": "user", "content": observation}]
    messages = [] if observation is None else messages_in(observation)
    if messages == [] and observation is not None:  # it can mean no messages, but also an empty hand
        text = printed(function, OBSERVATION, observation, 'For no observation, return ""')
        return [{"role": "user", "content": text}]
    if messages is None:
        return for_wire(function, [{"role": "user", "content": content_of(function, observation)}])
    check_roles(function, messages)
    return for_wire(function, messages)


def check_roles(function: object, messages: list[Message]) -> None:
    """Warns if the messages of a step may be the whole conversation. A simulated user's reply has any role."""
    if len(messages) > 1 and any(role_of(message.get("role")) not in ("user", "tool") for message in messages):
        advice = "The model reads each of them as a message of the user. Return only the new messages, with that role"
        converted(function, OBSERVATION, messages, advice)


def result_content(tool: object, result: object) -> object:
    """Returns what the model reads of a tool's result: a text, or a value with pictures."""
    if type(result) is str or has_picture(result):
        return result
    if is_blocks(result):
        return blocks_text(result)
    messages = messages_in(result) or []
    # A tool that reads mail or a log can return dicts that only look like messages. TRL prints those.
    is_dict = isinstance(result[0] if messages and isinstance(result, (list, tuple)) else result, Mapping)
    if len(messages) == 1 and (messages[0]["role"] == "tool" or not is_dict):
        return messages[0].get("content") or ""
    if is_step(result):
        advice = "Only `step` returns a reward and an end flag. In a tool, set self.done, and define get_reward"
        return printed(tool, RESULT, result, advice)
    text = listed_text(result)
    if text is not None:
        return text
    if is_data(native(result)) and not any(role_of(message["role"]) in ROLES for message in messages):
        return str(result)
    return printed(tool, RESULT, result, RESULT_ADVICE)


def is_step(result: object) -> bool:
    """Says whether a result is a text, a reward and a flag, as `step` returns them."""
    if type(result) is not tuple or len(result) < 3:
        return False
    return isinstance(result[0], str) and type(result[1]) in (int, float) and isinstance(result[2], bool)


def for_wire(function: object, messages: object) -> Any:
    """Returns the messages of a function in the form that focus reads.

    Call it at once, because later code of the user can change an image in them.
    """
    read = [one if isinstance(one, dict) else message_of(one) for one in listed(messages)]
    if None in read:
        raise refusal(function, "its messages", messages, 'Return a list such as [{"role": "user", "content": text}]')
    return [message_for_wire(function, message) for message in read if message is not None]


def listed(messages: object) -> list[object]:
    if messages is None:
        return []
    return list(messages) if isinstance(messages, (list, tuple)) else [messages]


def message_for_wire(function: object, message: Message) -> Message:
    out = {key: value for key, value in message.items() if key not in ("pictures", "parts")}
    if isinstance(out.get("role"), enum.Enum):
        out["role"] = role_of(out["role"])
    if out.get("tool_calls"):
        out["tool_calls"] = [call_for_wire(function, call) for call in listed(out["tool_calls"])]
    content = message.get("content")
    if type(content) is str or content is None:
        return out
    if has_picture(content):
        return {**out, "content": "", "parts": list(parts_of(content))}
    if is_blocks(content):
        return {**out, "content": blocks_text(content)}
    advice = "Make it a text, or a list of content blocks"
    if isinstance(content, list):
        return {**out, "content": printed(function, CONTENT, content, advice)}
    text = str.__str__(content) if isinstance(content, str) else listed_text(content)  # as JSON writes an enum
    if text is None:
        raise refusal(function, CONTENT, content, advice)
    return {**out, "content": text}


def call_for_wire(function: object, call: object) -> dict[str, object]:
    """Reads a tool call in the form of OpenAI or of focus, as a dict or an object."""
    if isinstance(call, dict) and "name" in call:
        return call
    inner = field_of(call, "function") or call
    name, arguments = field_of(inner, "name"), field_of(inner, "arguments")
    if isinstance(arguments, str):
        try:
            arguments = json.loads(arguments or "{}")
        except ValueError:
            name = None
    if not isinstance(name, str) or not isinstance(arguments or {}, dict):
        raise refusal(function, "a tool call", call, "Give it a `name`, and a dict or a JSON object as `arguments`")
    return {"id": field_of(call, "id") or "", "name": name, "arguments": arguments or {}}


def field_of(value: object, name: str) -> Any:
    """Returns a key of a dict, or an attribute of an object such as OpenAI's tool call. It is None if there is none."""
    return value.get(name) if isinstance(value, Mapping) else getattr(value, name, None)
