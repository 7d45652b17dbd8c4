"""Finds the parts of an episode that a reward can read, so that focus builds and sends no others."""

from __future__ import annotations

import dis
import inspect
from typing import Any

ASKED = ("notes", "turn_agents")  # a function gets these only by a parameter
# Conventions in which each part has parameters of its own.
BY_NAME = ("plain", "trl", "verl", "verl-batch", "verifiers")
PARAMETERS = {
    "prompt": {"prompt", "prompts"},
    "messages": {"completion", "completions"},
    "single_text": {"completion", "completions"},
    "text": {"solution_str", "solution_strs", "predicts"},
}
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
INTROSPECTION = {"locals", "vars", "eval", "exec", "f_locals", "_getframe", "currentframe", "stack"}


def ignores_keywords(function: Any) -> bool:
    """Says whether the code of a function proves that it never reads its **kwargs."""
    if not inspect.isfunction(function) or hasattr(function, "__wrapped__"):
        return False
    code = function.__code__
    name = inspect.getargs(code).varkw
    if name in code.co_cellvars or INTROSPECTION.intersection(code.co_names):
        return False
    # Since Python 3.13, one instruction can load two variables.
    return not any(
        name in (one.argval if isinstance(one.argval, tuple) else [one.argval]) for one in dis.get_instructions(code)
    )


def parts_of(reward: Any) -> list[str]:
    """Returns the parts that can reach the code of a reward. In doubt, a part is among them."""
    names = set(reward.signature.names) - {reward.reply}
    parts = {name for name in ASKED if name in names and name not in (*reward.truths, *reward.options)}
    keywords = reward.signature.keywords and not ignores_keywords(reward.function)
    if reward.convention in ("easyr1", "rllm", "nemo-rl"):
        parts.add("text")
    elif reward.convention == "slime":
        parts.update(("prompt", "text"))
    elif reward.convention not in BY_NAME or keywords or names & {"state", "states"}:  # a state has all other values
        parts.update(PARAMETERS)
    else:
        parts.update(part for part, parameters in PARAMETERS.items() if names & parameters)
    if reward.reply:
        parts.add("answer" if reward.reply_text == "answer" else "text")
    if reward.convention == "swift" or "_focus_replies" in names:
        parts.add("replies")
    if "_focus_sample" in names:
        parts.add("episode")
    return sorted(parts)


def what_it_gets(reward: Any) -> str:
    """Says for people what a reward gets of each rollout, unless the key `text` chooses another text."""
    kind = input_of(reward)
    return "messages" if kind == "messages" and reward.form.fixed else INPUTS[kind]


def input_of(reward: Any) -> str:
    """Returns the kind of text that a reward scores, or "" if none reaches it."""
    if reward.reply:
        return str(reward.reply_text)
    if reward.convention == "slime":
        return str(reward.slime_text)
    if reward.has_forms() and reward.form.fixed == "text" and "verl" not in reward.convention:
        return "content"
    usual = "text" if "verl" in reward.convention or "messages" not in reward.parts else "messages"
    return {"areal": "rendered", "openrlhf": "query", "swift": "replies"}.get(
        reward.convention, usual if usual in reward.parts else ""
    )
