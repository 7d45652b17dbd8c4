"""Breaks a cluster while it plays. The run must then have the digest of one machine.

    python bench/cluster/faults.py                    lists the scenarios
    python bench/cluster/faults.py SCENARIO QUEUE     plays one

The gate holds rollouts, so each fault hits known tasks, however slow the machine is.
"""

import re
import shutil
import socket
import sys
import time
from signal import SIGCONT, SIGKILL, SIGSTOP

from cluster import FOCUS, Cluster, verify
from gate import ADDRESS, Gate
from hosts import PATIENCE, Process, isolate, partition, run, until

TASKS, SIZE, ROOM = 16, 2, 4  # a worker has room for two tasks
EARLY, LAST = 4, TASKS - 1  # the early tasks end before the fault


class Trial(Cluster):
    def prepare(self, tasks: int = TASKS, reply: int = 16) -> None:
        self.gate = Gate()
        self.write_job("Gated", tasks=tasks, size=SIZE, concurrency=ROOM, reply=reply, gate=ADDRESS)
        self.want = self.play_alone()
        assert (self.want["rollouts"], self.want["failed"], self.want["unscored"]) == (tasks * SIZE, 0, 0), self.want
        print("digest of one machine:", self.want["digest"], flush=True)

    def begin(self) -> tuple[Process, Process]:
        """Returns the workers w1 and w2, when the early tasks are finished and both are full with others."""
        self.prepare()
        arrivals: dict[int, int] = {}  # the queue need not keep the order of the tasks
        self.gate.allow(lambda host, task: arrivals.setdefault(task, len(arrivals)) < EARLY)
        workers = self.start_worker("w1"), self.start_worker("w2")
        self.start_owner()
        until("both workers are full", lambda: len(self.gate.held("w1")) == len(self.gate.held("w2")) == ROOM)
        self.await_groups(EARLY)
        return workers

    def await_groups(self, groups: int) -> None:
        until(f"the owner has {groups} groups", lambda: self.progress()["rollouts"] >= groups * SIZE)

    def await_task(self, host: str, task: int) -> None:
        until(f"{host} plays task {task}", lambda: task in self.gate.seen(host))

    def take_over(self) -> None:
        """Lets w2 finish all tasks but the last. It must play those of w1 within a minute."""
        lost, began = set(self.gate.held("w1")), time.monotonic()
        assert lost and lost.isdisjoint(self.gate.seen("w2"))
        self.gate.allow(lambda host, task: host == "w2" and task != LAST)
        until(f"w2 plays the tasks {lost} of w1", lambda: lost <= set(self.gate.seen("w2")), seconds=60)
        print(f"the tasks of w1 played on w2 after {time.monotonic() - began:.1f} s")
        self.await_groups(TASKS - 1)

    def come_back(self, w1: Process, w2: Process) -> None:
        """Leaves the last task to w1, so that the owner still runs when w1 sends its late groups."""
        w2.terminate()
        w2.wait(PATIENCE)
        self.await_task("w1", LAST)
        self.finish(w1)

    def go_on(self, *workers: Process) -> None:
        """Keeps four tasks from ending until both workers play some, so both must have found the owner again."""
        late = range(TASKS - 4, TASKS)
        self.gate.allow(lambda host, task: task not in late)
        until("both workers play new tasks", lambda: all(max(self.gate.seen(host)) in late for host in ("w1", "w2")))
        self.finish(*workers)

    def finish(self, *workers: Process) -> None:
        self.gate.allow(lambda host, task: True)
        for process in (self.owner.started[-1], *workers):
            process.succeeds()
        got = verify(self.run)
        for key in ("state", "groups", "rollouts", "samples", "digest"):
            assert got[key] == self.want[key], f"{key} is {got[key]}, but {self.want[key]} on one machine"
        assert self.manifest()["counts"]["rollouts"] == self.progress()["rollouts"] == got["rollouts"], (
            "the counts are not those of the rows"
        )
        assert len(self.gate.seen("owner")) == got["rollouts"], "the owner has played more than the run on one machine"


def worker_killed(t: Trial) -> None:
    _, w2 = t.begin()
    t.host("w1").signal(SIGKILL)
    t.take_over()
    t.finish(w2)


def worker_frozen(t: Trial) -> None:
    w1, w2 = t.begin()
    t.host("w1").signal(SIGSTOP)
    t.take_over()
    t.gate.spoil("w1")
    t.host("w1").signal(SIGCONT)
    t.come_back(w1, w2)


def worker_frozen_until_the_end(t: Trial) -> None:
    w1, w2 = t.begin()
    t.host("w1").signal(SIGSTOP)
    t.take_over()
    t.finish(w2)
    t.host("w1").signal(SIGCONT)
    w1.succeeds()


def worker_cut_off(t: Trial) -> None:
    w1, w2 = t.begin()
    with partition(t.host("w1"), t.queue):
        t.take_over()
        t.gate.spoil("w1")
    t.come_back(w1, w2)


def worker_killed_while_sending(t: Trial) -> None:
    t.prepare(tasks=1, reply=100_000)
    t.gate.allow(lambda host, task: False)
    t.start_owner()
    t.start_worker("w1")
    until("w1 plays the task", lambda: len(t.gate.held("w1")) == SIZE)
    w1 = t.host("w1")
    w1.start("sh", "-c", "tc qdisc add dev eth0 root tbf rate 1mbit burst 32k latency 1s").succeeds()
    before = w1.traffic()[1]
    t.gate.spoil("w1")
    until("w1 has sent more than one message of the group", lambda: w1.traffic()[1] - before > 1_300_000)
    run("ip link set dev w1 down")  # or the kernel sends what is in its buffers
    w1.signal(SIGKILL)
    t.finish(t.start_worker("w2"))


def worker_restarted(t: Trial) -> None:
    t.prepare(tasks=2)
    t.gate.allow(lambda host, task: False)
    t.start_owner()
    w1 = t.start_worker("w1")
    until("w1 has all replies", lambda: len(t.gate.held("w1")) == ROOM)
    until("some are on its disk", lambda: any(log.stat().st_size > 500 for log in t.host("w1").disk.rglob("replies/*")))
    t.host("w1").signal(SIGKILL)
    w1.wait()
    w1 = t.start_worker("w1")
    t.finish(w1)
    assert re.search(r"; [1-8] repl\w+ from the log", w1.said())


def task_kills_workers(t: Trial) -> None:
    t.prepare(tasks=2)
    t.gate.allow(lambda host, task: False)
    owner = t.start_owner()
    for name in ("w1", "w2", "w3", "w4"):
        t.start_worker(name)
        t.await_task(name, 0)
        t.host(name).signal(SIGKILL)
        t.gate.allow(lambda host, task: task != 0)
    t.start_worker("w5")
    owner.succeeds()
    assert verify(t.run)["state"] == "complete"
    assert t.progress()["scored"] == SIZE and t.progress()["rollouts_failed"] and "worker_died" in owner.said()


def owner_killed(t: Trial) -> None:
    workers = t.begin()
    until("the owner has committed groups", lambda: t.manifest()["shards"])
    t.gate.allow(lambda host, task: task < 2 * EARLY)
    until("both workers are full again", lambda: len(t.gate.held("w1")) == len(t.gate.held("w2")) == ROOM)
    t.owner.signal(SIGKILL)
    t.owner.started[-1].wait()
    t.gate.allow(lambda host, task: host == "w1" and task < 3 * EARLY)  # w1 finishes groups that nobody takes
    t.start_owner("--resume")
    t.go_on(*workers)


def owner_cut_off(t: Trial) -> None:
    workers = t.begin()
    with partition(t.owner, t.queue):
        t.gate.allow(lambda host, task: host == "w1" and task < 2 * EARLY)
        until("the owner misses the queue", lambda: "the queue does not answer" in t.owner.started[-1].said())
    t.go_on(*workers)


def queue_killed(t: Trial) -> None:
    workers = t.begin()
    t.queue.signal(SIGKILL)
    t.queue.started[-1].wait()
    t.gate.allow(lambda host, task: host == "w1" and task < 2 * EARLY)
    t.start_queue()
    t.go_on(*workers)


def queue_loses_its_disk(t: Trial) -> None:
    _, w2 = t.begin()
    t.queue.signal(SIGKILL)
    t.queue.started[-1].wait()
    t.host("w1").signal(SIGKILL)  # now only the owner knows of its tasks
    shutil.rmtree(t.queue.disk / "store")
    t.start_queue()
    t.finish(w2)


def wrong_token(t: Trial) -> None:
    workers = t.begin()
    host = t.host("w3")
    for token in ("another-token", ""):
        refused = host.start(FOCUS, "work", t.url, "--unencrypted", FOCUS_QUEUE_TOKEN=token)
        assert refused.wait(PATIENCE) > 0 and "FOCUS_QUEUE_TOKEN" in refused.said()
    assert not t.gate.seen("w3") and not list(host.disk.rglob("envs.py"))
    with socket.create_connection((t.queue.address, 4222), PATIENCE) as plain, plain.makefile() as lines:
        plain.sendall(b"CONNECT {}\r\nPING\r\n")  # `focus work` does not even try without a token
        assert lines.readline().startswith("INFO") and lines.readline().startswith("-ERR 'Auth")
    w3 = t.start_worker("w3")
    until(
        "w3 gets files and tasks with the right token", lambda: t.gate.seen("w3") and list(host.disk.rglob("envs.py"))
    )
    t.finish(*workers, w3)


WITH_ANY_QUEUE = [worker_killed, worker_frozen, worker_cut_off, worker_killed_while_sending, owner_killed, wrong_token]
SCENARIOS = {f"{play.__name__} embedded": play for play in [task_kills_workers, *WITH_ANY_QUEUE, worker_restarted]}
SCENARIOS |= {
    f"{play.__name__} separate": play
    for play in [owner_cut_off, worker_frozen_until_the_end, *WITH_ANY_QUEUE, queue_killed, queue_loses_its_disk]
}

if __name__ == "__main__":
    if scenario := SCENARIOS.get(" ".join(sys.argv[1:])):
        isolate()
        with Trial(queue=sys.argv[2]) as trial:
            scenario(trial)
    else:
        print(*SCENARIOS, sep="\n")
        sys.exit(len(sys.argv) > 1)
