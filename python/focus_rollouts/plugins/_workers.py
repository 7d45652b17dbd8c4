"""Gives the jobs of a plug-in their workers."""

from __future__ import annotations

import os
import urllib.parse
from collections.abc import Mapping
from typing import Any

from ._jobfile import refuse

Workers = Mapping[str, Any]
"""A dict with `listen` or `queue`, and with `args` for flags such as `--tls-cert`. They mean the same as in `Job`."""


def check(workers: Workers) -> None:
    """Refuses a wrong `workers` setting at once.

    The first job would refuse it only after the trainer has started its servers.
    """
    if not workers:
        return
    port = str(workers.get("listen", "")).rpartition(":")[2]
    args = [str(word) for word in workers.get("args", ())]
    refuse(
        "a trainer",
        {
            f"workers.{key} does not exist: the keys are listen, queue and args": True
            for key in workers.keys() - {"listen", "queue", "args"}
        }
        | {
            "workers needs either listen or queue": bool(workers.get("listen")) == bool(workers.get("queue")),
            "workers.listen must be HOST:PORT, with a port from 1 to 65534": workers.get("listen")
            and not (port.isdecimal() and 0 < int(port) < 65535),
            "workers.args must be a list of words": isinstance(workers.get("args"), str),
            "workers.listen needs FOCUS_QUEUE_TOKEN in the environment of this process": workers.get("listen")
            and not args
            and not os.environ.get("FOCUS_QUEUE_TOKEN"),
        },
    )


def for_training(workers: Workers) -> dict[str, Any]:
    """Returns the arguments of `Job` that connect the training's job to its workers."""
    return {
        "listen": workers.get("listen") or "",
        "queue": workers.get("queue") or "",
        "args": [str(word) for word in workers.get("args", ())],
    }


def for_evaluation(workers: Workers) -> dict[str, Any]:
    """Returns the arguments of `Job` that connect an evaluation to its own workers.

    A worker serves one job, and the training's job keeps running. So evaluations listen on the next port, or use the
    queue's name with `-eval`.
    """
    given = for_training(workers)
    if given["listen"]:
        host, _, port = given["listen"].rpartition(":")
        return given | {"listen": f"{host}:{int(port) + 1}"}
    if given["queue"]:
        other_nodes, comma, last = given["queue"].rpartition(",")
        url = urllib.parse.urlsplit(last)
        name = url.path.strip("/")
        return given | {"queue": other_nodes + comma + url._replace(path=f"/{name}-eval" if name else "/eval").geturl()}
    return given
