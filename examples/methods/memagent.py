"""MemAgent: the model reads a long document in chunks, overwrites its memory after each, and answers from the memory."""

from __future__ import annotations

from focus_rollouts.context import Compaction, Message

READ = """Do not answer yet. You are reading a document in parts.

Your memory of the earlier parts:
{memory}

The next part:
{chunk}

Reply with your new memory. It replaces the old one, so it must have all that the question needs."""
ANSWER = "Your memory of the whole document:\n{memory}\n\nNow answer the question."


async def compact(
    c: Compaction, column: str = "document", chunk_chars: int = 20_000, memory_tokens: int = 1024
) -> list[Message] | None:
    if c.turn > 0:
        return None
    document, start = c.row[column], c.folds * chunk_chars  # each chunk is a fold
    request = READ.format(memory=c.state.get("memory", "(empty)"), chunk=document[start : start + chunk_chars])
    memory = await c.ask([*c.seed, {"role": "user", "content": request}], max_tokens=memory_tokens)
    c.state["memory"] = str(memory) or "(empty)"
    if start + chunk_chars < len(document):
        c.again()
    return [*c.seed, {"role": "user", "content": ANSWER.format(memory=c.state["memory"])}]
