"""Reads the bytecode of a function in the same form under each version of Python."""

from __future__ import annotations

import dis
import itertools
import types
from collections.abc import Iterator
from typing import Any, NamedTuple

# Maps the names that only some versions of Python have for an instruction to one common name.
USUAL_NAMES = {
    "BINARY_SLICE": "BINARY_SUBSCR",
    "LOAD_COMMON_CONSTANT": "LOAD_CONST",
    "LOAD_FAST_BORROW": "LOAD_FAST",
    "LOAD_FAST_CHECK": "LOAD_FAST",
    "LOAD_FROM_DICT_OR_DEREF": "LOAD_DEREF",
    "LOAD_FROM_DICT_OR_GLOBALS": "LOAD_NAME",
    "LOAD_SMALL_INT": "LOAD_CONST",
    "LOAD_SUPER_ATTR": "LOAD_ATTR",
    "STORE_SLICE": "STORE_SUBSCR",
}
SUBSCRIPTS = ("BINARY_SUBSCR", "STORE_SUBSCR", "DELETE_SUBSCR")

type Position = tuple[int, int]  # a line and a column
NOWHERE = (-1, -1)


class Step(NamedTuple):
    """One operation, and where its expression stands in the source."""

    opname: str
    argval: Any
    start: Position = NOWHERE
    end: Position = NOWHERE


def steps_of(code: types.CodeType) -> list[Step]:
    """Returns the instructions with their usual names, and with one step for each variable."""
    instructions = [one for one in dis.get_instructions(code) if one.opname != "EXTENDED_ARG"]
    steps = [step for one in instructions for step in split(one)]
    for i, step in enumerate(steps):
        if step.opname == "LOAD_FAST" and step.argval in code.co_cellvars + code.co_freevars:
            steps[i] = step._replace(opname="LOAD_CLOSURE")  # it only passes the variable to an inner function
        elif step.opname == "LOAD_FAST" and step.start == NOWHERE:
            steps[i] = step._replace(start=start_of_container(steps, i))
        elif step.opname == "CALL_KW":  # since 3.13, the names of keyword arguments are loaded like a tuple of texts
            steps[i - 1] = steps[i - 1]._replace(opname="KW_NAMES")
    return steps


def split(one: dis.Instruction) -> Iterator[Step]:
    """Yields one step, or two for an instruction such as STORE_FAST_LOAD_FAST, which Python has since 3.13."""
    positions = one.positions or [None] * 4
    line, end_line, column, end_column = (-1 if number is None else number for number in positions)
    start, end = (line, column), (end_line, end_column)
    if one.opname.count("_FAST") == 2:
        first, second = (word for word in one.opname.split("_") if word in ("LOAD", "STORE"))
        yield Step(f"{first}_FAST", one.argval[0], start, end)
        yield Step(f"{second}_FAST", one.argval[1])  # Python keeps only the position of the first
    elif one.opname == "RETURN_CONST":
        yield Step("LOAD_CONST", one.argval, start, end)
        yield Step("RETURN_VALUE", None, start, end)
    elif one.opname == "BINARY_OP" and one.argrepr == "[]":
        yield Step("BINARY_SUBSCR", None, start, end)
    else:
        yield Step(USUAL_NAMES.get(one.opname, one.opname), one.argval, start, end)


def start_of_container(steps: list[Step], i: int) -> Position:
    """Returns the source position of the variable that step i loads, for which Python has kept none.

    The position is known only if an attribute or a subscript of the variable follows. Otherwise it is NOWHERE.
    """
    before, variable, after = steps[i - 1], steps[i], steps[i + 1]
    if after.opname == "LOAD_ATTR":
        return after.start
    key_start = after.start
    for step in itertools.islice(steps, i + 2, None):
        if step.opname in SUBSCRIPTS and step.start < after.start < step.end:
            # The variable is the container, as `cache` is in `cache[key] = value`, if two things hold. The step before
            # it lies outside of the subscript, which rules out `b` in `x[a + b]`. And its name fits between the start
            # of the subscript and the key, which rules out `b` in `f(a, b, x[0])`.
            line, column = step.start
            is_first = not step.start <= before.start < step.end
            fits = (line, column + len(variable.argval)) < key_start
            return step.start if is_first and fits else NOWHERE
        if step.start != NOWHERE:
            key_start = min(key_start, step.start)
    return NOWHERE
