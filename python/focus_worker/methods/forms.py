"""Reads the flags, messages and tool results of a method, each by a closed list of forms.

boundary/forms.py has the rule for any other form.
"""

from __future__ import annotations

from collections.abc import Mapping

from ..boundary.forms import is_data, listed_flag, printed, shown, warn
from ..boundary.messages import (
    RESULT,
    RESULT_ADVICE,
    is_blocks,
    is_text_blocks,
    message_of,
    result_content,
)
from ..boundary.pictures import has_picture
from .dialogue import line_of, user_frame

# OpenAI's client has these keys in each reply. They are empty unless the reply has such a part.
UNUSED_KEYS = ("refusal", "annotations", "audio", "function_call")


def warn_of_argument(call: str, name: str, value: object, advice: str) -> None:
    """Warns that the user's running line has passed a form outside of its list. call is, for example, "c.ask"."""
    place = f"{line_of(user_frame())}: {call}: {name}"
    warn(f"{place} is {shown(value)}. {advice}", topic=place)


def flag_argument(call: str, name: str, value: object) -> bool:
    """Returns an argument that is a flag, such as `train`."""
    if type(value) is bool:
        return value
    flag = listed_flag(value)
    if flag is not None:
        return flag
    warn_of_argument(call, name, value, f"focus takes it for {bool(value)}, as Python does. Pass True or False")
    return bool(value)


def listed_messages(messages: object) -> list[object] | None:
    """Reads one message, or a list or a tuple. Each message in it becomes a dict. It returns None for any other form."""
    if isinstance(messages, (list, tuple)):
        return [as_dict(message) for message in messages]
    single = as_dict(messages)
    return [single] if isinstance(single, dict) and single.keys() & {"role", "ids"} else None


def as_dict(message: object) -> object:
    """Returns a message object, or the dump of OpenAI's, as the dict that c.messages would have. Any other value stays."""
    # A plain dict stays the same object, by which focus finds the message that it is a copy of.
    if isinstance(message, dict) and message.keys().isdisjoint(UNUSED_KEYS):
        return message
    fields = dict(message) if isinstance(message, Mapping) else message_of(message)
    if fields is None:
        return message
    # Without its empty fields, an unchanged reply equals its original again, and keeps its sampled tokens.
    kept = {key: value for key, value in fields.items() if value is not None and (key not in UNUSED_KEYS or value)}
    return {"content": "", **kept} if kept.get("tool_calls") else kept


def tool_text(tool: object, result: object) -> str:
    """Returns what the model reads of the result of a manager's or a sub-agent's tool."""
    if result is None:
        return "Done."
    if type(result) is str:
        return result
    if has_picture(result):
        return printed(tool, RESULT, result, "Only the tools of an environment can return images")
    # An empty list and records with a key `type` are data here, and no content blocks.
    if is_blocks(result) and not (result and is_text_blocks(result)):
        return str(result) if is_data(result) else printed(tool, RESULT, result, RESULT_ADVICE)
    content = result_content(tool, result)
    # The content of a message can have any form again.
    return content if isinstance(content, str) else tool_text(tool, content)
