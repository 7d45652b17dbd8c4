"""The processes of one night, and the script that lets its faults happen.

The script waits for moments that the processes report, never for the clock. Only suspensions and outages have a length.
"""

import contextlib
import json
import os
import queue
import random
import shutil
import signal
import socket
import socketserver
import sys
import threading
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

import model
import moments
import plan
import tokens
import trainer
from supervisor import Pod, send

Json = dict[str, Any]
HERE = Path(__file__).resolve().parent
SUSPENSION = model.TOOL_LIMIT + 3  # seconds
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
# A night fails if the trainer fails so often without a new step.
CRASH_LOOP = 30


class Failed(Exception):
    """The training needs a person."""


class Listener(socketserver.ThreadingTCPServer):
    """Holds the trainer at each of its moments, and another process only at the moment that the script awaits."""

    daemon_threads = True
    request_queue_size = 256

    def __init__(self) -> None:
        self.held: queue.Queue[Json] = queue.Queue()
        self.awaited: set[str] = set()
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request: Any, client_address: Any) -> None:
        with contextlib.suppress(ConnectionError, json.JSONDecodeError, KeyError):
            moment = json.loads(request.makefile().readline())
            if moment["name"] in ("tool", "update"):
                self.awaited.remove(moment["name"])  # it raises for all processes but the first
            moment["go"] = threading.Event()
            self.held.put(moment)
            moment["go"].wait()


class Night:
    """patience: The seconds without a new step after which the training counts as stuck."""

    def __init__(self, folder: Path, faults: list[plan.Fault], patience: float) -> None:
        self.folder, self.faults, self.patience = folder, faults, patience
        self.tasks = trainer.GROUPS * plan.steps(faults)
        self.frozen: set[str] = set()
        self.pods: list[Pod] = []
        self.listener = Listener()
        self.step = self.focus = self.failures_at_step = 0
        self.stepped = time.monotonic()
        self.workers: list[Pod] = []
        self.nodes: dict[str, Pod] = {}
        self.monitor_ports: list[int] = []
        self.reserved: list[socket.socket] = []

    def reserve_port(self) -> int:
        """Returns a port that no other program gets, also while its server is down. A server can still listen on it."""
        holder = socket.socket()
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        self.reserved.append(holder)
        return int(holder.getsockname()[1])

    def pod(self, name: str, *command: object) -> Pod:
        variables = {
            **os.environ,
            moments.VARIABLE: str(self.listener.server_address[1]),
            "NIGHT_WORKER": name,
            "FOCUS_QUEUE_TOKEN": "night",
            "FOCUS_PYTHON": sys.executable,
        }
        self.pods.append(Pod(name, list(map(str, command)), self.folder, variables))
        return self.pods[-1]

    def start(self) -> None:
        ports = [self.reserve_port(), self.reserve_port()]
        self.server_ports = list(ports)
        self.write_job(ports)
        self.servers = [self.pod(f"server-{i}", sys.executable, HERE / "mock_vllm.py", ports[i]) for i in range(2)]
        if any(fault.needs_nats for fault in self.faults):
            ports += self.start_nats()
            url = ",".join(f"nats://127.0.0.1:{port}" for port in ports[2:])
            meeting = "queue", url
        else:
            meeting = "listen", f"127.0.0.1:{self.reserve_port()}"
            url = f"nats://{meeting[1]}"
        self.wait_until(lambda: all(map(listens, ports)), "the servers start")
        self.trainer_command = sys.executable, HERE / "trainer.py", *meeting
        self.trainer = self.pod("trainer", *self.trainer_command)
        self.workers = [
            self.pod(name, os.environ["FOCUS"], "work", url, "--name", name, "--dir", name)
            for name in ("worker-0", "worker-1")
        ]

    def write_job(self, ports: list[int]) -> None:
        tokens.write_tokenizer(self.folder / "tokenizer", "none", pictures=False)
        model.save(self.folder / trainer.weights_folder(model.FIRST_WEIGHTS), model.FIRST_WEIGHTS)
        for name in "shop.py", "moments.py":
            shutil.copy(HERE / name, self.folder)
        rows = ({"prompt": f"Fetch parcel {number}.", "number": number} for number in range(self.tasks))
        (self.folder / "tasks.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
        job = {
            "tasks": "tasks.jsonl",
            "env": {
                "kind": "python",
                "path": "shop.py",
                "name": "Shop",
                "limits": {"call_time": f"{model.TOOL_LIMIT}s"},
            },
            "reward": {"kind": "python", "path": "shop.py", "name": "score"},
            "policy": {
                "kind": "server",
                "urls": [f"http://127.0.0.1:{at}" for at in ports],
                "tokenizer": "./tokenizer",
            },
            "search": {"size": 3},
            "agent": {"max_steps": 2, "max_tokens": 128},
            "python": {"workers": 1, "limit": "10m"},
            "run": {"concurrency": 6},
        }
        (self.folder / "job.yaml").write_text(json.dumps(job))

    def start_nats(self) -> list[int]:
        """Starts a cluster of three nodes, and returns their ports for clients."""
        ports, routes, self.monitor_ports = ([self.reserve_port() for _ in range(3)] for _ in range(3))
        urls = [f"nats://127.0.0.1:{port}" for port in routes]
        for i in range(3):
            name = f"nats-{i}"
            flags = ["-a", "127.0.0.1", "-p", ports[i], "-m", self.monitor_ports[i], "--auth", "night", "-n", name]
            flags += ["-js", "-sd", name, "--cluster_name", "night", "--cluster", urls[i], "--routes", ",".join(urls)]
            self.nodes[name] = self.pod(name, "nats-server", *flags)
        return ports

    def leader_of_tickets(self) -> Pod | None:
        """Returns the node whose loss hurts most."""
        for port in self.monitor_ports:
            with contextlib.suppress(OSError), DIRECT.open(f"http://127.0.0.1:{port}/jsz?streams=true") as answer:
                for account in json.load(answer).get("account_details", []):
                    for stream in account.get("stream_detail", []):
                        if "tickets" in stream["name"] and (name := stream.get("cluster", {}).get("leader")):
                            return self.nodes[name]
        return None

    def check_progress(self, awaited: str) -> None:
        if time.monotonic() - self.stepped > self.patience:
            raise Failed(f"stuck at step {self.step}, while the script waits until {awaited}")
        if not self.workers:  # only the servers have been started
            return
        if self.trainer.failures - self.failures_at_step > CRASH_LOOP:
            raise Failed(f"the trainer fails again and again at step {self.step}")
        # Workers end before the trainer does, but only after its last step.
        for pod in self.trainer, *self.workers:
            if pod.has_succeeded() and self.step <= plan.steps(self.faults):
                raise Failed(f"{pod.name} has exited with 0 at step {self.step}")

    def wait_until(self, condition: Callable[[], object], what: str) -> None:
        """Waits while the trainer is held at its next moment."""
        while not condition():
            self.check_progress(what)
            time.sleep(0.05)

    def next_moment(self, awaited: str) -> Json | None:
        """Returns a moment at which a process is held, if one comes soon."""
        self.check_progress(awaited)
        try:
            moment = self.listener.held.get(timeout=0.05)
        except queue.Empty:
            return None
        self.focus = moment.get("focus", self.focus)
        if moment.get("step", 0) > self.step:
            self.step, self.stepped, self.failures_at_step = moment["step"], time.monotonic(), self.trainer.failures
        return moment

    def train_until(self, condition: Callable[[], object], what: str) -> None:
        while not condition():
            if moment := self.next_moment(what):
                moment["go"].set()

    def train_for(self, steps: int) -> None:
        goal = self.step + steps
        self.train_until(lambda: self.step >= goal, f"step {goal} begins")

    def train_until_idle(self) -> None:
        """On a busy machine it may return too early, which only makes the next fault milder."""
        last = time.monotonic()
        while time.monotonic() - last < model.TOOL_LIMIT / 3:
            if moment := self.next_moment("the trainer waits"):
                moment["go"].set()
                last = time.monotonic()

    def hold_at(self, name: str) -> Json:
        """Lets the training go on until a process is at this moment."""
        self.listener.awaited.add(name)
        while True:
            moment = self.next_moment(f"the moment {name!r} comes")
            if moment and moment["name"] == name:
                return moment
            if moment:
                moment["go"].set()

    def victims(self, target: str, moment: Json, draw: random.Random) -> list[Pod]:
        if target == "nats":
            self.wait_until(self.leader_of_tickets, "the tickets have a leader")
            return [self.leader_of_tickets() or self.nodes["nats-0"]]
        worker = next((one for one in self.workers if one.name == moment.get("worker")), draw.choice(self.workers))
        return {"worker": [worker], "servers": self.servers, "servers and worker": [*self.servers, worker]}.get(
            target, [self.trainer]
        )

    def strike(self, fault: plan.Fault, draw: random.Random) -> None:
        moment = self.hold_at(fault.moment)
        print(f"step {self.step}: {fault}", flush=True)
        if fault.action in plan.ILLNESSES:
            self.sicken(fault.action, moment, draw)
            return
        pods = self.victims(fault.target, moment, draw)
        self.wait_until(lambda: all(pod.pids() for pod in pods), "the victims run")
        if (fault.target, fault.moment) == ("servers", "tool"):
            self.train_until_idle()  # the trainer now waits for this rollout, so it sends no weights
        pids = [pid for pod in pods for pid in pod.pids()]
        if fault.target == "focus":
            pids = [pid for pid in pids if pid == self.focus]
        match fault.action, fault.target:
            case "raise", _:
                (self.folder / "out-of-memory").touch()
            case "suspend", _:
                self.suspend(pids, moment)
            case "replace", _:
                self.replace_trainer(pids, moment)
            case "restart", "focus":
                send(pids, signal.SIGTERM)
            case "restart", _:
                for pod in pods:
                    pod.is_evicted = True
                    pod.process.terminate()
            case "kill", "trainer":  # as the kernel does when memory is short: focus lives on for a moment
                self.trainer.process.kill()
            case "kill", "nats":
                pods[0].has_machine.clear()
                send(pids, signal.SIGKILL)
            case "kill", "servers and worker":
                self.join_in_outage(pods[-1], pids, moment)
            case _:
                send(pids, signal.SIGKILL)
        moment["go"].set()
        # The training must go on without a lost node. One step alone could live on groups that were ready before.
        self.train_for(3 if fault.target == "nats" else 1)
        for pod in pods:
            pod.has_machine.set()

    def sicken(self, illness: str, moment: Json, draw: random.Random) -> None:
        """The training must go on without one replica, which must get the weights without an update once it is healed."""
        sick, healthy = draw.sample(self.server_ports, 2)
        # An earlier fault may have left a replica without the weights.
        self.wait_until(lambda: all(map(listens, self.server_ports)), "the servers start")
        self.wait_until(lambda: tell(sick) == tell(healthy), "the replicas agree")
        tell(sick, illness=illness)
        moment["go"].set()
        self.train_for(2)
        held = self.hold_at("updated")
        tell(sick, illness="")
        self.wait_until(lambda: tell(sick) == tell(healthy), "the healed replica has the newest weights")
        held["go"].set()

    def suspend(self, pids: list[int], moment: Json) -> None:
        send(pids, signal.SIGSTOP)
        # On a busy machine, the call may have used up its time before the signal.
        if moment["name"] == "tool" and time.monotonic() - moment["began"] < model.TOOL_LIMIT / 4:
            self.frozen.add(moment["ticket"])
        holds_call = any(pod.name == moment.get("worker") and pod.process.pid in pids for pod in self.workers)
        if not holds_call:
            self.frozen.discard(moment.get("ticket", ""))
            moment["go"].set()
        time.sleep(SUSPENSION)
        send(pids, signal.SIGCONT)
        time.sleep(0.5)  # the call's timer fires before its answer comes

    def replace_trainer(self, pids: list[int], moment: Json) -> None:
        """The trainer's machine seems lost, so another trainer starts. Then the first one comes back, and must stop."""
        older = self.trainer
        older.has_machine.clear()
        send(pids, signal.SIGSTOP)
        moment["go"].set()
        (self.folder / "run" / "LOCK").unlink()  # the lock of another host is not seen
        self.trainer, self.failures_at_step = self.pod("trainer-again", *self.trainer_command), 0
        self.train_for(1)
        newer = self.hold_at("batch")
        send(pids, signal.SIGCONT)
        self.train_until(lambda: older.process.poll() is not None, "the older trainer stops")
        if older.process.returncode == 0:
            raise Failed("the older trainer has exited with 0")
        older.close()
        newer["go"].set()

    def join_in_outage(self, worker: Pod, pids: list[int], moment: Json) -> None:
        for server in self.servers:
            server.has_machine.clear()
        before = worker.process
        send(pids, signal.SIGKILL)
        moment["go"].set()
        self.wait_until(lambda: worker.process is not before, "the worker starts again")
        time.sleep(2)
        for server in self.servers:
            server.has_machine.set()

    def play(self, seed: int) -> None:
        self.start()
        draw = random.Random(seed)
        self.hold_at("step")["go"].set()
        for fault in self.faults:
            self.strike(fault, draw)
        self.gather_workers()
        self.train_until(self.trainer.has_succeeded, "the trainer ends")
        self.wait_until(lambda: all(worker.has_succeeded() for worker in self.workers), "the workers end")

    def gather_workers(self) -> None:
        """Holds the trainer at its end until both workers have joined it. One that is away would wait for another job."""
        while (held := self.hold_at("step"))["step"] <= plan.steps(self.faults):
            held["go"].set()
        metrics = self.folder / "run" / "metrics.jsonl"
        seen = metrics.stat().st_size

        def have_joined() -> bool:
            lines = metrics.read_bytes()[seen:].split(b"\n")[1:-1]
            workers = json.loads(lines[-1]).get("workers", []) if lines else []
            up = {one["name"] for one in workers if one["state"] == "up"}
            # The coordinator also counts a worker as up that has just died.
            return all(pod.name in up and " runs " in pod.said_since_start() for pod in self.workers)

        self.wait_until(have_joined, "both workers have joined")
        held["go"].set()

    def close(self) -> None:
        for pod in self.pods:
            pod.close()
        for holder in self.reserved:
            holder.close()
        self.listener.shutdown()
        self.listener.server_close()


def tell(port: int, **order: str) -> object:
    """Sends an order to the mock of a server, and returns which weights it has and whether it is paused."""
    with DIRECT.open(f"http://127.0.0.1:{port}/night", json.dumps(order).encode()) as answer:
        return json.load(answer)


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
