"""Notes which services a step calls. If one of them fails, only a step that has called it too can show that it is up."""

from __future__ import annotations

import functools
import sys
from typing import Any

from .calls import FRAME

MAX_SERVICES = 16  # of one step; a crawler can call any number


@functools.cache
def watch() -> None:
    """Starts to note the services, once for each process."""
    sys.addaudithook(audit)


def audit(event: str, args: tuple[Any, ...]) -> None:
    # urllib and requests show each request. Other clients, such as httpx, show only a new connection.
    if event not in ("http.client.send", "socket.connect"):
        return
    frame = FRAME.get(None)
    if frame is None or frame["op"] != "step":
        return
    address = args[1] if event == "socket.connect" else (getattr(args[0], "host", ""), getattr(args[0], "port", 0))
    if isinstance(address, tuple) and len(address) > 1:
        service = f"{address[0]}:{address[1]}"
        others = [other for other in frame.get("services", []) if other != service]
        frame["services"] = [*others, service][-MAX_SERVICES:]
