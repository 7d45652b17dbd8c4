"""A rollout that your own program plays."""

from __future__ import annotations

import dataclasses
import enum
import json
from collections.abc import Callable, Mapping
from typing import Any, Self


@dataclasses.dataclass
class Rollout:
    """A task, and the API at which the policy answers for it. See `Job.open_rollout`.

    `base_url` ends with /v1, which Anthropic's clients add themselves: give them `base_url.removesuffix("/v1")`.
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

    def end(self, reward: Any = None, *, agents: Mapping[str, float | None] | None = None, output: object = None, error: str = "") -> None:
        """Ends the rollout. Without a reward, the job's `reward` scores it.

        reward: a number. A text, or another value that is no number, is the output.
        agents: a score for each agent, by its name. The first argument can also be `{"reward": 0.5, "agents": {...}}`.
        output: the result of the program, which the job's rewards can take as `output`. Default: the first argument.
        error: why the program failed. After a reply, that counts as a mistake of the model, and the default reward is 0.
        """
        if isinstance(reward, dict) and isinstance(reward.get("agents"), dict) and agents is None:
            output = reward.get("output", reward) if output is None else output
            agents, reward = reward["agents"], reward.get("score", reward.get("reward"))
        scores = None if agents is None else {name: None if score is None else float(score) for name, score in agents.items()}
        if not all(abs(score or 0) < float("inf") for score in (scores or {}).values()):
            raise ValueError(f"the scores of the agents are {scores}, and must be finite numbers or None")
        text = _as_output(reward if output is None else output)
        number = float(reward) if hasattr(reward, "__float__") and not isinstance(reward, str) else None
        if number is not None and not abs(number) < float("inf"):
            raise ValueError(f"the reward is {number}, and must be a finite number")
        self.ended = True
        self._send("POST /v1/rollouts/end", {"id": self.id, "reward": number, "agents": scores, "output": text, "error": error})

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        if not self.ended and isinstance(error, Exception | None):  # Ctrl-C is no mistake of the model
            self.end(error=repr(error) if error else "")


def _as_output(value: object) -> str:
    """Returns a text or a number as it would be printed, and a collection, a dataclass or a pydantic model as JSON."""
    value = _as_plain(value)
    text = json.dumps(value, ensure_ascii=False, default=_as_plain) if isinstance(value, dict | list | tuple) else str(value)
    return "" if value is None else text[-(1 << 20) :].encode(errors="replace").decode()  # focus keeps less


def _as_plain(value: Any) -> Any:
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
