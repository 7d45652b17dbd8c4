"""Finds the values that a reward may read by a key, and not through a parameter."""

from __future__ import annotations

import dis
import inspect
import re
from typing import TYPE_CHECKING

from ..adapters.rewards.base import Convention
from ..boundary.reward_texts import Named, as_openai
from ..runtime.reach import Reach

if TYPE_CHECKING:
    from ..runtime.messages import Sample

# Code with one of these names can read its variables without naming them.
INTROSPECTION = {"locals", "vars", "eval", "exec", "f_locals", "_getframe", "currentframe", "stack"}


class Keys:
    """The keys that a function may look up in its **kwargs, in `state` or in slime's metadata."""

    def __init__(self, convention: Convention) -> None:
        code = convention.code
        names = code.signature.names
        # The function reads its **kwargs or a state, which have all values.
        self.are_read = bool({"state", "states"} & set(names)) or (
            code.signature.keywords and not ignores_keywords(code.function)
        )
        self.in_file = {*names, *re.findall(r"'(\w+)'", code.source)}  # the parameters, and the words in quotes
        self.in_code: set[str] = set()  # the texts in all code that the function reaches, also in other modules
        self.reads_ids = convention.passes_ids or "_ids" in f"{code.signature}{code.source}"
        if self.are_read or convention.passes_metadata:
            self.in_code = Reach(code.function, None).texts()
            # If the trainer offers token ids, only code that provably ignores them saves the work of sending them.
            self.reads_ids |= convention.offers_ids or bool(self.in_code & {"prompt_ids", "completion_ids"})
        # A function with **kwargs gets a program's output only if it names it, because it may pass its keywords on.
        self.reads_output = "output" in self.in_file | self.in_code
        looks_up_agents = re.search(r"(\[|get\()'agents'", code.source) is not None
        self.reads_agents = "agents" in {*names, *self.in_code} or looks_up_agents

    def output_of(self, sample: Sample) -> Named:
        """Returns the output of a program under `output`, if there is one and the function reads it."""
        return {"output": sample["output"]} if self.reads_output and "output" in sample else {}

    def agents_of(self, sample: Sample) -> Named:
        """Returns the messages of each agent under `agents`, if the function reads them and no column has that name."""
        agents, row = sample.get("agents"), sample["row"]
        if not self.reads_agents or not isinstance(agents, dict) or isinstance(row, dict) and "agents" in row:
            return {}
        return {"agents": {name: [as_openai(message) for message in messages] for name, messages in agents.items()}}

    def of_program(self, sample: Sample) -> Named:
        """Returns the output and the agents of a program's rollout, as far as the function reads them."""
        return {**self.output_of(sample), **self.agents_of(sample)}


def ignores_keywords(function: object) -> bool:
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
