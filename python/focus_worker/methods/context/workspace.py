"""`c.workspace`. The texts stay in focus, which keeps them for each branch."""

from __future__ import annotations

from collections.abc import Coroutine
from typing import Any

from focus_rollouts.context import ContextError, Workspace

from ..dialogue import BadValue, Dialogue, Frame, line_of, user_frame


class SavedTexts(Workspace):
    def __init__(self, dialogue: Dialogue) -> None:
        self._dialogue = dialogue

    def read(self, name: str) -> Coroutine[Any, Any, str | None]:
        return self._need("read", name=name)

    def write(self, name: str, text: str) -> Coroutine[Any, Any, None]:
        return self._need("write", name=name, text=text)

    def names(self) -> Coroutine[Any, Any, list[str]]:
        return self._need("names")

    def _need(self, method: str, **texts: str) -> Coroutine[Any, Any, Any]:
        for key, value in texts.items():
            if not isinstance(value, str):
                message = f"c.workspace.{method}: `{key}` is {value!r:.80}, and must be a text"
                raise BadValue(message, line_of(user_frame()))
        return self._dialogue.need({"workspace": {"method": method, **texts}}, value_of)


def value_of(answer: Frame) -> Any:
    if "refusal" in answer:
        raise ContextError(f"The workspace has refused the text: {answer['refusal']}.")
    return answer["value"]
