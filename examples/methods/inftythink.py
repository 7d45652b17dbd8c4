"""InftyThink: the model ends a round of thought with a summary, and the next round starts from that alone.

The job needs `segments` that stop at `end`, and a model or a system prompt that knows the tags.
"""

from __future__ import annotations

from focus_rollouts.context import Compaction, Message

reads_open_reply = True


def compact(c: Compaction, start: str = "<summary>", end: str = "</summary>") -> list[Message] | None:
    _, opened, rest = c.open_text.rpartition(start)
    summary, closed, _ = rest.partition(end)
    if not (opened and closed):
        return None
    return [*c.messages, {"role": "assistant", "ids": [f"<history>{summary.strip()}</history>"]}]
