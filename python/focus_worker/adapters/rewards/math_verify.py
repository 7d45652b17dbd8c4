"""The reward `math`: the package math-verify compares a reply with the correct answers."""

from __future__ import annotations

import logging
import re
import sys
import threading
from decimal import Decimal
from typing import Any

from ...runtime.calls import Unsupported

try:
    from math_verify import parse, verify
except ImportError as error:
    raise Unsupported(
        f"the reward math needs the package math-verify ({error}): run `{sys.executable} -m pip install math-verify`, "
        "or set python.interpreter to a Python that has it"
    ) from None

_ONE_THREAD = threading.Lock()  # the precision of SymPy's numbers is a global variable

# Its own time limits run on the clock, so a busy machine would turn right answers into 0. They are
# switched off, which it warns of. The limit of the worker applies instead.
for _part in ("parser", "grader"):
    logging.getLogger(f"math_verify.{_part}").setLevel(logging.ERROR)


def compute_score(response: str, ground_truth: list[str | float]) -> dict[str, Any]:
    """Returns 1 if the reply gives one of the answers, with the texts that were compared."""
    with _ONE_THREAD:
        given = _parsed(response)
        truths = [_parsed(_marked(truth)) for truth in ground_truth]
        matched = next((truth for truth in truths if verify(truth, given, timeout_seconds=None)), None)
    return {"score": float(matched is not None), "answer": _text(given), "truth": _text(matched or truths[0])}


def _marked(truth: str | float) -> str:
    """Puts a bare answer into a box. Without one, math-verify would read 2\\sqrt{3} as 2."""
    text = format(Decimal(repr(truth)), "f") if isinstance(truth, float) else str(truth).rpartition("####")[2].strip()
    if re.search(r"\\boxed|\\fbox|(?<!\\)\$.*[^\\]\$|(?<!\\)\\[(\[]", text, re.DOTALL):
        return text
    text = re.sub(r"(?<=\d)\s+\([A-Za-z -]*[a-z]{4}[A-Za-z -]*\)$", "", text)  # a unit, as in 9 (plums)
    return "$\\boxed{" + " ".join(text.lstrip("$").split()) + "}$"


def _parsed(text: str) -> list[Any]:
    return list(parse(text, parsing_timeout=None))


def _text(parsed: list[object]) -> str | None:
    return next((form for form in parsed if isinstance(form, str)), None)
