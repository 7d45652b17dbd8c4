"""Makes an outline for a rollout of a release before 0.6.0, which has stored none."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterator
from typing import NotRequired, TypedDict

import pyarrow as pa

from .._episodes import Json

type MessagesOf = Callable[[int], list[Json]]  # by the number of a row


class StoredRow(TypedDict):
    """The columns of a training sequence from which its episode is read. `info` is parsed, and `messages` is not."""

    rollout_id: str
    group_id: str
    task_id: str
    branch: list[int]
    kind: str
    reward: float | None
    stop_reason: str
    truncated: bool
    messages: str | None
    info: Json
    span_context_version: list[int]
    logprobs: pa.Array
    agent: NotRequired[str]


def outline_of(rows: list[StoredRow], messages_of: MessagesOf) -> Json:
    """The text of a turn is the content of its message, because the files have no tokenizer."""
    used = [i for i, row in enumerate(rows) if row["info"].get("invalid") not in ("superseded", "undelivered")]
    main = _main_conversation(rows, used, messages_of)
    messages = list(main)
    turns: list[Json] = []
    for i in used:
        own = messages_of(i)
        for number, (at, segments) in enumerate(_replies(rows[i], own)):
            begun = turns.pop() if turns and number == 0 and _volatile(rows[i]).get("reply_begun") else {}
            reply = [own[at], *_observations(own, at)] if at >= 0 else [{"role": "assistant", "content": ""}]
            turns.append(_turn(rows[i], i, segments, begun) | {"at": len(messages), "observations": len(reply) - 1})
            messages += reply
    replies = _positions_of_replies(main)
    prompt = replies[0] if replies else len(main)
    has_all = "episode" in _volatile(rows[-1]) or not any(any(row["span_context_version"]) for row in rows)
    if has_all and 0 < len(turns) <= len(replies) and len({rows[i].get("agent") for i in used}) == 1:
        # The conversation also has the observations with which no row ends.
        for turn, at in zip(turns, replies[-len(turns) :]):
            turn |= {"at": at, "observations": len(_observations(main, at))}
        prompt = turns[0]["at"]
    return {
        "messages": [{"message": message} for message in messages],
        "aside": len(messages) - len(main),
        "prompt": prompt,
        "answer": replies[-1] if replies else -1,
        "turns": turns,
        "tokens": sum(_tokens(rows[i]) for i in used),
        "notes": list(_notes(rows, messages_of)),
        "folds": sum(len(_volatile(row).get("rewrites", ())) for row in rows)
        or max(version for row in rows for version in row["span_context_version"]),
    }


def _tokens(row: StoredRow) -> int:
    """Counts untrained notes, but no untrained agent, as internal/turn/outline does."""
    is_trained = row["info"].get("invalid") != "untrained"
    return sum(turn["n"] for turn in row["info"]["turns"] if is_trained or "fold" in turn)


def _volatile(row: StoredRow) -> Json:
    return row["info"].get("volatile") or {}


def _main_conversation(rows: list[StoredRow], used: list[int], messages_of: MessagesOf) -> list[Json]:
    """Before 0.5.0, a rollout with folds has only its last context."""
    messages: list[Json] = []
    for piece in _volatile(rows[-1]).get("episode", ()):
        messages += piece.get("message") or messages_of(piece.get("row", 0))[piece.get("start", 0) : piece["end"]]
    of_task = [i for i in used if rows[i]["kind"] != "fold" and rows[i]["messages"]]
    of_main = [i for i in of_task if not rows[i].get("agent")] or of_task
    return messages or (messages_of(of_main[-1]) if of_main else [])


def _positions_of_replies(messages: list[Json]) -> list[int]:
    return [at for at, message in enumerate(messages) if message["role"] == "assistant"]


def _observations(messages: list[Json], at: int) -> list[Json]:
    return list(itertools.takewhile(lambda message: message["role"] != "assistant", messages[at + 1 :]))


def _replies(row: StoredRow, messages: list[Json]) -> list[tuple[int, list[int]]]:
    """Returns the position of each reply of a row or -1, with its turns. dataset/replies.go has the same rule."""
    turns = list(itertools.takewhile(lambda turn: "fold" not in turn, row["info"]["turns"]))
    if stored := _volatile(row).get("replies"):
        return [(at, list(own)) for at, own in itertools.groupby(range(len(turns)), stored.__getitem__)]
    replies: list[list[int]] = []
    for i, turn in enumerate(turns):
        if i == 0 or turn["at"] > turns[i - 1]["at"] + turns[i - 1]["n"]:
            replies.append([])
        replies[-1].append(i)
    positions = [-1] * len(replies) + _positions_of_replies(messages)
    return list(zip(positions[-len(replies) :], replies))


def _turn(row: StoredRow, number: int, segments: list[int], begun: Json) -> Json:
    """begun: the part of the reply that an earlier row has."""
    info = row["info"]
    unscored = {"no_logprobs": True} if info.get("invalid") == "no-logprobs" or not info["logprob_mode"] else {}
    return {
        "agent": info.get("agent") or row.get("agent", ""),
        "reward": begun.get("reward", 0) + sum(info["turns"][i].get("reward", 0) for i in segments),
        "segments": [*begun.get("segments", ()), *({"row": number, "turn": i, **unscored} for i in segments)],
    }


def _notes(rows: list[StoredRow], messages_of: MessagesOf) -> Iterator[str]:
    """The last turn of a fold has its notes."""
    by_version = {}
    for i, row in enumerate(rows):
        version = row["span_context_version"][-1]
        if fold := _volatile(row).get("fold"):
            quoted = messages_of(fold["row"])
            pieces = fold["contents"][-1]
            by_version[version] = "".join(
                quoted[piece["quote"]]["content"] if "quote" in piece else piece.get("text", "") for piece in pieces
            )
        elif row["kind"] == "fold" and row["messages"] and row["info"]["turns"][-1]["fold"]["accepted"]:
            by_version[version] = messages_of(i)[-1]["content"]
    yield from by_version.values()
