"""ReSum: a summariser that is not trained condenses the conversation, and the model starts again from its summary."""

from __future__ import annotations

from focus_rollouts.context import Compaction, Message, PromptTokens

REQUEST = """Here is the record of an agent at work:

{record}

List the evidence in it that bears on the task, also that of an earlier summary. Then say what is still unknown."""
RESUME = "A summary of your work so far:\n{summary}\n\nAnswer if that is enough, or else go on."

trigger = PromptTokens(28_000)  # the trigger of a job replaces it


def retell(message: Message) -> str:
    calls = [f"{call['function']['name']} {call['function']['arguments']}" for call in message.get("tool_calls", [])]
    return "\n".join(
        filter(None, [f"[{message['role']}]", message.get("reasoning_content"), str(message["content"]), *calls])
    )


async def compact(c: Compaction, model: str | None = None, summary_tokens: int = 2048) -> list[Message] | None:
    record = "\n\n".join(retell(message) for message in c.messages if message["role"] != "system")
    request = {"role": "user", "content": REQUEST.format(record=record)}
    summary = await c.ask([request], max_tokens=summary_tokens, train=False, model=model)
    if not summary.strip():
        return None
    return [*c.seed, {"role": "user", "content": RESUME.format(summary=summary)}]
