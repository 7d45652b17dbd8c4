"""Reads the flags, messages and tool results of a method, each by a closed list of forms.

boundary/forms.py has the rule for any other form.
"""

from __future__ import annotations

from collections.abc import Mapping

from ..boundary.forms import condition, name_of, shown
from ..boundary.messages import is_blocks, message_of, result_content
from ..boundary.pictures import MAX_DEPTH, has_picture, holds_picture, is_text_block
from ..boundary.readable import Reader
from ..runtime.blame import JobError
from .dialogue import line_of, user_frame

# OpenAI's client has these keys in each reply. They are empty unless the reply has such a part.
UNUSED_KEYS = ("refusal", "annotations", "audio", "function_call")


def bad_argument(call: str, name: str, value: object, advice: str) -> JobError:
    """Returns the error for a form outside of its list that the user's running line has passed. call is like "c.ask"."""
    return JobError(f"{line_of(user_frame())}: {call}: {name} is {shown(value)}. {advice}")


def flag_argument(call: str, name: str, value: object) -> bool:
    """Returns an argument that is a flag, such as `train`."""
    flag = value if type(value) is bool else condition(value)
    if flag is None:
        raise bad_argument(call, name, value, "Pass True or False")
    return flag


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
    reader = Reader()
    if holds_picture(result, MAX_DEPTH):
        text: str = reader.named(result)
        reader.report(name_of(tool), "Only the tools of an environment can return images")
        return text
    text = "Done." if result is None else text_in(result, reader)
    reader.report(name_of(tool))
    return text


def text_in(result: object, reader: Reader) -> str:
    # An empty list and the blocks of pictures are data here.
    if has_picture(result) or is_blocks(result) and not (result and all(map(is_text_block, result))):
        return reader.text(result)
    content = result_content(result, reader)
    # The content of a message can have any form again.
    return content if isinstance(content, str) else text_in(content, reader)
