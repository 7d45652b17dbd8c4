"""A rollout that your own program plays."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable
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

    def end(self, reward: float | None = None, *, error: str = "") -> None:
        """Ends the rollout. Without a reward, the job's `reward` scores it.

        error: why the program failed. After a reply, that counts as a mistake of the model, and the default reward is 0.
        """
        if reward is not None and not abs(reward := float(reward)) < float("inf"):
            raise ValueError(f"the reward is {reward}, and must be a finite number")
        self.ended = True
        self._send("POST /v1/rollouts/end", {"id": self.id, "reward": reward, "error": error})

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        if not self.ended and isinstance(error, Exception | None):  # Ctrl-C is no mistake of the model
            self.end(error=repr(error) if error else "")
