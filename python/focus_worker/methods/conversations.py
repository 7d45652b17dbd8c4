"""Keeps the conversation of a branch between two calls of a context manager, and finds out what the manager has changed."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from ..boundary.forms import listed_text, shown
from ..boundary.messages import field_of
from ..boundary.values import native, plain
from .forms import listed_messages

if TYPE_CHECKING:
    from focus_rollouts.context import Message

    from .messages import ChatMessage, ConversationUpdate, MessageItem, NewCall, NewMessage, NewPart

ROLES = ("system", "user", "assistant", "tool")
TEXT_KEYS = ("reasoning_content", "tool_call_id", "name")


class BadMessage(Exception):
    """A message cannot be used. The error's text, such as "has no role", is meant to follow "message 3"."""


def copy_of(value: object) -> Any:
    """Returns a deep copy of nested dicts and lists. It is several times as fast as copy.deepcopy."""
    if isinstance(value, dict):
        return {key: copy_of(inner) for key, inner in value.items()}
    if isinstance(value, list):
        return [copy_of(inner) for inner in value]
    return value


class Conversation:
    """The worker's cache of the messages of one branch. The user's code gets only copies of them."""

    def __init__(self, row: Mapping[str, object], seed: list[ChatMessage]) -> None:
        self.row = row
        self.seed = seed  # the task's first messages
        self.digest = ""
        self.messages: list[ChatMessage] = []
        self.replies: list[int] = []  # the positions of the model's own messages
        self.prompt: list[int] = []
        self.copies: list[Message] = []

    def update(self, news: ConversationUpdate) -> None:
        if not news["from"]:
            self.messages, self.replies, self.copies = [], [], []
        self.messages += news["messages"]
        self.replies += news.get("replies", ())
        self.prompt[news["prompt_from"] :] = news.get("prompt", ())
        self.digest = news["digest"]

    def fresh_copies(self) -> list[Message]:
        """Returns a copy of each message. The last call's copies are reused if unchanged, which is far cheaper."""
        self.copies += copy_of(self.messages[len(self.copies) :])
        if self.copies != self.messages:
            self.copies = copy_of(self.messages)
        return list(self.copies)

    def describe(self, messages: object, seed: list[Message]) -> list[MessageItem]:
        """Converts the user's messages for the wire: an unchanged message as its position, and any other one in full.

        `seed` has the copies of the task's first messages that the user's code has got as c.seed.
        """
        listed = listed_messages(messages)
        if not listed:
            raise BadMessage(f"{messages!r:.80} is no list of messages")
        origins = {id(copy): at for at, copy in enumerate(self.copies)}
        messages = without_second_seed(
            listed, seed, lambda m: origins.get(id(m), len(seed)) < len(seed) and m in self.seed
        )
        described: list[MessageItem] = []
        expected = 0
        for i, message in enumerate(messages):
            at = self.position_of(message, origins.get(id(message), expected))
            if at is not None:
                described.append({"at": at} if origins.get(id(message)) == at else {"at": at, "equal": True})
                expected = at + 1
            elif message in self.seed:
                described.append({"seed": self.seed.index(message)})
            else:
                try:
                    new = checked(message)
                except BadMessage as error:
                    raise BadMessage(f"message {i} {error}") from None
                in_its_place = len(messages) == len(self.messages) and message.get("role") == self.messages[i]["role"]
                described.append({**new, "edits": origins.get(id(message), i if in_its_place else None)})
        return described

    def position_of(self, message: object, expected: int) -> int | None:
        """Returns the position of an equal message in the conversation, or None.

        It compares values, because users edit messages in place. Two equal replies can have different token ids, so the
        first match from the expected position on is preferred.
        """
        for start in (expected, 0):
            for at in range(start, len(self.messages)):
                if self.messages[at] == message:
                    return at
        return None


def without_second_seed(
    messages: list[object], seed: list[Message], is_live_seed: Callable[[object], bool]
) -> list[Any]:
    """Keeps `c.seed + c.messages[-4:]` from showing the task twice in a short conversation."""
    end = len(seed)
    if len(messages) > end and all(a is b for a, b in zip(messages, seed)):
        while end < len(messages) and is_live_seed(messages[end]):
            end += 1
    return messages[: len(seed)] + messages[end:]


def checked(message: object) -> MessageItem:
    """Checks a message that the user's code has written or changed, and converts it for the wire."""
    if not isinstance(message, dict):
        raise BadMessage(f"is {message!r:.80}, and must be a dict with `role` and `content`")
    if "ids" in message:
        return {"ids": checked_ids(message)}
    if unknown := message.keys() - {"role", "content", "tool_calls", *TEXT_KEYS}:
        raise BadMessage(f"has the key {unknown.pop()!r}, which the model would not see. Keep your own data in c.state")
    if message.get("role") not in ROLES:
        raise BadMessage(f"has the role {message.get('role')!r}, and needs one of {', '.join(ROLES)}")
    if message["role"] != "assistant" and (message.get("tool_calls") or message.get("reasoning_content")):
        raise BadMessage("has tool calls or reasoning, and is no message of the assistant")
    new: NewMessage = {
        "role": message["role"],
        "reasoning_content": message.get("reasoning_content") or "",
        "tool_call_id": message.get("tool_call_id") or "",
        "name": message.get("name") or "",
    }
    for key, value in new.items():
        if not isinstance(value, str):
            raise BadMessage(f"has {value!r:.80} as its `{key}`, which must be a text")
    calls = [checked_call(call) for call in message.get("tool_calls") or ()]
    content = message.get("content")
    return {"new": {**new, "tool_calls": calls, "content": checked_parts("" if content is None and calls else content)}}


def checked_ids(message: Message) -> list[Any]:
    ids = plain(message["ids"])
    if isinstance(ids, list):
        ids = list(map(native, ids))
    if message.keys() - {"role", "ids"} or message.get("role", "assistant") != "assistant":
        raise BadMessage('has `ids`, so it must be {"role": "assistant", "ids": [...]} and nothing else')
    if not isinstance(ids, (list, tuple)) or not all(
        isinstance(item, str) or type(item) is int and 0 <= item < 2**31 for item in ids
    ):
        raise BadMessage(f"has {ids!r:.80} as its `ids`, which must be a list of token ids and texts")
    return list(ids)


def checked_parts(content: Any) -> list[NewPart]:
    if isinstance(content, str):
        return [{"type": "text", "text": content}]
    try:
        parts = [
            (part["type"], part["text"] if part["type"] == "text" else part["image_url"]["url"]) for part in content
        ]
        if (parts or isinstance(content, (list, tuple))) and all(isinstance(value, str) for _, value in parts):
            return [{"text": value} if kind == "text" else {"image_url": {"url": value}} for kind, value in parts]
    except (KeyError, TypeError):
        pass
    raise BadMessage(
        f"has {content!r:.80} as its `content`, which must be a text, or a list of parts of the types text and image_url"
    )


def id_of(call: object) -> str:
    given = field_of(call, "id")
    if given and listed_text(given) is None:
        raise BadMessage(f"has a call with the id {shown(given)}, which must be a text")
    return str(given or "")


def checked_call(call: object) -> NewCall:
    try:
        function = field_of(call, "function")
        name, arguments = field_of(function, "name"), field_of(function, "arguments")
        if isinstance(arguments, Respelled):
            arguments = arguments.written
        text = arguments if isinstance(arguments, str) else json.dumps(arguments, ensure_ascii=False, allow_nan=False)
        if isinstance(name, str) and isinstance(json.loads(text), dict):
            return {"id": id_of(call), "function": {"name": name, "arguments": text}}
    except (TypeError, ValueError):
        pass
    raise BadMessage(
        f'has the call {call!r:.80}, which must be {{"id": ..., "function": {{"name": ..., "arguments": a JSON object}}}}'
    )


class Respelled(str):
    """The arguments of a tool call as an `Episode` shows them, which can differ in blanks from the model's own text.

    `written` keeps the model's text, which `score` needs to find the sampled tokens.
    """

    written: str

    @classmethod
    def of(cls, shown: str, written: str) -> str:
        if written in (shown, ""):
            return shown
        text = cls(shown)
        text.written = written
        return text
