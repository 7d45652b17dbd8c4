"""Shows an episode in a notebook. A model or a tool has written its texts, so each of them is escaped."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from html import escape
from typing import Any

_CELL = 'style="text-align:left;vertical-align:top;white-space:pre-wrap"'


def as_html(
    facts: Iterable[tuple[str, object]],
    messages: Iterable[dict[str, Any]],
    notes: Iterable[str],
    text_of: Callable[[dict[str, Any]], str],
) -> str:
    """Returns a table with a line for each fact, each part of a message, and each text of notes."""
    lines = [_line(name, value) for name, value in facts if value != ""]
    for message in messages:
        lines += _lines_of(message, text_of)
    lines += [_line("notes", text) for text in notes]
    return f'<table class="tex2jax_ignore mathjax_ignore">{"".join(lines)}</table>'


def _lines_of(message: dict[str, Any], text_of: Callable[[dict[str, Any]], str]) -> list[str]:
    lines = []
    calls = [call["function"] for call in message.get("tool_calls") or ()]
    if reasoning := message.get("reasoning_content"):
        lines.append(_line("reasoning", reasoning))
    if message.get("content") or not calls:
        lines.append(_line(message["role"], text_of(message)))
    return lines + [_line("call", f"{call['name']} {call.get('arguments', '')}") for call in calls]


def _line(name: str, value: object) -> str:
    return f"<tr><th {_CELL}>{escape(name)}</th><td {_CELL}>{escape(str(value))}</td></tr>"
