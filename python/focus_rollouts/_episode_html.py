"""Shows an episode in a notebook. A model or a tool has written its texts, so each of them is escaped."""

from __future__ import annotations

from html import escape
from typing import Any

from .scoring import Episode, _text_of

_CELL = 'style="text-align:left;vertical-align:top;white-space:pre-wrap"'


def as_html(episode: Episode) -> str:
    facts = [("rollout", episode.rollout_id), ("stop reason", episode.stop_reason), ("reward", episode.reward)]
    lines = [_line(name, value) for name, value in facts if value != ""]
    lines += [_line(f"reward/{name}", value) for name, value in episode.rewards.items()]
    for message in episode.messages:
        lines += _lines_of(message)
    lines += [_line("notes", notes) for notes in episode.notes]
    return f'<table class="tex2jax_ignore mathjax_ignore">{"".join(lines)}</table>'


def _lines_of(message: dict[str, Any]) -> list[str]:
    lines = []
    calls = [call["function"] for call in message.get("tool_calls") or ()]
    if reasoning := message.get("reasoning_content"):
        lines.append(_line("reasoning", reasoning))
    if message.get("content") or not calls:
        lines.append(_line(message["role"], _text_of(message)))
    return lines + [_line("call", f"{call['name']} {call.get('arguments', '')}") for call in calls]


def _line(name: str, value: object) -> str:
    return f"<tr><th {_CELL}>{escape(name)}</th><td {_CELL}>{escape(str(value))}</td></tr>"
