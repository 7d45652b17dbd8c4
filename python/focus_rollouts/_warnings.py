"""Gives each warning of the package, with a code from the catalogue in internal/notice."""

from __future__ import annotations

import json
import warnings
from typing import TYPE_CHECKING, Protocol

from ._wire import JobError, request

if TYPE_CHECKING:
    from ._messages import WarningReply, WarningRequest


class _Job(Protocol):
    url: str
    key: str


def warn(
    code: str, text: str, category: type[Warning] = UserWarning, *, stacklevel: int = 2, action: str = "show"
) -> None:
    """Gives a Python warning. The code ends the first line, because filters match the start of the text.

    stacklevel: 1 is the line that calls this function.
    action: what the section `warnings` of a job says about the code.
    """
    first, newline, rest = text.partition("\n")
    headline = f"{first} [{code}]" if code else first  # the evaluations of an older build have no codes
    if action == "error":
        raise JobError(f"warnings.{code} is error, and the job has given this warning: {headline}")
    if action != "ignore":
        warnings.warn(headline + newline + rest, category, stacklevel=stacklevel + 1)


def record(job: _Job, code: str, text: str) -> str:
    """Adds a warning to the run of a job, which does not print it. Returns the `action` for `warn`."""
    body: WarningRequest = {"code": code, "text": text}
    try:
        answer = request(job.url, job.key, "POST /v1/warnings", body)
    except JobError:  # the job is gone, or it is an older build without this route or code
        return "show"
    reply: WarningReply = json.loads(answer.to_pybytes())
    return reply["action"]
