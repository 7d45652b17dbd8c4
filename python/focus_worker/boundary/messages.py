"""Turns what an environment answers into messages."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..runtime.calls import Unsupported
from .pictures import TEXT_BLOCKS, has_picture, parts_of

if TYPE_CHECKING:
    from typing import TypeGuard

    from ..runtime.frames import Frame

Message = dict[str, object]  # a chat message as the user's code has it, which can hold images and any other key


def prompt_of(frame: Frame) -> list[Message]:
    """Returns the messages of the task. The content of a message with pictures is a list of parts, as in OpenAI's API."""
    messages: list[Any] = frame.get("messages") or []  # the user's code may change them
    parts = frame.get("parts") or {}
    return [{**message, "content": parts[str(i)]} if str(i) in parts else message for i, message in enumerate(messages)]


def content_text(content: object) -> str:
    """Returns the text of a result without pictures, which may be a list of content blocks."""
    if not isinstance(content, list) or not all(isinstance(block, dict) and "type" in block for block in content):
        return str(content)
    if any(block["type"] not in TEXT_BLOCKS for block in content):
        raise Unsupported("the environment answered with a block that is neither a text nor a picture")
    return "".join(block["text"] for block in content)


def is_chat(observation: object) -> TypeGuard[list[Message]]:
    """Tells a list of chat messages from other observations."""
    if not isinstance(observation, list) or not observation:
        return False
    return all(isinstance(message, dict) and "role" in message and "content" in message for message in observation)


def add_observation(messages: list[Message], observation: object) -> list[Message]:
    """Appends the first observation to the prompt.

    Unless it is a list of messages, focus joins it to the last user message.
    """
    if observation is None:
        return messages
    if is_chat(observation):
        return [*messages, *observation]
    content = observation if has_picture(observation) else content_text(observation)
    return [*messages, {"role": "user", "content": content, "joins": True}]


def for_wire(messages: object) -> Any:
    """Returns messages in the form that focus reads.

    Call it at once, because later code of the user can change an image in them.
    """
    if not isinstance(messages, (list, tuple)):
        return messages
    return [message_for_wire(message) if isinstance(message, dict) else message for message in messages]


def observation_for_wire(observation: object) -> Any:
    """Returns the messages that the observation of a step stands for."""
    if type(observation) is str:  # the usual case needs no search for pictures
        return [{"role": "user", "content": observation}]
    if is_chat(observation):
        return for_wire(observation)
    return for_wire([{"role": "user", "content": observation if has_picture(observation) else str(observation)}])


def message_for_wire(message: Message) -> Message:
    out = {key: value for key, value in message.items() if key not in ("pictures", "parts")}
    content = message.get("content")
    if has_picture(content):
        return {**out, "content": "", "parts": list(parts_of(content))}
    if isinstance(content, list):
        return {**out, "content": content_text(content)}
    return out
