"""Makes the JSON schema of a tool from its signature, its type hints and its docstring."""

import inspect
import re
import textwrap
import typing
from collections.abc import Container

from .hints import UNIONS, hints_of, signature_of, union_of
from .signatures import Signature


def is_method(member: object) -> bool:
    """Says whether a member of a class can be a tool. Under functools.lru_cache, a method is no function."""
    if callable(member) and hasattr(member, "__get__") and not inspect.ismethod(member):
        return inspect.isfunction(member) or inspect.isfunction(inspect.unwrap(member))
    return inspect.isfunction(member)


def self_names(kind: type, name: str) -> set[str]:
    """Returns the names that stand for the object in a method. Python fills the first parameter, whatever its name."""
    method = getattr(kind, name)
    is_static = isinstance(inspect.getattr_static(kind, name, None), staticmethod)
    if is_static or not is_method(method):
        return {"self"}
    first = list(signature_of(method).parameters.values())[:1]
    return {"self", *(one.name for one in first if one.kind in (one.POSITIONAL_ONLY, one.POSITIONAL_OR_KEYWORD))}


def parameter_hints(method: object) -> dict[str, object]:
    """Returns the types that the arguments of a tool can have. A default of None allows None."""
    hints = hints_of(method)
    parameters = signature_of(method).parameters if hints else {}
    return {
        name: union_of(hints[name], None) if one.default is None and is_type(hints[name]) else hints[name]
        for name, one in parameters.items()
        if name in hints and name != "self"
    }


def is_type(hint: object) -> bool:
    """Says whether a hint can be part of a union. One such as `[str]` cannot."""
    return callable(hint) or typing.get_origin(hint) is not None


def tool_schema(name: str, method: object, hidden: Container[str], optional: Container[str]) -> dict[str, object]:
    """Returns what the model is told about a method, written as transformers and TRL write it.

    optional names the parameters that the model may leave out.
    """
    description, about = read_docstring(inspect.getdoc(method) or "")
    hints = hints_of(method)
    signature = Signature.of(method)
    names = [n for n in signature.names if n != "self" and n not in hidden]
    needed = [n for n in names if n not in optional]
    properties = {n: {**type_schema(hints.get(n)), **({"description": about[n]} if n in about else {})} for n in names}
    parameters = {"type": "object", "properties": properties, **({"required": needed} if needed else {})}
    return {"name": name, "description": description, "parameters": parameters}


def read_docstring(text: str) -> tuple[str, dict[str, str]]:
    """Returns the description of a Google docstring, and what it says about each argument."""
    parts = re.split(r"^(Args|Returns|Raises):\s*$", text, flags=re.MULTILINE)
    arguments = textwrap.dedent(dict(zip(parts[1::2], parts[2::2])).get("Args", "").strip("\n"))
    entries = re.split(r"^(\w+)[^:\n]*: *", arguments, flags=re.MULTILINE)
    return parts[0].strip(), {name: " ".join(about.split()) for name, about in zip(entries[1::2], entries[2::2])}


SIMPLE_TYPES = {
    str: "string",
    int: "integer",
    float: "number",
    bool: "boolean",
    list: "array",
    tuple: "array",
    dict: "object",
}


def type_schema(hint: object) -> dict[str, object]:
    """Returns the JSON schema of a type hint; {} if there is none for it."""
    origin, args = typing.get_origin(hint), typing.get_args(hint)
    if isinstance(hint, type) and hint in SIMPLE_TYPES:
        return {"type": SIMPLE_TYPES[hint]}
    if origin is list and not args or origin is dict and len(args) < 2:  # a bare typing.List, or dict[str]
        return {"type": SIMPLE_TYPES[origin]}
    if origin is typing.Literal:
        kinds = list(dict.fromkeys(SIMPLE_TYPES.get(type(value), "null") for value in args))
        return {"type": kinds[0] if len(kinds) == 1 else kinds, "enum": list(args)}
    if origin is list:
        return {"type": "array", "items": type_schema(args[0])}
    if origin is tuple:
        return {"type": "array", "prefixItems": [type_schema(a) for a in args if a is not ...]}
    if origin is dict:
        return {"type": "object", "additionalProperties": type_schema(args[1])}
    if origin in UNIONS:
        options: list[dict[str, typing.Any]] = [type_schema(a) for a in args if a is not type(None)]
        schema: dict[str, object] = options[0] if len(options) == 1 else {"anyOf": options}
        if len(options) > 1 and all(list(o) == ["type"] for o in options):
            schema = {"type": sorted({o["type"] for o in options})}
        return {**schema, "nullable": True} if type(None) in args else schema
    return {}
