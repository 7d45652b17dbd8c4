"""Finds the parts of a rollout that a reward can read, so that focus builds and sends no others."""

from __future__ import annotations

from ..adapters.rewards.base import TEXT_PARTS, Convention
from ..adapters.rewards.names import ON_REQUEST
from .keys import ignores_keywords

# Each of these parts fills the parameters beside it.
PARAMETERS = {
    "prompt": {"prompt", "prompts"},
    "messages": {"completion", "completions"},
    "single_text": {"completion", "completions"},
    "text": {"solution_str", "solution_strs", "predicts"},
}
# These words tell the user what a reward gets, for each kind of text.
INPUTS = {
    "answer": "the last reply as a text, without its reasoning",
    "text": "all that follows the prompt as a text",
    "rendered": "all that follows the prompt as a text with special tokens",
    "query": "the prompt and all that follows as a text with special tokens",
    "replies": "the last reply as a text, with its reasoning",
    "content": "the last reply as a text",
    "messages": "a text for a single reply to a text prompt, and otherwise messages",
    "": "no text of the rollout",
}


def parts_of(convention: Convention, truths: list[str]) -> list[str]:
    """Returns each part that may reach the code of a reward. truths are its parameters for the ground truth."""
    code = convention.code
    names = set(convention.names) - {convention.reply}
    parts = {name for name in ON_REQUEST if name in names and name not in (*truths, *code.options)}
    reads_keywords = code.signature.keywords and not ignores_keywords(code.function)
    if convention.parts is not None:
        parts.update(convention.parts)
    elif reads_keywords or names & {"state", "states"}:  # a state has all other values
        parts.update(TEXT_PARTS)
    else:
        parts.update(part for part, parameters in PARAMETERS.items() if names & parameters)
    if convention.reply:
        parts.add("answer" if convention.text == "answer" else "text")
    if "_focus_replies" in names:
        parts.add("replies")
    if "_focus_sample" in names:
        parts.add("episode")
    return sorted(parts)


def input_of(convention: Convention, parts: list[str]) -> str:
    """Returns the kind of text that a reward scores, or "" if no text reaches it."""
    return convention.text or convention.text_kind(parts)


def what_it_gets(convention: Convention, parts: list[str]) -> str:
    """Tells the user what a reward gets of each rollout, unless the key `text` chooses another text."""
    kind = input_of(convention, parts)
    return "messages" if kind == "messages" and convention.fixed_form else INPUTS[kind]
