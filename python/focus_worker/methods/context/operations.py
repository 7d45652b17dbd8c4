"""Calls the context tools that a manager describes in `schemas`, and runs in `operation`."""

from __future__ import annotations

from collections.abc import Awaitable, Iterator
from typing import TYPE_CHECKING

from focus_rollouts.context import ContextTools

from ...boundary.schemas import checked_schemas
from ...runtime.calls import Unsupported
from ..dialogue import BadValue
from ..loading import definition_of
from ..tools import checked_arguments
from .compaction import ManagerCall
from .hooks import hook_of

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..messages import ManagerResult, ToolSchema

JSON_TYPES = {
    type(None): {"null"},
    bool: {"boolean"},
    int: {"integer", "number"},
    float: {"number"},
    str: {"string"},
    list: {"array"},
    dict: {"object"},
}


def operations_of(owner: object) -> list[Operation]:
    describe = hook_of(owner, "schemas")
    run = hook_of(owner, "operation")
    if not describe and not run:
        return []
    line = definition_of(describe or run)
    if not describe or not run:
        raise Unsupported(f"{line}: `schemas` describes the tools that `operation` runs: define both")
    if isinstance(owner, ContextTools) and vars(owner).get("_names_built_in_tools"):
        raise Unsupported(f"{line}: this class has only its own tools. List ContextTools(operations) beside it")
    return [Operation(schema, run) for schema in checked_schemas(describe(), f"{line}: `schemas`")]


class Operation:
    def __init__(self, schema: ToolSchema, method: Callable[..., object]) -> None:
        self.schema = schema
        self.method = method

    def mistake_in(self, arguments: object) -> str:
        """Returns what is wrong with the model's arguments. An exception would cost the rollout its reward."""
        if not isinstance(arguments, dict):
            return "the arguments must be an object"
        return next(mistakes(arguments, self.schema["parameters"], ()), "")

    def run(self, call: ManagerCall) -> ManagerResult | Awaitable[ManagerResult]:
        def finish(returned: object) -> ManagerResult:
            rs, text, effect = returned if isinstance(returned, tuple) and len(returned) == 3 else (None, None, None)
            if rs is not call.c or not isinstance(text, str) or not isinstance(effect, str):
                message = '`operation` must return rs, a text and a name of the change, as in (rs, "Done.", "dropped")'
                raise BadValue(message, call.line())
            if effect == "masked":  # after such a change, a fold in place would use the old conversation
                raise BadValue("only mask_observations can name a change `masked`: choose another name", call.line())
            result: ManagerResult = {"text": text, "effect": effect, **call.state()}
            if (messages := call.edited_messages()) is not None:
                result["messages"] = call.describe(messages, "rs.messages", call.line)
            return result

        arguments = checked_arguments(call.given["tool"]["arguments"], self.mistake_in)
        return call.dialogue.then(self.method(call.c, self.schema["name"], arguments, call.c.agent), finish)


def mistakes(value: object, schema: object, path: tuple[str, ...]) -> Iterator[str]:
    """Yields how a value breaks a JSON schema. It checks only `type`, `enum`, `required` and unknown properties."""
    if schema is False:
        yield f"there is no argument {'.'.join(path)}"
    if not isinstance(schema, dict) or value is None and schema.get("nullable"):
        return
    kinds = JSON_TYPES[type(value)]
    allowed = schema.get("type", kinds)  # a name or a list of names
    if not any(kind in allowed for kind in kinds) or "enum" in schema and value not in schema["enum"]:
        yield f"the argument {'.'.join(path)} does not fit its schema"
    if isinstance(value, list) and "prefixItems" not in schema:
        for item in value:
            yield from mistakes(item, schema.get("items"), path)
    if isinstance(value, dict):
        for name in schema.get("required", ()):
            if name not in value:
                yield f"the argument {'.'.join((*path, name))} is missing"
        others = "patternProperties" in schema or schema.get("additionalProperties")
        for name, inner in value.items():
            yield from mistakes(inner, schema.get("properties", {}).get(name, others), (*path, name))
