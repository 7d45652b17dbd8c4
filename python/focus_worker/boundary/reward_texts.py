"""Makes the texts and messages that reward functions get of a sample."""

from __future__ import annotations

from typing import Any

Sample = dict[str, Any]  # as wire.md describes it
Named = dict[str, object]  # values by their names, such as the keyword arguments of a call

# A reward gets its completion in one of these two forms.
TEXT, MESSAGES = "text", "messages"


def text_as(kind: str, sample: Sample) -> str:
    """Returns the text that the job has chosen, or else the "answer", the "text" or the "rendered" text."""
    if kind == "text" or "chosen" in sample:
        return str(sample["text"])
    return last_answer(sample["completion"]) if kind == "answer" else rendered(sample)[1]


def messages_of(sample: Sample, *, parsed: bool) -> list[Named]:
    """Returns the messages after the prompt. A single reply that is not parsed has all its text, also the reasoning, as in TRL."""
    messages = sample["completion"]
    # In one group, a rollout that answers at once must not have tags of its reasoning in `content` while the others do not.
    parsed = parsed or bool(sample.get("multi_turn"))
    if "chosen" in sample or len(messages) == 1 and not messages[0].get("tool_calls") and not parsed:
        return [{"role": "assistant", "content": sample["text"]}]
    return [as_openai(message) for message in messages]


def has_messages(row: Named) -> bool:
    """Says whether the prompt of a row is a list of messages."""
    return any(isinstance(v, (list, tuple)) and v and isinstance(v[0], dict) and "role" in v[0] for v in row.values())


def as_openai(message: Named) -> Named:
    """Returns the message with its tool calls in the form that chat templates and users know."""
    calls = [
        {"id": c.get("id", ""), "type": "function", "function": {"name": c["name"], "arguments": c["arguments"]}}
        for c in message.get("tool_calls") or ()
    ]
    return {**message, "tool_calls": calls} if calls else message


def last_answer(messages: list[Any]) -> str:
    """Returns the last message of the model, without its reasoning."""
    return next((m.get("content") or "" for m in reversed(messages) if m["role"] == "assistant"), "")


def prompt_text(sample: Sample) -> str:
    """Returns the text that the row asks, without the system message of the job; or all messages of the row."""
    messages = sample["prompt"] if has_messages(sample["row"]) else sample["prompt"][-1:]
    return "\n".join(m.get("content") or "" for m in messages)


def rendered(sample: Sample) -> tuple[str, str]:
    """Returns the prompt and what follows as the model has them, with the chat template and special tokens."""
    prompt, text = sample.get("rendered") or (prompt_text(sample), sample["text"])
    return prompt, sample.get("chosen", text)
