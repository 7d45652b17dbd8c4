"""Measures how long an update of the weights takes while one of three replicas hangs.

Each replica is a `focus serve` behind a proxy that can hold requests. FOCUS names the program.
"""

import argparse
import contextlib
import http.client
import os
import re
import statistics
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from focus_rollouts import Job

FOCUS = os.environ.get("FOCUS", "focus")
# The beginnings of the routes that hang.
ILLNESSES = {
    "answers nothing": ("/",),
    "answers /health, but no completion and no pause": ("/v1/completions", "/inference", "/pause", "/abort_requests"),
    "hangs while it loads": ("/collective_rpc",),
}


class Proxy(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, port: int) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.behind = port
        self.hanging: tuple[str, ...] = ()
        self.changed = threading.Condition()

    def hang(self, routes: tuple[str, ...]) -> None:
        with self.changed:
            self.hanging = routes
            self.changed.notify_all()


class Handler(BaseHTTPRequestHandler):
    server: Proxy

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        with self.server.changed:
            self.server.changed.wait_for(lambda: not self.path.startswith(self.server.hanging))
        link = http.client.HTTPConnection("127.0.0.1", self.server.behind)
        with contextlib.closing(link), contextlib.suppress(ConnectionError):
            link.request(self.command, self.path, body, {"Content-Type": "application/json"})
            answer = link.getresponse()
            data = answer.read()
            self.wfile.write(f"HTTP/1.0 {answer.status} X\r\nContent-Length: {len(data)}\r\n\r\n".encode() + data)

    do_GET = do_POST


@contextlib.contextmanager
def replica(log: Path) -> Iterator[Proxy]:
    with log.open("w") as out, subprocess.Popen([FOCUS, "serve", "--addr", "127.0.0.1:0"], stdout=out, stderr=out) as server:
        try:
            while not (found := re.search(r"http://127.0.0.1:(\d+)\D", log.read_text())):
                if server.poll() is not None:
                    raise RuntimeError(log.read_text())
                time.sleep(0.05)
            with Proxy(int(found[1])) as proxy:
                threading.Thread(target=proxy.serve_forever, daemon=True).start()
                yield proxy
        finally:
            server.kill()


class Training:
    def __init__(self, job: Job, checkpoint: Path) -> None:
        self.job, self.checkpoint, self.version = job, checkpoint, 0

    def step(self) -> float:
        """Returns the seconds of the update."""
        self.version += 1
        began = time.monotonic()
        self.job.update_weights(self.checkpoint, version=self.version)
        took = time.monotonic() - began
        self.job.batch(groups=2)
        return took

    def median(self, steps: int) -> float:
        return statistics.median(self.step() for _ in range(steps))


def measure(folder: Path, proxies: list[Proxy], illness: str, steps: int) -> str:
    """Returns a row of the table. The undisturbed updates come right before the disturbed ones."""
    checkpoint = folder / "quickstart" / "tinylm"
    urls = [f"http://127.0.0.1:{proxy.server_port}" for proxy in proxies]
    with Job(
        env="calculator",
        tasks={"count": 8 * steps},
        search={"size": 2},
        agent={"max_steps": 1, "max_tokens": 4},
        policy={"kind": "server", "urls": urls, "tokenizer": str(checkpoint)},
    ) as job:
        training = Training(job, checkpoint)
        calm = training.median(steps)
        proxies[0].hang(ILLNESSES[illness])
        first = training.step()
        later = [training.step() for _ in range(steps)]
    proxies[0].hang(())
    middle = statistics.median(later)
    return f"| {illness} | {calm:.2f} | {first:.0f} | {middle:.2f} | {max(later):.2f} | {middle / calm:.2f} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--steps", type=int, default=15, help="the updates of each median")
    steps = parser.parse_args().steps
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        subprocess.run([FOCUS, "new", "quickstart"], cwd=folder, check=True, capture_output=True)
        for illness in ILLNESSES:
            with contextlib.ExitStack() as stack:
                proxies = [stack.enter_context(replica(folder / f"server-{i}.log")) for i in range(3)]
                print(measure(folder, proxies, illness, steps), flush=True)


if __name__ == "__main__":
    main()
