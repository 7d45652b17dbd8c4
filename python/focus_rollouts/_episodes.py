"""Makes an `Episode` of the outline that internal/turn/outline writes, and knows the functions that ask for one."""

from __future__ import annotations

import binascii
import collections.abc
import json
import struct
import types
import typing
from collections.abc import Callable, Mapping
from typing import Any, Literal

from ._hints import UNIONS, UNREAD, hints_of, signature_of
from .scoring import Episode, Rollout, Segment, TreeNode, Turn, _object_in, _text_of, _turn_of

Json = dict[str, Any]
# Returns the number of tokens, the logprobs and the node of a segment of an outline.
Sampled = Callable[[Json], tuple[int, list[float], TreeNode]]
_GROUPS = (list, tuple, collections.abc.Sequence, collections.abc.Collection, collections.abc.Iterable)


def from_outline[Built: Episode](
    kind: type[Built],
    outline: Mapping[str, Any],
    messages: list[Json],
    sampled: Sampled,
    prompt_tokens: Callable[[Json], int] = lambda segment: segment.get("prompt_tokens", 0),
    **fields: Any,
) -> Built:
    """Builds the episodes of rewards, estimators, batches and runs. `messages_in` returns the messages.

    prompt_tokens: returns the length of a segment's prompt.
    """
    chat = [as_chat(message) for message in messages]
    episode = kind(
        prompt=chat[: outline.get("prompt", 0)],
        turns=[_turn(one, chat, sampled, prompt_tokens) for one in outline.get("turns", ())],
        notes=list(outline.get("notes", ())),
        folds=outline.get("folds", 0),
        question_tokens=[list(tokens) for tokens in outline.get("question_tokens", ())],
        **fields,
    )
    # The constructor would derive from these what is rightly empty.
    episode.messages = chat[: len(chat) - outline.get("aside", 0)]
    episode.tokens = outline.get("tokens", 0)
    episode.answer = _text_of(chat[outline["answer"]]) if outline["answer"] >= 0 else ""
    return episode


def messages_in(outline: Mapping[str, Any], messages_of: Callable[[int], list[Json]]) -> list[Json]:
    """Returns the messages that the pieces of an outline stand for. messages_of returns the messages of one row."""
    messages = []
    for piece in outline["messages"]:
        if "message" in piece:
            messages.append(piece["message"])
        else:
            messages += messages_of(piece.get("row", 0))[piece.get("start", 0) : piece["end"]]
    return messages


def from_sample(sample: Json, env: object) -> Episode:
    """Returns what a reward gets for a sample of the wire."""
    sent = sample["episode"]
    root = TreeNode(0, None, None)
    return from_outline(
        Episode,
        sent["outline"],
        [piece["message"] for piece in sent["outline"]["messages"]],
        lambda segment: (segment.get("tokens", 0), floats(segment.get("logprobs", "")), root),
        row=sample["row"],
        truth=sample["truth"],
        truncated=sample.get("truncated", False),
        stop_reason=sent["stop"],
        output=sent.get("output", ""),
        env=env,
    )


def floats(*texts: str) -> list[float]:
    """Reads little-endian float32 in base64."""
    data = b"".join(map(binascii.a2b_base64, texts))
    return list(struct.unpack(f"<{len(data) // 4}f", data))


def _turn(outlined: Json, messages: list[Json], sampled: Sampled, prompt_tokens: Callable[[Json], int]) -> Turn:
    at = outlined["at"]
    turn = _turn_of(messages[at], messages[at + 1 : at + 1 + outlined.get("observations", 0)])
    turn.kind = outlined.get("kind", "task")
    turn.agent = outlined.get("agent", "")
    turn.delegated = outlined.get("delegated", False)
    turn.given = outlined.get("given", "")
    turn.reward = float(outlined.get("reward", 0))
    texts = outlined.get("text", ())
    if len(texts) == 1:
        turn.text = texts[0]
    elif texts:
        turn.text = "".join((texts[0], messages[at].get("reasoning_content", ""), texts[1], turn.text, texts[2]))
    segments = outlined.get("segments", ())
    turn.prompt_tokens = prompt_tokens(segments[0]) if segments else 0
    logprobs = []
    start = 0
    for segment in segments:
        tokens, own, turn.node = sampled(segment)
        end = start + segment.get("characters", 0) if len(segments) > 1 else len(turn.text)
        turn.segments.append(Segment(segment.get("text", turn.text[start:end]), tokens, turn.node))
        turn.tokens += tokens
        logprobs += own
        start = end
    turn.logprobs = None if any("no_logprobs" in segment for segment in segments) else logprobs
    return turn


def as_chat(message: Json) -> Json:
    """Returns a message of the wire or of any format of the files, in the form of OpenAI's chat API."""
    message = dict(message)
    if "tool_calls" in message:
        message["tool_calls"] = [_as_chat_call(call) for call in message["tool_calls"]]
    if "pictures" in message:
        message["content"] = _parts(message["content"].encode(), message.pop("pictures"))
    return message


def _as_chat_call(call: Json) -> Json:
    function = call.get("function", call)
    arguments = function.get("arguments") or {}
    # The files do not keep the blanks of the model's JSON, so a reward must not see them here either.
    parsed = _object_in(arguments)
    if parsed is not None:
        arguments = parsed
    text = arguments if isinstance(arguments, str) else json.dumps(arguments, ensure_ascii=False)
    return {"id": call.get("id", ""), "type": "function", "function": {"name": function["name"], "arguments": text}}


def _parts(content: bytes, pictures: list[Json]) -> list[Json]:
    parts: list[Json] = []
    start = 0
    for picture in pictures:
        parts.append({"type": "text", "text": content[start : picture["at"]].decode(errors="replace")})
        parts.append({"type": "image_url", "image_url": {"url": "picture:" + picture["sha256"]}})
        start = picture["at"]
    parts.append({"type": "text", "text": content[start:].decode(errors="replace")})
    return [part for part in parts if part.get("text") != ""]


def asked_by(function: Callable[..., object], *, by_name: bool = True) -> Literal["one", "group", ""]:
    """Says whether the first parameter of a function asks for an episode, or for the episodes of a group.

    Its type says so. A lambda has no types, so by_name lets an only parameter `episode` or `episodes` say it.
    """
    try:
        first, *others = signature_of(function).parameters.values()
    except (TypeError, ValueError):
        return ""
    if first.annotation is first.empty:
        if not by_name or others or first.name not in ("episode", "episodes"):
            return ""
        return "one" if first.name == "episode" else "group"
    scoring = types.SimpleNamespace(Episode=Episode, Rollout=Rollout)
    known = {"Episode": Episode, "scoring": scoring}
    hint = hints_of(function, {**known, "focus_rollouts": types.SimpleNamespace(**known)}).get(first.name)
    forms = set(_forms_of(hint))
    # Beside a name that only a type checker knows, `Episode` may well be the class of another trainer.
    if forms <= {"other"} or "unread" in forms:
        return ""
    if forms not in ({"one"}, {"group"}):
        raise TypeError(f"a reward cannot take {first.annotation}: write `Episode`, or `list[Episode]` for the group")
    return "one" if forms == {"one"} else "group"


def _forms_of(hint: object) -> list[str]:
    """Returns "one", "group", "unfit", "unread" or "other" for each type of a union. An unfit one has episodes in another way."""
    if hint is Episode or hint is Rollout:
        return ["one"]
    if hint is UNREAD:
        return ["unread"]
    origin, items = typing.get_origin(hint), typing.get_args(hint)
    if origin is None or origin is Literal:
        return ["unfit" if Episode in getattr(hint, "__mro__", ()) else "other"]
    forms = [form for item in items if item not in (type(None), ...) for form in _forms_of(item)]
    if origin in UNIONS or "unread" in forms:
        return forms
    if set(forms) <= {"other"}:
        return ["other"]
    return ["group" if origin in _GROUPS and set(forms) == {"one"} else "unfit"]
