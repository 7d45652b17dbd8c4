"""Raises the errors that real.py has recorded, without their libraries."""

import builtins
import json
import pathlib
import types

ERRORS = json.loads(pathlib.Path(__file__).with_name("errors.json").read_text())


def class_of(names, text):
    kind = Exception
    for name in reversed(names):
        module, _, last = name.rpartition(".")
        kind = (
            getattr(builtins, last)
            if module == "builtins"
            else type(last, (kind,), {"__module__": module, "__str__": lambda _: text})
        )
    return kind


def rebuilt(one):
    text = one.get("text", "")
    attributes = one.get("attributes", {})
    error = class_of(one.get("types", []), text)(text)
    if type(error).__module__ == "builtins" and "errno" in attributes:
        error.strerror = text.partition("] ")[2]
    for name, value in attributes.items():
        setattr(error, name, value)
    if "response" in one:
        error.response = types.SimpleNamespace(status_code=one["response"])
    return error


def throw(chain):
    error = rebuilt(chain[0])
    if len(chain) == 1:
        raise error
    try:
        throw(chain[1:])
    except Exception as cause:
        if chain[0].get("explicit"):
            raise error from cause
        raise error  # the real one names no cause either


def fail(name):
    throw(ERRORS[name])
