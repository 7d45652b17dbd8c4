"""Checks that focus notices a step of 1e-6 that has not reached a real vLLM, and that it wakes the server for one.

    python arrival.py URL STEP

The server must have the weights that it was started with. It ends with those of STEP.
"""

import http.client
import os
import re
import subprocess
import sys
import threading
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

url, step = sys.argv[1:]


def ask(method: str, route: str, body: bytes = b"") -> tuple[int, bytes]:
    with closing(http.client.HTTPConnection(url.removeprefix("http://"))) as connection:
        connection.request(method, route, body, {"Content-Type": "application/json"})
        reply = connection.getresponse()
        return reply.status, reply.read()


class LosesLoads(BaseHTTPRequestHandler):
    """Passes on every request but the load, for which it reports success."""

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, reply = (200, b"{}") if self.path == "/collective_rpc" else ask(self.command, self.path, body)
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(reply)))
        self.end_headers()
        self.wfile.write(reply)

    def do_GET(self) -> None:
        self.do_POST()


def expect(code: int, pattern: str, *arguments: str) -> None:
    done = subprocess.run(
        [os.environ["FOCUS"], *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False
    )
    print(done.stdout)
    assert done.returncode == code, done.returncode
    assert re.search(pattern, done.stdout), pattern
    assert "difference to the checkpoint" not in done.stdout, "the embedded engine has given a reference"


def update(address: str) -> list[str]:
    return [
        "weights",
        "examples/quickstart.yaml",
        step,
        "--version=step",
        "--set",
        f"policy={{kind: server, url: '{address}', model: tinylm}}",
    ]


proxy = ThreadingHTTPServer(("127.0.0.1", 0), LosesLoads)
threading.Thread(target=proxy.serve_forever, daemon=True).start()
expect(1, "the new weights have not arrived", *update(f"http://127.0.0.1:{proxy.server_port}"))

ask("POST", "/sleep?level=2")
expect(2, "is asleep", "doctor", url)
expect(0, r" ([1-9]\d*) of \1 sampled tensors are proven equal", *update(url))
assert b"false" in ask("GET", "/is_sleeping")[1]
