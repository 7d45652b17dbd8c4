"""Rewards that take an `Episode`. They return a checksum of each part of it, for the oracle."""

from __future__ import annotations

import json
import zlib

from focus_rollouts import Episode

SAME = ("messages", "prompt", "answer", "notes", "truth", "output", "truncated", "stop_reason", "folds")
COUNTS = ("tokens", "question_tokens")
SAME_IN_TURNS = ("kind", "text", "given", "observation", "reward", "agent", "calls", "logprobs", "delegated")
COUNTS_IN_TURNS = ("tokens", "prompt_tokens")
WITH_PICTURES = ("image", "solved")  # a run does not store their bytes


def checksums(episode: Episode) -> dict[str, str]:
    parts = {name: getattr(episode, name) for name in SAME + COUNTS}
    for name in SAME_IN_TURNS + COUNTS_IN_TURNS:
        parts[f"{name} of turns"] = [getattr(turn, name) for turn in episode.turns]
    parts["segments"] = [[(one.text, one.tokens) for one in turn.segments] for turn in episode.turns]
    parts["row"] = {name: value for name, value in episode.row.items() if name not in WITH_PICTURES}
    texts = {name: json.dumps(part, sort_keys=True, default=vars) for name, part in parts.items()}
    return {name: hex(zlib.crc32(text.encode())) for name, text in texts.items()}


def one(episode: Episode) -> dict[str, object]:
    return {"score": 0, "typed": json.dumps(checksums(episode))}


def group(episodes: list[Episode]) -> list[dict[str, object]]:
    return [one(episode) for episode in episodes]
