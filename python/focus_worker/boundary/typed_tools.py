"""Calls the tools of environments, managers and sub-agents, with the types that their hints ask for."""

from __future__ import annotations

import enum
import inspect
from collections.abc import Awaitable, Callable, Collection
from typing import TYPE_CHECKING, Any

from ..runtime.calls import FRAME, Unsupported
from .descriptions import add_descriptions, fields_of
from .hints import UNREAD, options_of, signature_of, written_hints
from .pydantic_types import Adapter, BadArgument, Schema
from .records import classes_in, is_enum, is_typed_dict
from .signatures import Signature
from .tools import parameter_hints, tool_schema
from .values import native

if TYPE_CHECKING:
    from ..runtime.messages import ToolSchema


class Choice:
    """Has the schema of a parameter that is an enum of texts, and converts its values. It needs no pydantic."""

    def __init__(self, name: str, kind: type[enum.Enum]) -> None:
        self.name = name
        self.kind = kind
        self.schema: Schema = {"type": "string", "enum": [member.value for member in kind]}

    def convert(self, value: object) -> object:
        if value not in self.schema["enum"]:
            raise BadArgument(f"{self.name}: must be one of {self.schema['enum']}")
        return self.kind(value)


class TypedTool:
    """A function that the model can call, with its schema. The model does not fill the parameters that are hidden."""

    def __init__(
        self,
        name: str,
        function: Callable[..., object],
        owner: type = object,
        hidden: Collection[str] = (),
        bound: Collection[str] = (),
    ) -> None:
        """owner is the class that has the function as a method. bound names the keywords of a partial method."""
        self.method = function
        self.hidden = hidden
        self.bound = bound
        hidden = {*hidden, *bound}
        self.fields = {key: field for key, field in fields_of(function).items() if key not in hidden}
        required = {key for key, field in self.fields.items() if field.is_required()}
        optional = (Signature.of(function).optional | self.fields.keys()) - required
        described: Schema = tool_schema(name, function, hidden, optional)
        self.parameters: Schema = described["parameters"]
        self.schema: ToolSchema = {"name": name, "description": described["description"], "parameters": self.parameters}
        self.converters: dict[str, Callable[[object], object]] = {}
        hints = parameter_hints(function)
        self.typed = [parameter for parameter in hints if parameter not in hidden and classes_in(hints[parameter])]
        for parameter, hint in hints.items():
            if parameter in self.typed:
                self.add_parameter(function, owner, parameter, hint)
            elif parameter not in hidden and UNREAD in options_of(hint):
                why = f"focus cannot read {written_hints(function)[parameter]!r}"
                self.warn(parameter, f"because {why}. Import or define its names at the top level of the module")
        add_descriptions(function, self.parameters["properties"])
        # To read a signature and to bind it take longer than a quick tool, so the last results are kept.
        self.last_function: object = None
        self.signature = inspect.Signature()
        self.last_names: set[str] | None = None

    def call(self, run: Callable[..., Any], method: object, arguments: dict[str, object]) -> Any:
        """Checks and converts the model's arguments, and returns `run(method, **arguments)`, or raises BadArgument.

        run calls each piece of the user's code. If it is async, the result must be awaited.
        """
        self.check(method, arguments)
        if not self.converters and not self.fields:
            return run(method, **arguments)

        async def later(typed: Awaitable[dict[str, object]]) -> object:
            return await run(method, **await typed)

        typed = run(self.convert, arguments)
        return later(typed) if inspect.isawaitable(typed) else run(method, **typed)

    def check(self, method: object, arguments: dict[str, object]) -> None:
        """Raises BadArgument if the method cannot take these arguments.

        It reads the method itself, because an object can replace it.
        """
        function = getattr(method, "__func__", method)
        try:
            if function is not self.last_function:
                self.signature = signature_of(method)
                self.last_function, self.last_names = function, None
            if type(arguments) is not dict or arguments.keys() != self.last_names:
                self.signature.bind(**{**dict.fromkeys(self.fields), **arguments})
                if taken := sorted(arguments.keys() & self.bound):
                    raise BadArgument(f"got an unexpected keyword argument {taken[0]!r}")
                self.last_names = set(arguments)
        except TypeError as error:
            raise BadArgument(str(error)) from None

    def add_parameter(self, function: object, owner: type, name: str, hint: object) -> None:
        """Gives a typed parameter its schema, and its converter unless `typed_arguments` is False."""
        adapter = self.adapter_of(name, hint)
        declared = native(getattr(function, "typed_arguments", getattr(owner, "typed_arguments", None)))
        if declared is not None and not isinstance(declared, bool):
            raise Unsupported(f"typed_arguments of {self.schema['name']} is {declared!r}; it must be True or False")
        # A TypedDict needs no conversion from JSON. A check would refuse or change values that the tool has accepted.
        kinds = [kind.__name__ for kind in classes_in(hint) if not is_typed_dict(kind)]
        needs_type = declared is not False and bool(kinds)
        if not adapter:
            if needs_type:  # each right call would raise an error, which the model reads as its own mistake
                raise Unsupported(
                    f"a hint asks for a {kinds[0]}, but {FRAME.get()['untyped'][-1]}. "
                    "For plain JSON, give the tool or its class the attribute `typed_arguments = False`"
                )
            return
        if declared or needs_type:
            self.converters[name] = adapter.convert
        properties = self.parameters["properties"]
        about = properties[name].get("description")
        properties[name] = {**adapter.schema, "description": about} if about else adapter.schema

    def adapter_of(self, name: str, hint: object) -> Choice | Adapter | None:
        if is_enum(hint) and {type(member.value) for member in hint} == {str}:
            return Choice(name, hint)
        try:
            return Adapter(name, hint)
        except ImportError:
            self.warn(name, "and the model is not told its type. Install pydantic 2")
        except Exception as error:  # noqa: BLE001 (pydantic runs the code of the hinted classes)
            why = str(error).partition("\n")[0]
            self.warn(name, f"and the model is not told its type. Give it a hint that pydantic can read: {why}")
        return None

    def warn(self, name: str, why: str) -> None:
        text = f"the parameter {name} of the tool {self.schema['name']} gets plain JSON, {why}"
        FRAME.get().setdefault("untyped", []).append(text)

    def convert(self, arguments: dict[str, object]) -> dict[str, Any]:
        """Returns the arguments with their types, or raises BadArgument. It runs the validators of the user."""
        typed = {name: convert(arguments[name]) for name, convert in self.converters.items() if name in arguments}
        for name, field in self.fields.items():
            if name in arguments:
                continue
            if field.is_required():
                raise BadArgument(f"{name}: Field required")
            typed[name] = default_of(field, {**arguments, **typed})
        return {**arguments, **typed}


def default_of(field: Any, arguments: dict[str, object]) -> object:
    """Returns the default of a `Field`. Its factory can ask for the other arguments."""
    if getattr(field, "default_factory_takes_validated_data", False):
        return field.default_factory(arguments)
    return field.get_default(call_default_factory=True)
