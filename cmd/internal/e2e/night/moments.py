"""How the processes of a night tell its script where they are. The script can hold a process there."""

import json
import os
import socket

VARIABLE = "NIGHT_SCRIPT_PORT"


def reach(moment: str, **facts: object) -> None:
    """Returns when the script lets this process go on."""
    with socket.create_connection(("127.0.0.1", int(os.environ[VARIABLE]))) as script:
        script.sendall(json.dumps({"name": moment, **facts}).encode() + b"\n")
        script.recv(1)
