"""Calls the tools that describe and run themselves, and reads a ToolResult. Both have the forms of tinker-cookbook."""

from __future__ import annotations

import sys
from collections.abc import Callable
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

from .messages import field_of
from .metrics import metrics_of
from .schemas import checked_schema

if TYPE_CHECKING:
    from ..runtime.messages import StepAnswer, ToolSchema


def is_tool_object(value: object) -> bool:
    return all(callable(getattr(type(value), name, None)) for name in ("to_spec", "run"))


def schema_of(tool: Any) -> ToolSchema:
    spec = tool.to_spec()
    if isinstance(spec, dict):  # the cookbook's tools for tau2-bench have another name for the key
        spec = {"parameters" if key == "parameters_schema" else key: value for key, value in spec.items()}
    return checked_schema(spec, f"{type(tool).__name__}.to_spec")


class ToolObject:
    """Stands in for a TypedTool. The object has its own schema, and checks its arguments itself."""

    def __init__(self, name: str, tool: object) -> None:
        self.schema: ToolSchema = {**schema_of(tool), "name": name}

    def call(self, run: Callable[..., Any], method: Any, arguments: dict[str, object]) -> Any:
        tool_input = cookbook_class("tool_use.types", "ToolInput")
        return run(method.run, tool_input(arguments=arguments, call_id=None))


def cookbook_class(module: str, name: str) -> Any:
    """Returns a class of tinker-cookbook. Code that has only its forms gets plain attributes, and saves the import."""
    return getattr(sys.modules.get(f"tinker_cookbook.{module}"), name, SimpleNamespace)


def is_tool_result(result: object) -> bool:
    return type(result) is not str and hasattr(result, "should_stop") and hasattr(result, "messages")


def content_of_result(result: Any) -> object:
    """Returns the contents of the messages of a ToolResult as one text, or as one list of content blocks."""
    contents = [field_of(message, "content") or "" for message in result.messages]
    if len(contents) == 1:
        return contents[0]
    if all(isinstance(content, str) for content in contents):
        return "\n\n".join(contents)
    blocks: list[object] = []
    for content in contents:
        blocks += [{"type": "text", "text": "\n\n"}] if blocks else []
        blocks += [{"type": "text", "text": content}] if isinstance(content, str) else content
    return blocks


def marks_of_result(result: Any) -> StepAnswer:
    """Returns what a ToolResult says beside its messages: the end of the episode, its metrics, and bad arguments."""
    marks: StepAnswer = {"done": bool(result.should_stop), **metrics_of(getattr(result, "metrics", None))}
    if field_of(getattr(result, "metadata", None), "error") == "validation_failed":
        marks["refused"] = True
    return marks
