"""Delethink: when a reply has filled a chunk, the model goes on from its first tokens and its last ones.

Half a chunk stays. So the job needs `segments` of half a chunk.
"""

from __future__ import annotations

from focus_rollouts.context import Compaction, Message

reads_open_reply = True


def compact(c: Compaction, chunk: int = 8192, head: int = 100) -> list[Message] | None:
    tail = chunk // 2 - head
    if tail < 1:
        raise ValueError("args: head must be less than half of chunk")
    if len(c.open_ids) < chunk:
        return None
    return [*c.messages, {"role": "assistant", "ids": c.open_ids[:head] + c.open_ids[-tail:]}]
