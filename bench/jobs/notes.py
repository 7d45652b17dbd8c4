"""A context manager that looks at the conversation before each turn, and replaces a long one by notes."""

from __future__ import annotations

from focus_rollouts.context import Compaction, Message


async def compact(c: Compaction, characters: int = 12_000) -> list[Message] | None:
    if sum(len(message["content"]) for message in c.messages) < characters:
        return None
    notes = await c.ask([*c.messages, {"role": "user", "content": "Write down what you have found."}], max_tokens=400)
    return [*c.seed, {"role": "user", "content": f"Your notes:\n{notes}"}]
