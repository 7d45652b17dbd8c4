"""Turns the observations of environments and the results of tools into messages, by closed lists of forms."""

from __future__ import annotations

import enum
import json
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from ..runtime.calls import Unsupported
from .forms import doubt, name_of, refusal, shown
from .pictures import MEDIA_BLOCKS, PICTURE_BLOCKS, TEXT_BLOCKS, has_picture, is_record, is_text_block, parts_of
from .readable import Reader

if TYPE_CHECKING:
    from typing import TypeGuard

    from ..runtime.frames import Frame

type Message = dict[str, object]  # a chat message as the user's code has it, which can hold images and any other key

ROLES = ("system", "developer", "user", "assistant", "tool")
FIELDS = ("role", "content", "reasoning_content", "tool_calls", "tool_call_id", "name")
BLOCKS = (*TEXT_BLOCKS, *PICTURE_BLOCKS, *MEDIA_BLOCKS)
OBSERVATION, CONTENT = "its observation", "the content of a message"


def prompt_of(frame: Frame) -> list[Message]:
    """Returns the messages of the task. The content of a message with pictures is a list of parts, as in OpenAI's API."""
    messages: list[Any] = frame.get("messages") or []  # the user's code may change them
    parts = frame.get("parts") or {}
    return [{**message, "content": parts[str(i)]} if str(i) in parts else message for i, message in enumerate(messages)]


def is_blocks(content: object) -> TypeGuard[list[dict[str, Any]]]:
    """Says whether the content of a message is a list of blocks. There a block can have any further keys."""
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


def is_only_blocks(value: object) -> TypeGuard[list[dict[str, Any]]]:
    """Tells content blocks from records that have a key `type`, such as the things in a room or the mails of an inbox."""
    return is_blocks(value) and not any(map(is_record, value))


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


def content_of(observation: object, reader: Reader) -> object:
    """Returns the content of the user's message for an observation that is no message."""
    if type(observation) is str or has_picture(observation):
        return observation
    if isinstance(observation, list) and observation and all(map(is_text_block, observation)):
        return blocks_text(observation)
    return reader.text(observation)


def add_observation(function: object, messages: list[Message], observation: object) -> list[Message]:
    """Appends the first observation to the prompt.

    Unless it is made of messages, focus joins it to the last user message.
    """
    if observation is None:
        return messages
    own = messages_in(observation)
    if own is not None:
        return [*messages, *own]
    if is_only_blocks(observation) and not has_picture(observation):
        observation = blocks_text(observation)
    reader = Reader()
    content = content_of(observation, reader)
    reader.require(function, OBSERVATION)
    return [*messages, {"role": "user", "content": content, "joins": True}]


def observation_for_wire(function: object, observation: object, *, done: bool) -> Any:
    """Returns the messages that the observation of a step stands for."""
    if observation is None:
        return []
    # The usual case needs no search for pictures, and an empty list can be an empty hand.
    if type(observation) is not str and (messages := messages_in(observation)):
        check_roles(function, messages)
        return step_for_wire(function, messages, done=done)
    reader = Reader()
    message = {"role": "user", "content": content_of(observation, reader)}
    written = [message] if type(observation) is str else for_wire(function, [message], reader)
    if not done:
        reader.report(name_of(function))
    return written


def step_for_wire(function: object, messages: object, *, done: bool) -> Any:
    """Returns the messages of a step. The model never reads those of the last one, so they say nothing about the others."""
    reader = Reader()
    written = for_wire(function, messages, reader)
    if written and not done:
        reader.report(name_of(function))
    return written


def check_roles(function: object, messages: list[Message]) -> None:
    """Warns if the messages of a step may be the whole conversation. A simulated user's reply has any role."""
    if len(messages) > 1 and any(role_of(message.get("role")) not in ("user", "tool") for message in messages):
        advice = "The model reads each of them as a message of the user. Return only the new messages, with that role"
        doubt(function, OBSERVATION, messages, advice)


def result_content(result: object, reader: Reader) -> object:
    """Returns what the model reads of a tool's result: a text, a value with pictures, or the content of a message."""
    if type(result) is str or has_picture(result):
        return result
    if is_only_blocks(result):
        return blocks_text(result)
    messages = messages_in(result) or []
    # A tool that reads mail or a log can return dicts that only look like messages. TRL prints those.
    is_dict = isinstance(result[0] if messages and isinstance(result, (list, tuple)) else result, Mapping)
    if len(messages) == 1 and (messages[0]["role"] == "tool" or not is_dict) and not has_more(messages[0]):
        return messages[0].get("content") or ""
    return reader.text(result)


def for_wire(function: object, messages: object, reader: Reader | None = None) -> Any:
    """Returns the messages of a function in the form that focus reads.

    Call it at once, because later code of the user can change an image in them. Without a reader, an unreadable value
    stops the job.
    """
    read = [one if isinstance(one, dict) else message_of(one) for one in listed(messages)]
    if None in read:
        raise refusal(function, "its messages", messages, 'Return a list such as [{"role": "user", "content": text}]')
    own = reader or Reader()
    written = [message_for_wire(function, message, own) for message in read if message is not None]
    if not reader:
        own.require(function, CONTENT)
    return written


def listed(messages: object) -> list[object]:
    if messages is None:
        return []
    return list(messages) if isinstance(messages, (list, tuple)) else [messages]


def message_for_wire(function: object, message: Message, reader: Reader) -> Message:
    out = {key: value for key, value in message.items() if key not in ("pictures", "parts")}
    if isinstance(out.get("role"), enum.Enum):
        out["role"] = role_of(out["role"])
    if out.get("tool_calls"):
        out["tool_calls"] = [call_for_wire(function, call) for call in listed(out["tool_calls"])]
    content = message.get("content")
    if type(content) is str or content is None:
        return out
    if has_picture(content):
        return {**out, "content": "", "parts": list(parts_of(content, reader.text))}
    if is_blocks(content):
        return {**out, "content": blocks_text(content)}
    text = str.__str__(content) if isinstance(content, str) else reader.text(content)  # as JSON writes an enum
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
