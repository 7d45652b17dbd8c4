"""Tests of HumanEval+ and MBPP+, which have inputs and no outputs: the reply must return what the reference returns.

The rules are those of EvalPlus 0.3.1, in evalplus/eval/__init__.py, eval/_special_oracle.py and data/mbpp.py.
"""

# ruff: noqa: S102

import json
import math
import signal
from functools import partial
from time import process_time

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any

# MBPP+ has these functions compared as sets, and these only by whether they return None.
ANY_ORDER = {
    "similar_elements",
    "find_char_long",
    "common_in_nested_lists",
    "extract_singly",
    "larg_nnum",
    "intersection_array",
    "find_dissimilar",
    "Diff",
}
MATCH_OR_NONE = {"check_str", "text_match_three", "text_starta_endb"}


class OutOfTime(BaseException):
    """A call has used up its CPU time."""


class ReferenceRaised(Exception):
    """The reference solution has raised, so there is no right result."""


def call_within(seconds: float, function: "Callable[[], object]") -> "Any":
    """Calls a function, and raises OutOfTime in it after that much CPU time."""

    def interrupt(*_: object) -> None:
        raise OutOfTime

    before = signal.signal(signal.SIGPROF, interrupt)
    signal.setitimer(signal.ITIMER_PROF, seconds)
    try:
        return function()
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
        signal.signal(signal.SIGPROF, before)


def tuples_in(values: "list[Any]") -> "list[Any]":
    return [tuple(value) for value in values]


def all_tuples(value: "object") -> "object":
    return tuple(map(all_tuples, value)) if isinstance(value, list) else value


# JSON has no tuples, sets or complex numbers. Each entry restores the arguments of the tasks of MBPP+ with these numbers.
MBPP_ARGUMENTS: "list[tuple[set[int], Callable[[Any], Any]]]" = [
    (
        {2, 116, 132, 143, 222, 261, 273, 394, 399, 421, 424, 429, 470, 560, 579, 596, 616, 630, 726, 740, 744, 809},
        tuples_in,
    ),
    (
        {63, 64, 70, 94, 120, 237, 272, 299, 400, 409, 417, 438, 473, 614, 780},
        lambda a: [tuples_in(value) for value in a],
    ),
    ({259, 401, 445}, lambda a: [tuple(tuples_in(value)) for value in a]),
    ({580, 615, 791}, all_tuples),
    ({250, 307, 405, 446, 617, 720, 763, 808}, lambda a: [tuple(a[0]), *a[1:]]),
    ({106, 750}, lambda a: [a[0], tuple(a[1])]),
    ({75, 413, 444, 753}, lambda a: [tuples_in(a[0]), a[1]]),
    ({278}, lambda a: [tuple(tuple(entry) if isinstance(entry, list) else entry for entry in a[0])]),
    ({722}, lambda a: [{key: tuple(value) for key, value in a[0].items()}, *a[1:]]),
    ({115}, lambda a: [[set(entry) if entry and isinstance(entry, list) else {} for entry in a[0]]]),
    ({124}, lambda a: [float(a[0]), complex(a[1])]),
    ({252}, lambda a: [complex(a[0])]),
]


def read_inputs(text: str, mbpp_number: int) -> "list[Any]":
    restore = next((restore for numbers, restore in MBPP_ARGUMENTS if mbpp_number in numbers), list)
    return [restore(arguments) for arguments in json.loads(text)]


def is_floats(value: "object") -> bool:
    if isinstance(value, (list, tuple)):
        return bool(value) and all(isinstance(entry, float) for entry in value)
    return isinstance(value, float)


def as_array(value: "Any") -> "tuple[tuple[int, ...], list[Any]]":
    """Returns the shape and the numbers of nested lists. It raises for what numpy.allclose refuses."""
    if not isinstance(value, (list, tuple)):
        assert isinstance(value, (float, complex)) or -(2**63) <= value.__index__() < 2**64
        return (), [value]
    parts = [as_array(entry) for entry in value]
    shapes = {shape for shape, _ in parts}
    assert len(shapes) <= 1
    return (len(value), *next(iter(shapes), ())), [number for _, numbers in parts for number in numbers]


def assert_close(got: "object", want: "object", atol: float) -> None:
    assert type(got) is type(want)
    got_shape, got_numbers = as_array(got)
    want_shape, want_numbers = as_array(want)
    assert got_shape == want_shape
    assert all(a == b or abs(a - b) <= atol + 1e-7 * abs(b) < math.inf for a, b in zip(got_numbers, want_numbers))


def is_right_in_mbpp(name: str, arguments: "Any", got: "Any", want: "Any", atol: float) -> bool:
    """Compares results. Some tasks can be understood in two ways, and EvalPlus accepts both."""
    if name in ANY_ORDER:
        return set(got) == set(want)
    if name in MATCH_OR_NONE:
        return bool((got if isinstance(got, bool) else got is not None) == (want is not None))
    if got == want or name == "are_equivalent":
        return True
    if name == "sum_div":
        return bool(got == 0)
    if name == "surface_Area":
        edge, height = arguments  # the height is that of the pyramid, and not of its faces
        return bool(abs(got - round(edge**2 + 2 * edge * math.sqrt((edge / 2) ** 2 + height**2))) <= atol)
    if name == "digit_distance_nums":
        width = max(len(str(number)) for number in arguments)
        first, second = (str(number).zfill(width) for number in arguments)
        return bool(got == sum(abs(int(a) - int(b)) for a, b in zip(first, second)))
    return False


class InputList:
    """Tests a function on the inputs of one column."""

    def __init__(
        self,
        request: "dict[str, Any]",
        reference: "Callable[..., object]",
        function: "Callable[..., object]",
        compared: "Callable[[object, str], Any]",
    ) -> None:
        self.name = request["Names"][0]
        self.is_mbpp = request["Plus"]["MBPP"] > 0
        self.atol = request["Plus"]["Atol"]
        self.least_seconds = request["CallSeconds"]
        self.reference = reference
        self.function = function
        self.compared = compared

    def test(self, arguments: "Any", copy: "list[object]") -> None:
        began = process_time()
        try:
            want = self.reference(*copy)
        except Exception as error:
            raise ReferenceRaised from error
        seconds = max(self.least_seconds, 4 * (process_time() - began))
        if self.atol == 0 and is_floats(want):
            self.atol = 1e-6  # as in EvalPlus, this holds for the later inputs too
        got = self.compared(call_within(seconds, lambda: self.function(*arguments)), "asserted")
        if self.name == "find_zero" and not self.is_mbpp:
            # A polynomial can have several zeros.
            assert abs(sum(factor * math.pow(got, power) for power, factor in enumerate(arguments[0]))) <= self.atol
            return
        is_right = is_right_in_mbpp(self.name, arguments, got, want, self.atol) if self.is_mbpp else got == want
        if not is_right:
            assert self.atol != 0
            assert_close(got, want, self.atol)


def plus_tests(
    request: "dict[str, Any]", function: "Callable[..., object]", compared: "Callable[[object, str], Any]"
) -> "list[Callable[[], Any]]":
    """Returns a test for each input."""
    plus = request["Plus"]
    variables: dict[str, Any] = {}
    try:
        exec(plus["Reference"], variables)
        reference = variables[request["Names"][0]]
    except Exception as error:
        raise ReferenceRaised from error
    tests: list[Callable[[], Any]] = []
    for text in plus["Inputs"]:
        inputs = InputList(request, reference, function, compared)
        # Each function gets its own arguments, because it may change them.
        pairs = zip(read_inputs(text, plus["MBPP"]), read_inputs(text, plus["MBPP"]))
        tests += [partial(inputs.test, arguments, copy) for arguments, copy in pairs]
    return tests
