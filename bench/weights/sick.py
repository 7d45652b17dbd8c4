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
    command = [FOCUS, "serve", "--addr", "127.0.0.1:0"]
    with log.open("w") as out, subprocess.Popen(command, stdout=out, stderr=out) as server:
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
    def __init__(self, job: Job, checkpoint: Path, proxies: list[Proxy]) -> None:
        self.job, self.checkpoint, self.proxies = job, checkpoint, proxies
        self.version = 0

    def step(self) -> float:
        """Returns the seconds of the update."""
        self.version += 1
        began = time.monotonic()
        self.job.update_weights(self.checkpoint, version=self.version)
        took = time.monotonic() - began
        self.job.batch(groups=2)
        return took


@contextlib.contextmanager
def training(folder: Path, name: str) -> Iterator[Training]:
    checkpoint = folder / "quickstart" / "tinylm"
    with contextlib.ExitStack() as stack:
        proxies = [stack.enter_context(replica(folder / f"{name}-{i}.log")) for i in range(3)]
        urls = [f"http://127.0.0.1:{proxy.server_port}" for proxy in proxies]
        job = Job(
            env="calculator",
            tasks={"count": 1000},
            search={"size": 2},
            agent={"max_steps": 1, "max_tokens": 4},
            policy={"kind": "server", "urls": urls, "tokenizer": str(checkpoint)},
        )
        stack.callback(proxies[0].hang, ())
        started = Training(stack.enter_context(job), checkpoint, proxies)
        started.step()
        yield started


def measure(calm: Training, sick: Training, illness: str, steps: int) -> str:
    """Returns a row of the table. The two trainings take turns, so other load on the machine hits both alike."""
    sick.proxies[0].hang(ILLNESSES[illness])
    first = sick.step()
    pairs = [(calm.step(), sick.step()) for _ in range(steps)]
    undisturbed, later = map(statistics.mean, zip(*pairs))
    return f"| {illness} | {first:.0f} s | {later:.2f} s | {undisturbed:.2f} s | {later / undisturbed:.2f} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--steps", type=int, default=15, help="the updates of each mean")
    steps = parser.parse_args().steps
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        subprocess.run([FOCUS, "new", "quickstart"], cwd=folder, check=True, capture_output=True)
        with training(folder, "calm") as calm:
            for illness in ILLNESSES:
                with training(folder, "sick") as sick:
                    print(measure(calm, sick, illness, steps), flush=True)


if __name__ == "__main__":
    main()
