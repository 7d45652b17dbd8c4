"""Makes the texts and messages that reward functions get of a sample."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ..runtime.messages import Message, Sample

type Named = dict[str, object]  # values by their names, such as the keyword arguments of a call

# A reward gets its completion in one of these two forms.
TEXT, MESSAGES = "text", "messages"


def text_as(kind: str, sample: Sample) -> str:
    """Returns the text that the key reward.text has chosen. Without that key, kind decides.

    "answer" is the last reply without its reasoning, "text" is all that follows the prompt, and "rendered" has the
    special tokens too.
    """
    if kind == "text" or "chosen" in sample:
        return str(sample["text"])
    return last_answer(sample["completion"]) if kind == "answer" else rendered(sample)[1]


def messages_of(sample: Sample, *, parsed: bool) -> list[Mapping[str, object]]:
    """Returns the messages after the prompt.

    Unless parsed is set, a single reply keeps its reasoning in `content`, as in TRL.
    """
    messages = sample["completion"]
    # If a task can have several turns, a rollout with one reply must look like the longer rollouts of its group.
    parsed = parsed or bool(sample.get("multi_turn"))
    if "chosen" in sample or len(messages) == 1 and not messages[0].get("tool_calls") and not parsed:
        return [{"role": "assistant", "content": sample["text"]}]
    return [as_openai(message) for message in messages]


def has_messages(row: Named) -> bool:
    """Says whether the prompt of a row is a list of messages."""
    return any(isinstance(v, (list, tuple)) and v and isinstance(v[0], dict) and "role" in v[0] for v in row.values())


def as_openai(message: Message) -> Mapping[str, object]:
    """Returns the message with its tool calls in the form that chat templates and users know."""
    calls = [
        {"id": c.get("id", ""), "type": "function", "function": {"name": c["name"], "arguments": c["arguments"]}}
        for c in message.get("tool_calls") or ()
    ]
    return {**message, "tool_calls": calls} if calls else message


def last_answer(messages: Sequence[Mapping[str, object]]) -> str:
    """Returns the last message of the model, without its reasoning."""
    return next((str(m.get("content") or "") for m in reversed(messages) if m["role"] == "assistant"), "")


def prompt_text(sample: Sample) -> str:
    """Returns the prompt as a text: all messages if the row has messages, and otherwise only the row's question."""
    messages = sample["prompt"] if has_messages(sample["row"]) else sample["prompt"][-1:]
    return "\n".join(m.get("content") or "" for m in messages)


def rendered(sample: Sample) -> tuple[str, str]:
    """Returns the prompt and the rest of the rollout as two texts, with the chat template and the special tokens."""
    prompt, text = sample.get("rendered") or (prompt_text(sample), sample["text"])
    return prompt, sample.get("chosen", text)
