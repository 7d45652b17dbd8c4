"""A rollout that your own program runs."""

from __future__ import annotations

import dataclasses
import enum
import json
import traceback
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, Self, Unpack

if TYPE_CHECKING:
    from ._protocol._messages import EndRequest

_MAX_REWARD = 1e30  # as rollout.MaxReward in Go


class _NoReward(ValueError):
    """`end` got a number that cannot be a reward, such as NaN."""

    def __init__(self, message: str, output: str = "") -> None:
        super().__init__(message)
        self.output = output


@dataclasses.dataclass
class Rollout:
    """A task for your own agent program, and the API at which the policy answers. `Job.open_rollout` returns it.

    Use it in a `with` block. The block ends the rollout if you have not called `end`, and reports an exception to the job.

    id: The name of this rollout in the job.
    row: The columns of the task's dataset row.
    prompt: The texts of the task's messages, joined by blank lines.
    messages: The task as a list of chat messages.
    base_url: The address for an OpenAI client. It ends with `/v1`. Give an Anthropic client `base_url.removesuffix("/v1")`.
    api_key: The key for the client. It tells focus which rollout a request belongs to.
    model: The model name for the requests.
    ended: Whether the rollout has been ended.
    """

    id: str
    row: dict[str, Any]
    prompt: str
    messages: list[dict[str, Any]]
    base_url: str
    api_key: str = dataclasses.field(repr=False)
    model: str
    _send: Callable[[str, object], object] = dataclasses.field(repr=False)
    ended: bool = False

    def end(
        self,
        reward: object = None,
        *,
        agents: Mapping[str, float | None] | None = None,
        output: object = None,
        error: str = "",
        retry: bool = False,
    ) -> None:
        """Ends the rollout. Without a reward, the job's `reward` scores it.

        reward: A number. Any other value, also a text such as "0.5", is not a reward, and only becomes the output.
        agents: A score for each agent, by its name. The first argument can also be `{"reward": 0.5, "agents": {...}}`.
        output: The result of the program, which the job's rewards can take as `output`. Default: the first argument.
        error: Why the program failed. If the model has replied, that counts as its mistake, and the default reward is 0.
        retry: Gives the rollout no score, and runs it again, as after an outage.
        """
        if isinstance(reward, dict) and reward.keys() & {"score", "reward", "agents"}:
            output = reward.get("output", reward) if output is None else output
            agents = reward["agents"] if agents is None and isinstance(reward.get("agents"), dict) else agents
            reward = reward.get("score", reward.get("reward"))
        if texts := [score for score in (agents or {}).values() if isinstance(score, str | bytes)]:
            raise _NoReward(f"the score of an agent is the text {texts[0]!r:.120}, and must be a number", str(texts[0]))
        scores = (
            None
            if agents is None
            else {name: None if score is None else float(score) for name, score in agents.items()}
        )
        number, text = _as_reward(reward), _as_output(reward if output is None else output)
        for score in (number, *(scores or {}).values()):
            if not abs(score or 0) <= _MAX_REWARD:
                raise _NoReward(
                    f"the reward is {score}, and must be a finite number from {-_MAX_REWARD} to {_MAX_REWARD}",
                    text or str(score),
                )
        self._end(reward=number, agents=scores, output=text, error=error, retry=retry)

    def _end(self, **fields: Unpack[EndRequest]) -> None:
        self.ended = True
        self._send("POST /v1/rollouts/end", {"id": self.id, **fields})

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        if self.ended:
            return
        if error is None:
            self.end()
        elif isinstance(error, _NoReward):  # as if a function had returned that value: it is no crash, and gets no 0
            self._end(output=error.output)
        elif isinstance(error, Exception):  # Ctrl-C is no mistake of the model
            self._end(error=repr(error), traceback=_traceback(error, set()))


def _traceback(error: BaseException, seen: set[int]) -> str:
    """Returns the text from which focus reads whose failure it is.

    Unlike in Python's own, each message has one line, because it can quote the traceback of the model's code.
    """
    seen.add(id(error))
    text = ""
    handled = None if error.__suppress_context__ else error.__context__
    for cause in (handled, error.__cause__, *(error.exceptions if isinstance(error, BaseExceptionGroup) else ())):
        if cause is not None and id(cause) not in seen:
            text += _traceback(cause, seen)
            text += (
                "During handling of the above exception:\n"
                if cause is handled
                else "The above exception was the direct cause:\n"
            )
    # The name of a subclass can be anything.
    kind = ConnectionError if isinstance(error, ConnectionError) else type(error)
    name = f"{kind.__module__}.{kind.__qualname__}".removeprefix("builtins.")
    message = str(error).partition("\n")[0][:1000].strip()
    line = f"{name}: {message}" if message else name
    text += f"Traceback (most recent call last):\n{''.join(traceback.format_tb(error.__traceback__))}{line}\n"
    return text.encode(errors="replace").decode()


def _as_reward(value: object) -> float | None:
    """Returns the reward that a value stands for, if any."""
    if isinstance(value, str | bytes):  # it can be the model's reply, which would then choose its own reward
        return None
    return float(value) if hasattr(value, "__float__") else None


def _as_output(value: object) -> str:
    """Returns a text or a number as it would be printed, and a collection, a dataclass or a pydantic model as JSON."""
    try:
        value = _as_plain(value)
        text = (
            json.dumps(value, ensure_ascii=False, default=_as_plain)
            if isinstance(value, dict | list | tuple)
            else str(value)
        )
    except (TypeError, ValueError, RecursionError):  # JSON has no tuple as a key, and no cycle
        text = str(value)
    return "" if value is None else text[-(1 << 20) :].encode(errors="replace").decode()  # focus keeps less


def _as_plain(value: object) -> Any:
    """Returns what JSON can have in the place of a value, as focus does for the value of a function."""
    if isinstance(value, enum.Enum):
        return _as_plain(value.value)
    if value is None or isinstance(value, str | int | float | dict | list | tuple):
        return value
    if isinstance(value, bytes):
        return value.decode(errors="replace")
    if isinstance(value, set | frozenset):
        return sorted(value, key=str)
    if hasattr(value, "model_dump"):
        return value.model_dump(mode="json")
    if dataclasses.is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    return value.tolist() if hasattr(value, "tolist") else str(value)
