"""Turns what an environment answers into messages."""

from __future__ import annotations

from typing import Any

from ..runtime.calls import Unsupported
from .pictures import TEXT_BLOCKS, has_picture, parts_of

Message = dict[str, Any]


def prompt_of(frame: dict[str, Any]) -> list[Message]:
    """Returns the messages of the task. One with pictures has OpenAI's parts as its content."""
    messages: list[Message] = frame.get("messages") or []
    parts = frame.get("parts") or {}
    return [{**message, "content": parts[str(i)]} if str(i) in parts else message for i, message in enumerate(messages)]


def content_text(content: Any) -> str:
    """Returns the text of a result without pictures, which may be a list of content blocks."""
    if not isinstance(content, list) or not all(isinstance(block, dict) and "type" in block for block in content):
        return str(content)
    if any(block["type"] not in TEXT_BLOCKS for block in content):
        raise Unsupported("the environment answered with a block that is neither a text nor a picture")
    return "".join(block["text"] for block in content)


def is_chat(observation: object) -> bool:
    """Tells a list of chat messages from other observations."""
    if not isinstance(observation, list) or not observation:
        return False
    return all(isinstance(message, dict) and "role" in message and "content" in message for message in observation)


def add_observation(messages: list[Message], observation: Any) -> list[Message]:
    """Returns the messages and then the first observation. focus joins them, unless it is a chat."""
    if observation is None:
        return messages
    if is_chat(observation):
        return [*messages, *observation]
    content = observation if has_picture(observation) else content_text(observation)
    return [*messages, {"role": "user", "content": content, "joins": True}]


def for_wire(messages: Any) -> Any:
    """Returns messages as wire.md has them. Call it at once: later code of the user can draw on the same image."""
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
