"""The game in the rarer forms that mean the same as those of step.py and tools.py."""

from dataclasses import dataclass
from typing import Any

from step import Steps
from tools import Tools


@dataclass
class Message:
    role: str
    content: object


class BatchOfOne(Steps):
    def step(self, reply: str) -> tuple[Any, Any, Any, Any, Any]:
        observation, reward, done, truncated, info = super().step(reply)
        return [Message("user", observation)], [reward], [done], (truncated,), [info]


class Described(Tools):
    def schemas(self) -> list[dict[str, object]]:
        parameters = {"type": "object", "properties": {"value": {"type": "integer"}}, "required": ["value"]}
        return [{"type": "function", "function": {"name": "move", "description": "Moves.", "parameters": parameters}}]

    def operation(self, name: str, arguments: dict[str, int]) -> dict[str, object]:
        result = self.move(**arguments)
        return result | {"result": Message("tool", result["result"])}
