"""Keeps the packages from the network. Python imports it at its start, so it also acts in focus's workers."""

import multiprocessing
import sys

LOOPBACK = "127.0.0.1"


def refuse_network(event: str, arguments: tuple[object, ...]) -> None:
    """Raises before a name is looked up or a packet is sent."""
    if event in ("urllib.Request", "socket.getaddrinfo", "socket.gethostbyname"):
        target = arguments[0]
    elif event in ("socket.connect", "socket.sendto") and isinstance(arguments[1], tuple):
        target = arguments[1][0]
    else:
        return
    if target != LOOPBACK:
        raise OSError(f"this test is offline, and does not ask {target}")


sys.addaudithook(refuse_network)
# SkyRL-Gym's `lcb` gives a new process a local function. That needs the start method of Python 3.13 and earlier.
multiprocessing.set_start_method("fork")
