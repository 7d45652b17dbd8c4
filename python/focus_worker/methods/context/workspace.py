"""Implements `c.workspace`. The texts stay in focus, which keeps them for each branch."""

from __future__ import annotations

from collections.abc import Coroutine
from typing import TYPE_CHECKING, Any

from focus_rollouts.context import ContextError, Workspace

from ..dialogue import BadValue, Dialogue, line_of, user_frame

if TYPE_CHECKING:
    from ..messages import ManagerRequest, WorkspaceAnswer, WorkspaceUse


class SavedTexts(Workspace):
    def __init__(self, dialogue: Dialogue) -> None:
        self._dialogue = dialogue

    def read(self, name: str) -> Coroutine[Any, Any, str | None]:
        return self._request({"method": "read", "name": name})

    def write(self, name: str, text: str) -> Coroutine[Any, Any, None]:
        return self._request({"method": "write", "name": name, "text": text})

    def names(self) -> Coroutine[Any, Any, list[str]]:
        return self._request({"method": "names"})

    def _request(self, use: WorkspaceUse) -> Coroutine[Any, Any, Any]:
        for key, value in use.items():
            if not isinstance(value, str):
                message = f"c.workspace.{use['method']}: `{key}` is {value!r:.80}, and must be a text"
                raise BadValue(message, line_of(user_frame()))
        request: ManagerRequest = {"workspace": use}
        return self._dialogue.request(request, value_of)


def value_of(answer: WorkspaceAnswer) -> Any:
    if "refusal" in answer:
        raise ContextError(f"The workspace has refused the text: {answer['refusal']}.")
    return answer["value"]
