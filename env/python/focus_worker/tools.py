"""Describes methods to the model."""

import inspect
import re
import textwrap
import types
import typing

from .files import Signature
from .rules import Rules


def is_method(member: object) -> bool:
    """Says whether a member of a class can be a tool. Under functools.lru_cache, a method is no function."""
    if callable(member) and hasattr(member, "__get__") and not inspect.ismethod(member) and not Rules.before_declarations:
        return inspect.isfunction(member) or inspect.isfunction(inspect.unwrap(member))
    return inspect.isfunction(member)


def tool_schema(name, method):
    """Returns what the model is told about a method, written as transformers and TRL write it."""
    description, about = read_docstring(inspect.getdoc(method) or "")
    try:
        hints = typing.get_type_hints(method)
    except Exception:  # a hint that this version of Python cannot read
        hints = {}
    signature = Signature.of(method)
    names = [n for n in signature.names if n != "self"]
    needed = [n for n in names if n not in signature.optional]
    properties = {n: {**type_schema(hints.get(n)), **({"description": about[n]} if n in about else {})} for n in names}
    parameters = {"type": "object", "properties": properties, **({"required": needed} if needed else {})}
    return {"name": name, "description": description, "parameters": parameters}


def read_docstring(text):
    """Returns the description of a Google docstring, and what it says about each argument."""
    parts = re.split(r"^(Args|Returns|Raises):\s*$", text, flags=re.MULTILINE)
    arguments = textwrap.dedent(dict(zip(parts[1::2], parts[2::2])).get("Args", "").strip("\n"))
    entries = re.split(r"^(\w+)[^:\n]*: *", arguments, flags=re.MULTILINE)
    return parts[0].strip(), {name: " ".join(about.split()) for name, about in zip(entries[1::2], entries[2::2])}


SIMPLE_TYPES = {str: "string", int: "integer", float: "number", bool: "boolean", list: "array", tuple: "array", dict: "object"}


def type_schema(hint):
    """Returns the JSON schema of a type hint; {} if there is none for it."""
    origin, args = typing.get_origin(hint), typing.get_args(hint)
    if hint in SIMPLE_TYPES:
        return {"type": SIMPLE_TYPES[hint]}
    if origin in (list, dict) and not args:  # a bare typing.List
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
    if origin is typing.Union or origin is getattr(types, "UnionType", typing.Union):
        options = [type_schema(a) for a in args if a is not type(None)]
        schema = options[0] if len(options) == 1 else {"anyOf": options}
        if len(options) > 1 and all(list(o) == ["type"] for o in options):
            schema = {"type": sorted({o["type"] for o in options})}
        return {**schema, "nullable": True} if type(None) in args else schema
    return {}
