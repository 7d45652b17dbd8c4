"""Gives each warning of the package, with a code from the catalogue in internal/fault/notice."""

from __future__ import annotations

import datetime
import json
import sys
import warnings
from collections.abc import Mapping
from typing import TYPE_CHECKING, Protocol

from ._wire import JobError, request

if TYPE_CHECKING:
    from ._messages import EvaluateReply, JobReply, WarningReply, WarningRequest

REFUSALS = frozenset(
    {
        "credit-lost",
        "groups-uneven",
        "key-replaced",
        "logprobs-raw",
        "ratio-per-sequence",
        "staleness-uncorrected",
    }
)
"""The codes of this package that stop a job unless its section `warnings` names them. The catalogue says the same."""


class _Job(Protocol):
    url: str
    key: str


def action_of(code: str, rules: Mapping[str, str]) -> str:
    """Returns the `action` for `warn`. rules: the section `warnings` of a job."""
    return rules.get(code, "error" if code in REFUSALS else "show")


def warn(
    code: str,
    text: str,
    category: type[Warning] = UserWarning,
    *,
    stacklevel: int = 2,
    action: str = "show",
    log_format: str = "",
) -> None:
    """Gives a Python warning. The code ends the first line, because filters match the start of the text.

    stacklevel: 1 is the line that calls this function.
    action: what the section `warnings` of a job says about the code.
    log_format: the job's `run.log_format`. With json, the warning is a line of the log instead.
    """
    first, newline, rest = text.partition("\n")
    headline = f"{first} [{code}]"
    if action == "error" and code in REFUSALS:
        raise JobError(headline + newline + rest)
    if action == "error":
        raise JobError(f"warnings.{code} is error, and the job has given this warning: {headline}")
    if action == "ignore":
        return
    if log_format == "json":
        now = datetime.datetime.now().astimezone().isoformat()
        sys.stderr.write(json.dumps({"time": now, "level": "WARN", "msg": text, "code": code}) + "\n")
        sys.stderr.flush()
    else:
        warnings.warn(headline + newline + rest, category, stacklevel=stacklevel + 1)


def warn_and_record(job: _Job, code: str, text: str) -> None:
    """Adds a warning to the run of a job, and gives it as the job's keys say."""
    warn(code, text, stacklevel=3, action=record(job, code, text), log_format=log_format_of(job))


def warn_of_new(job: _Job, code: str, texts: list[str], given: list[str]) -> None:
    """Calls `warn_and_record` for each text that is not in given, and adds it there."""
    for text in texts:
        if text not in given:
            warn_and_record(job, code, text)
            given.append(text)


def warn_of_evaluation(job: _Job, report: EvaluateReply) -> None:
    """Gives the warnings of an evaluation, at the line that has called `Job.evaluate`."""
    for notice in report.get("notices") or ():  # the evaluation is a run of its own, and has applied its rules
        warn(notice["code"], notice["text"], stacklevel=4, log_format=log_format_of(job))


def log_format_of(job: _Job) -> str:
    """Returns the `log_format` for `warn`. The job knows it from its keys or its flags."""
    try:
        answer = request(job.url, job.key, "GET /v1/job")
    except JobError:  # the job is gone
        return ""
    reply: JobReply = json.loads(answer.to_pybytes())
    return reply.get("log_format", "")


def record(job: _Job, code: str, text: str) -> str:
    """Adds a warning to the run of a job, which does not print it. Returns the `action` for `warn`."""
    body: WarningRequest = {"code": code, "text": text}
    try:
        answer = request(job.url, job.key, "POST /v1/warnings", body)
    except JobError:  # the job is gone
        return "show"
    reply: WarningReply = json.loads(answer.to_pybytes())
    return reply["action"]
