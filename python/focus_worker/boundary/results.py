"""Turns the results and the errors of the user's code into the scores and errors that focus reads."""

from __future__ import annotations

import collections
import enum
import inspect
import json
import math
import numbers
import os
import sys
import traceback
from typing import TYPE_CHECKING, Any, Literal

from ..runtime.blame import OBJECT_CODE, JobError, evidence, is_starved, kind_of_error
from ..runtime.calls import FRAME, CPULimit, Limit, Unsupported
from ..runtime.files import FOLDERS, short
from .forms import only_item, refusal, shown
from .metrics import MAX_DEPTH, metrics_of
from .values import plain

if TYPE_CHECKING:
    from ..runtime.messages import Score, StepAnswer, WorkerError


# The file names of all of the worker's code begin with this text. This file is boundary/results.py on a disk, and
# boundary.results.py when focus sends it.
WORKER_FOLDER = sys._getframe().f_code.co_filename.rpartition("boundary")[0]
LONGEST_TEXT = 10_000  # characters of an error or of an extra value of a reward
SCORE_KEYS = ("score", "reward", "overall")
to_json = json.JSONEncoder(allow_nan=False).encode


class NoScore(Exception):
    """A reward returned something that is no score."""

    def __init__(self, function: Any, returned: str, expected: str) -> None:
        name = getattr(function, "__name__", type(function).__name__)
        super().__init__(f"{name} returned {returned}; {expected}")
        function = inspect.unwrap(function)
        code = getattr(function, "__code__", None) or getattr(type(function).__call__, "__code__", None)
        self.line = f"{short(code.co_filename)}:{code.co_firstlineno}" if code else ""


def as_list(function: object, result: object, count: int, *, is_openrlhf: bool = False) -> list[object]:
    """Returns the results of a batch function as a list with one value for each sample.

    In OpenRLHF, the key `rewards` is trained and `scores` only filters.
    """
    if isinstance(result, dict):
        has_both = not is_openrlhf and {"rewards", "scores"} <= result.keys()
        if has_both and plain(result["rewards"]) != plain(result["scores"]):
            raise refusal(function, "its scores", result, "Each of `rewards` and `scores` can be meant. Rename one")
        result = result.get("rewards", result.get("scores", result))
    check_meaning(function, result)
    if hasattr(result, "tolist"):
        result = result.tolist()
    if not isinstance(result, (list, tuple)):
        raise NoScore(function, text_of(result), f"it must return a list with {count} scores")
    if len(result) != count:
        raise NoScore(function, f"{len(result)} scores", f"there are {count} samples")
    return list(result)


def split_result(function: object, value: object, key: object = None) -> tuple[object, dict[str, object]]:
    """Returns the score within a result, and the rest of it by name.

    key names the score in a dict, if the job or the convention of the function does so.
    """
    if isinstance(value, dict):
        names = [key] if key in value else [name for name in SCORE_KEYS if name in value]
        if not names:
            raise NoScore(function, text_of(value), "a dict needs the key `score`")
        for other in names[1:]:
            if value[other] is None and value[names[0]] is not None or is_rival(value[other], value[names[0]]):
                advice = f"Each of `{names[0]}` and `{other}` can be the reward. Rename the one that is not"
                raise refusal(function, "its score", value, advice)
        return value[names[0]], {k: v for k, v in value.items() if k != names[0]}
    if hasattr(value, "reward"):  # rllm has `metadata`
        return value.reward, getattr(value, "metadata", None) or {}
    if isinstance(value, tuple) and "score" in getattr(value, "_fields", ()):
        return value.score, {}  # type: ignore[attr-defined]
    if isinstance(value, (tuple, list)) and value:
        # A text or a dict after the first value explains the score, but a number could be the score.
        if any(is_rival(other, value[0]) for other in value[1:]):
            advice = "Each of its numbers can be the reward. Return one number, or a dict with `score`"
            raise refusal(function, "its score", value, advice)
        return value[0], {}
    return value, {}


def is_rival(other: object, score: object) -> bool:
    """Says whether another part of a result is a number that differs from the score."""
    number = only_item(other)
    return isinstance(number, numbers.Number) and bool(number != only_item(score))


def check_meaning(function: object, value: Any) -> None:
    """Refuses a score, or an array of scores, that Python would turn into a number which its author may not mean."""
    while isinstance(value, (list, tuple)) and len(value) == 1:
        value = value[0]
    masked = sys.modules.get("numpy.ma")
    if isinstance(value, enum.Enum):
        advice = "The value of a member can be a reward or only its position. If it is the reward, return its `value`"
    elif getattr(getattr(value, "dtype", None), "kind", "") in ("m", "M"):
        advice = "Its number depends on its unit. Divide it by one, such as np.timedelta64(1, 's')"
    elif masked and isinstance(value, masked.MaskedArray) and masked.is_masked(value):
        advice = "A masked value can mean 0 or no score. Return a number or None"
    else:
        return
    raise refusal(function, "its score", value, advice)


def split_agents(function: object, value: object) -> tuple[object, Score]:
    """Splits the result for a program's rollout into the result without the key `agents`, and the scores of the agents."""
    if not isinstance(value, dict) or not isinstance(value.get("agents"), dict):
        return value, {}
    scores = {
        text_of(getattr(name, "value", name)): as_number(function, score) for name, score in value["agents"].items()
    }
    rest = {key: item for key, item in value.items() if key != "agents"}
    return rest if rest.keys() & {"score", "reward"} else {**rest, "score": None}, {"agents": scores}


def as_number(function: object, value: Any) -> float | None:
    """Returns a score as a float, or None.

    The forms are a boolean or a number, also of NumPy or torch, and also alone in a list. It raises NoScore for
    anything that is no finite number, also for a text such as "0.5".
    """
    if value is None:
        return None
    if type(value) is not float:
        check_meaning(function, value)
    try:
        item = value if type(value) is float else number_in(value)
        # The text can be a judge's verdict. It can also be the model's reply, which would then choose its own reward.
        if isinstance(item, (str, bytes, bytearray, memoryview, collections.UserString)):
            advice = "a text is never a score. If the model cannot choose it, return float(text)"
            raise NoScore(function, f"the text {shown(item)}", advice)
        number = float(item)
    except (TypeError, ValueError, RuntimeError, OverflowError):
        number = math.nan
    if not math.isfinite(number):
        raise NoScore(
            function, repr(text_of(value)), "a score is a finite number, or None if the reward does not apply"
        )
    return number


def number_in(value: Any) -> Any:
    item: Any = only_item(value)
    return item.item() if hasattr(item, "item") else item


def as_score(function: object, key: Literal["reward", "outcome"], result: object, info: object = None) -> StepAnswer:
    """Returns an environment's score under a key, with its metrics and its `mistake_turn`.

    result is any form of a score, and a dict can have all three.
    """
    answer: StepAnswer = {}
    if type(result) is float and (info is None or type(info) is dict and not info):  # most steps
        answer[key] = as_number(function, result)
        return answer
    # A list can have the reward of each token or of each player.
    score, rest = (result, {}) if isinstance(result, list) else split_result(function, result)
    answer[key] = as_number(function, score)
    answer.update(metrics_of(info, rest))
    for keys in (rest, info):
        if isinstance(keys, dict) and keys.get("mistake_turn") is not None:
            return {**answer, "mistake_turn": as_json(keys["mistake_turn"])}
    return answer


def split_mistake(result: object) -> tuple[object, StepAnswer]:
    """Splits a tool's result into what the model reads and its `mistake_turn`.

    A text is never parsed, because the model can write it.
    """
    if not isinstance(result, dict) or "mistake_turn" not in result:
        return result, {}
    rest = {key: value for key, value in result.items() if key != "mistake_turn"}
    read = rest if rest.keys() - {"result"} else rest.get("result", "")
    return read, mistake_of(result["mistake_turn"])


def mistake_of(turn: object) -> StepAnswer:
    """Returns the part of an answer for a tool's `mistake_turn`. None and False name no turn, as in `wrong and "this"`."""
    turn = as_json(turn)
    return {} if turn is None or turn is False else {"mistake_turn": turn}


def as_json(value: object, depth: int = MAX_DEPTH) -> object:
    """Returns value, or its text if it is no JSON or too long."""
    try:
        value = value.tolist() if hasattr(value, "tolist") else value
        if len(to_json(value)) <= LONGEST_TEXT:
            return value
    except Exception:  # noqa: BLE001 (a value of the user can raise anything)
        if isinstance(value, dict) and depth > 1:  # one NaN or NumPy number must not hide the other metrics
            return as_json({text_of(key): as_json(inner, depth - 1) for key, inner in value.items()}, 0)
    return text_of(value)


def describe(error: BaseException) -> WorkerError:
    """Describes an error for focus. The trace starts at the first line of the user's code."""
    report = traceback.TracebackException.from_exception(error)
    stack = report.stack
    while stack and (stack[0].filename.startswith(WORKER_FOLDER) or "importlib" in stack[0].filename):
        del stack[0]
    while stack and stack[-1].filename.startswith(WORKER_FOLDER):
        del stack[-1]
    cells = {code.co_filename for code in OBJECT_CODE}
    own = [f for f in stack if os.path.dirname(f.filename) in FOLDERS or f.filename in cells] or stack
    line = f"{short(own[-1].filename)}:{own[-1].lineno}" if own else ""
    if isinstance(error, NoScore):
        line = error.line
    # A SyntaxError without a real file comes from running a text of the model, so its line says nothing.
    if isinstance(error, SyntaxError) and error.filename and os.path.isfile(error.filename):
        line = f"{short(error.filename)}:{error.lineno}"
    frame = FRAME.get()
    frame["starved"] = frame.get("starved") or is_starved(error)
    kinds = {Limit: "limit", CPULimit: "cpu", Unsupported: "unsupported"}
    return {
        "kind": kinds.get(type(error)) or kind_of_error(error),
        "evidence": evidence(error),
        "type": type(error).__name__ if not isinstance(error, (NoScore, JobError)) else "",
        "message": text_of(error),
        "trace": "".join(report.format())[-LONGEST_TEXT:] if own else "",
        "line": line,
    }


def text_of(value: object) -> str:
    """Returns str(value), cut to LONGEST_TEXT. It raises no exception of the user's code."""
    try:
        text = str(value)
    except Exception:  # noqa: BLE001 (a value of the user can raise anything)
        text = f"a {type(value).__name__} that cannot be shown"
    return text if len(text) <= LONGEST_TEXT else text[:LONGEST_TEXT] + " ... (cut)"
