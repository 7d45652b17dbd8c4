"""Reads the flags and texts that the user's code returns, each by a closed list of forms.

A form outside of a list stops the job. messages.py and results.py have the lists for messages and scores, and
readable.py writes any value as a text.
"""

from __future__ import annotations

import enum
import functools
import numbers
import re
import reprlib

from ..runtime.blame import JobError
from ..runtime.calls import FRAME
from .values import SCALARS, native

LONGEST_VALUE = 120  # characters of a value in an error
MAX_NESTING = 32  # of data that `is_data` searches, because a list can contain itself

SHORT = reprlib.Repr()
SHORT.maxstring = SHORT.maxother = 10 * LONGEST_VALUE  # its own cut must lie behind that of `shown`


def name_of(function: object) -> str:
    """Returns the name of a function, with its class. A text is a name already."""
    if isinstance(function, str):
        return function
    if isinstance(function, functools.partial):
        return name_of(function.func)
    name: str = getattr(function, "__qualname__", type(function).__name__)
    return name.rpartition("<locals>.")[2]


def shown(value: object) -> str:
    """Returns the start of a value on one line. It raises no exception of the user's code."""
    try:
        text = " ".join(SHORT.repr(value).splitlines())
    except Exception:  # noqa: BLE001 (a value of the user can raise anything)
        return f"a {type(value).__name__}"
    if len(text) <= LONGEST_VALUE:
        return text
    # focus hides a secret only if it sees all of it, so no word is cut.
    whole_words = text[:LONGEST_VALUE].rpartition(" ")[0]
    return f"{whole_words} ..." if whole_words else f"a long {type(value).__name__}"


def doubt(function: object, place: str, value: object, advice: str) -> None:
    """Warns that a function may not mean a value as focus reads it. focus prints that once for each function and place."""
    name = name_of(function)
    warn(f"{name} returned {shown(value)} as {place}. {advice}", topic=f"{name} {place}")


def warn(text: str, topic: str = "") -> None:
    """Warns of an environment, a reward or a program. focus prints it once for each topic, which is the text by default."""
    FRAME.get().setdefault("doubts", {}).setdefault(topic or text, text)


def refusal(function: object, place: str, value: object, advice: str) -> JobError:
    """Returns the error that stops the job for a form outside of its list. No `on_error` applies to it.

    place names the part of the result, such as "its observation". advice says what to write.
    """
    return JobError(f"{name_of(function)} returned {shown(value)} as {place}. {advice}")


def only_item(value: object) -> object:
    """Returns the item of a list, a tuple or an array of length 1, as a batch of one game has it, or else the value."""
    if getattr(value, "ndim", 0) and hasattr(value, "tolist"):
        items = value.tolist()
        return only_item(items) if len(items) == 1 else value
    if isinstance(value, (list, tuple)) and len(value) == 1:
        return only_item(value[0])
    return native(value)


def listed_flag(value: object) -> bool | None:
    """Reads a boolean, 0 or 1, also of NumPy or torch, and also alone in a list. It returns None for any other form."""
    item = only_item(value)
    return bool(item) if isinstance(item, int) and item in (0, 1) else None


def condition(value: object) -> bool | None:
    """Reads a flag, or what else a condition such as `guess and re.match(…)` gives. It returns None for any other form.

    Python would take "False", [False, False] and a reward in the wrong place for true.
    """
    if value is None or isinstance(value, re.Match) or type(value) in (str, list, tuple, set) and not value:
        return bool(value)
    return listed_flag(value)


def listed_text(value: object) -> str | None:
    """Reads a text, or a number as Python prints it. It returns None for any other form."""
    # `str` gives "Color.RED" for some enums of texts or numbers, and the value for others.
    if isinstance(value, enum.Enum):
        return str(value) if str(value) == str(value.value) else None
    if isinstance(value, (str, numbers.Number)) and not isinstance(value, bool):
        return str(value)
    return None


def is_data(value: object, depth: int = MAX_NESTING) -> bool:
    """Says whether a value has only texts, numbers, booleans and None, in dicts, lists and tuples.

    Python prints all of such a value, and always in the same way.
    """
    # A subclass prints its name, as in np.float64(0.5) or defaultdict(<class 'int'>, {}).
    if type(value) is dict:
        return depth > 0 and all(type(key) in SCALARS and is_data(item, depth - 1) for key, item in value.items())
    if type(value) is list or type(value) is tuple:
        return depth > 0 and all(is_data(item, depth - 1) for item in value)
    return type(value) in SCALARS
