"""Runs the tools and the environment of a script for one rollout, by the rules of TRL's tool loop."""

from __future__ import annotations

import copy
import inspect
import json
from collections.abc import Callable
from typing import Any, ClassVar

from ..._guest._shared_loop import outside_of_loop
from .generation import Generation
from .internals import CASTS_ARGUMENTS, Internals

# A response template of transformers that parses one tool call from JSON.
_ONE_CALL = {"start_anchor": "\n", "fields": {"tool_calls": {"content": "json"}}}


class Episode:
    """The job's environment. It relays calls, as python/wire.md describes, so `call` must stay its only tool."""

    tools = ("call",)
    _focus_relays: ClassVar[list[dict[str, Any]]]
    # The Python worker must be able to reach the tools from this class. Otherwise it takes a tool that was defined in a
    # notebook for code that the model has written.
    _tools: ClassVar[tuple[Any, ...]]
    _current: ClassVar[Callable[[], Generation]]
    branching: ClassVar[str]

    def __init__(self) -> None:
        self.environment: Any = None
        self.results: list[list[dict[str, Any]]] = []  # the tool messages after each reply whose calls have run
        self.failures = 0
        self.done = False
        self._borrowed = False

    def reset(self, place: int) -> Any:
        self._generation = type(self)._current()
        self._source = self._generation.source(place)
        self.prompt = self._generation.prompt(place)
        if not self._generation.trainer.environment_factories:
            return None
        row = self._generation.rows[place]
        columns = {name: value for name, value in row.items() if self._source is None or name != "environment"}
        try:
            self.environment = self._generation.take_environment(self._source)
            self._borrowed = True
            # The columns are copied, or the rollouts of a group would share a mutable value such as a game's board.
            observation = self.environment.reset(**copy.deepcopy(columns))
            self.prompt = _with_observation(self.prompt, observation)
        except Exception as error:
            self._generation.errors.append(error)
            raise
        return observation

    async def call(self, name: str, arguments: Any, first: bool) -> Any:
        if first:
            self.results.append([])
        if len(self.results) > self._generation.trainer.max_tool_calling_iterations:
            self.done = True
            return "not run: max_tool_calling_iterations is reached"
        arguments = self._typed(name, arguments)
        try:
            tool = self._tool(name)
            with outside_of_loop():
                result = tool(**arguments)
            if inspect.iscoroutinefunction(tool):
                result = await result
        except Exception as error:
            self.failures += 1
            self._note(name, {"error": str(error)})
            raise  # The job decides whether the model reads the error, or whether it is an outage.
        self._note(name, result)
        # A dict stays a dict, because the job can read from it that the model has made a mistake.
        return result if isinstance(result, dict) or _is_blocks(result) else str(result)

    def _note(self, name: str, result: object) -> None:
        self.results[-1].append(
            {"role": "tool", "name": name, "content": result if isinstance(result, list) else str(result)}
        )

    def _typed(self, name: str, arguments: object) -> Any:
        """Lets the parser of transformers cast the arguments, as it does in TRL: "2" becomes 2 for an integer."""
        tokenizer = Internals(self._generation.trainer).tokenizer
        if not CASTS_ARGUMENTS or getattr(tokenizer, "response_template", None) is None:
            return arguments
        text = json.dumps({"function": {"name": name, "arguments": arguments}})
        tools = [{"type": "function", "function": schema} for schema in self._focus_relays]
        return tokenizer.parse_response(text, _ONE_CALL, prefix="\n", tools=tools)["tool_calls"]["function"][
            "arguments"
        ]

    def _tool(self, name: str) -> Any:
        standalone = Internals(self._generation.trainer).standalone_tools
        methods = self._tools[len(standalone) :]
        if any(method.__name__ == name for method in methods):
            return getattr(self.environment, name)
        functions = {function.__name__: function for function in standalone}
        if name not in functions:
            raise ValueError(f"Tool {name} not found.")
        return functions[name]

    def __deepcopy__(self, memo: dict[int, object]) -> Episode:
        other = copy.copy(self)
        other.environment = copy.deepcopy(self.environment, memo)
        other.results = list(self.results)
        other._borrowed = False
        return other

    def __exit__(self, *_: object) -> None:
        if self._borrowed:
            self._generation.idle[self._source].append(self.environment)


def _is_blocks(result: object) -> bool:
    """Says whether a tool's result is a list of text and image blocks, and not a list of data such as the rows of a
    query.
    """
    if not isinstance(result, list) or not result:
        return False
    return all(
        isinstance(part, dict) and part.get("type") in ("text", "image") and part["type"] in part for part in result
    )


def _with_observation(prompt: Any, observation: Any) -> Any:
    if observation is None:
        return prompt
    *before, last = prompt
    both = [last["content"], observation]
    if any(isinstance(part, list) for part in both):
        both = [[{"type": "text", "text": part}] if isinstance(part, str) else part for part in both]
    return [*before, last | {"content": both[0] + both[1]}]
