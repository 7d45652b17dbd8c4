"""Hides the variables and constants of running tests from the model's code. It must work with Python 3.6."""

import sys
from opcode import opmap

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from types import CodeType
    from typing import Any

# Since Python 3.14, these instructions hold a constant in their argument, and co_consts lacks it.
INLINE_CONSTANTS = [opmap[name] for name in ("LOAD_SMALL_INT", "LOAD_COMMON_CONSTANT") if name in opmap]


def calling_code(frame: "Any") -> "list[CodeType]":
    """Returns the code of a frame and of its callers. It leaves out the modules that read frames for their caller."""
    found = []
    while frame:
        if not frame.f_code.co_filename.endswith(("/inspect.py", "/dis.py")):
            found.append(frame.f_code)
        frame = frame.f_back
    return found


def without_inline_constants(bytecode: bytes) -> bytes:
    blanked = bytearray(bytecode)
    for at in range(0, len(blanked), 2):
        if blanked[at] in INLINE_CONSTANTS:
            blanked[at + 1] = 0
    return bytes(blanked)


def without_data(value: "Any") -> "Any":
    """Returns bytecode, constants or variables without what could be an expected value."""
    if isinstance(value, bytes):
        return without_inline_constants(value)
    if isinstance(value, tuple):
        return (None,) * len(value)
    # A logger asks for its caller's __name__, and a decorator for the function that it overloads.
    return {name: kept for name, kept in value.items() if name.startswith("__") or callable(kept)}


def hide_frames(
    is_of_model: "Callable[[CodeType], bool]", is_test: "Callable[[CodeType], bool]", on_read: "Callable[[], None]"
) -> None:
    """Replaces the attributes in Python's own types, so it does not matter how the model's code gets a frame."""
    import gc

    def hide(kind: type, name: str) -> None:
        attributes = gc.get_referents(vars(kind))[0]
        original = attributes[name]

        def read(owner: "Any") -> "Any":
            value = original.__get__(owner)
            code = getattr(owner, "f_code", owner)
            if not is_test(code):
                return value
            callers = calling_code(sys._getframe(1))
            # A function that a test passes as an argument is no running test, and a solution may look into it.
            if not is_of_model(callers[0]) or not any(caller is code for caller in callers):
                return value
            on_read()
            return without_data(value)

        attributes[name] = property(read)

    frame = sys._getframe()
    hide(type(frame), "f_locals")
    hide(type(frame), "f_globals")
    hide(type(frame.f_code), "co_consts")
    if INLINE_CONSTANTS:
        hide(type(frame.f_code), "co_code")
        hide(type(frame.f_code), "_co_code_adaptive")
    # Python 3.12 and older use the second name.
    (vars(sys).get("_clear_internal_caches") or vars(sys)["_clear_type_cache"])()
