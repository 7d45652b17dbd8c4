"""Rewards that read the whole episode, in the forms of two trainers. They return what they got, for the oracle."""

from typing import Any

import game
import parcel

Json = dict[str, Any]


def result(**got: Any) -> Json:
    replies = sum(message["role"] == "assistant" for message in got["completion"])
    return {"score": game.effort(got["text"]), "replies": replies, "episode": parcel.pack(got)}


def first_wrong(completion: list[Json]) -> int | None:
    """Counts the replies up to the first one that the game calls wrong."""
    number = -1
    for message in completion:
        if message["role"] == "assistant":
            number += 1
        elif "WRONG" in message["content"]:
            return number
    return None


def verl(
    solution_str: str,
    completion: list[Json],
    prompt_ids: list[int],
    completion_ids: list[int],
    notes: list[str],
    played_by: str,
) -> Json:
    scored = result(text=solution_str, completion=completion, prompt_ids=prompt_ids, ids=completion_ids, notes=notes)
    if played_by in ("step", "tools"):
        scored["mistake_turn"] = first_wrong(completion)
    return scored


def trl(
    completions: list[list[Json]],
    solution_strs: list[str],
    prompt_ids: list[list[int]],
    completion_ids: list[list[int]],
    notes: list[list[str]],
) -> list[Json]:
    return [
        result(
            text=solution_strs[i],
            completion=completion,
            prompt_ids=prompt_ids[i],
            ids=completion_ids[i],
            notes=notes[i],
        )
        for i, completion in enumerate(completions)
    ]
