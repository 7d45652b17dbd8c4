"""Reads the flags and texts that the user's code returns, each by a closed list of forms.

A form outside of a list is never converted in silence. If jobs of earlier releases can have worked with it, it keeps
Python's own conversion and `converted` names it. Otherwise `refusal` does. messages.py and results.py have the lists
for messages and scores.
"""

from __future__ import annotations

import enum
import functools
import numbers
import reprlib

from ..runtime.blame import JobError
from ..runtime.calls import FRAME, Unsupported
from .values import SCALARS, native

LONGEST_VALUE = 120  # characters of a value in a warning
MAX_NESTING = 32  # of data that `is_data` searches, because a list can contain itself
FALSE_WORDS = ("false", "no", "0")
FLAG_ADVICE = "Return True or False"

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


def converted(function: object, place: str, value: object, advice: str) -> None:
    """Warns that a function has returned a form outside of its list. focus prints that once for each function and place.

    place names the part of the result, such as "its observation". advice says what focus does, and what to write.
    """
    name = name_of(function)
    warn(f"{name} returned {shown(value)} as {place}. {advice}", topic=f"{name} {place}")


def warn(text: str, topic: str = "") -> None:
    """Gives the warning value-converted. focus prints it once for each topic, which is the text by default."""
    FRAME.get().setdefault("converted", {}).setdefault(topic or text, text)


def refusal(function: object, place: str, value: object, advice: str) -> Unsupported:
    """Returns the error for a form that cannot be read. `on_error: zero` never turns it into a score."""
    return Unsupported(f"{name_of(function)} returned {shown(value)} as {place}. {advice}")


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
    # 0.0 is more likely a reward in the place of the flag.
    return bool(item) if isinstance(item, int) and item in (0, 1) else None


def as_flag(function: object, place: str, value: object) -> bool:
    """Returns a flag, such as the one that ends an episode."""
    if type(value) is bool:
        return value
    flag = listed_flag(value)
    if flag is not None:
        return flag
    # Python takes "False" and [False, False] for true. A game with such a flag has never played more than one move.
    is_array = hasattr(value, "ndim") and value.ndim > 0
    if is_array or says_false(value):
        raise unclear_flag(function, place, value, FLAG_ADVICE)
    converted(function, place, value, f"focus takes it for {bool(value)}, as Python does. {FLAG_ADVICE}")
    return bool(value)


def unclear_flag(function: object, place: str, value: object, advice: str) -> JobError:
    """Returns the error that stops the job. If only its rollout failed, the training would lack those that end so."""
    return JobError(str(refusal(function, place, value, advice)))


def says_false(value: object) -> bool:
    """Says whether a text spells a false flag, or a collection of booleans has one."""
    if isinstance(value, str):
        return value.strip().lower() in FALSE_WORDS
    if not isinstance(value, (list, tuple, set)):
        return False
    items = [only_item(item) for item in value]
    return all(isinstance(item, bool) for item in items) and not all(items)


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
        return depth > 0 and all(is_data(item, depth - 1) for item in value.values())
    if type(value) is list or type(value) is tuple:
        return depth > 0 and all(is_data(item, depth - 1) for item in value)
    return type(value) in SCALARS


def printed(function: object, place: str, value: object, advice: str) -> str:
    """Returns what Python prints for a form outside of a list, and warns of that."""
    converted(function, place, value, f"The model reads it as Python prints it. {advice}")
    return str(value)
