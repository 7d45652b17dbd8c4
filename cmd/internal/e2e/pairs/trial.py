"""Plays one job in its mode, and hands all that focus returns to the checks.

No verdict depends on time. The waits only make it likely that a kill or an update hits rollouts that are under way.
"""

import itertools
import json
import os
import random
import signal
import socket
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, chdir, contextmanager, suppress
from dataclasses import replace
from pathlib import Path

import check_figures
import check_readers
import check_typed
import focus_rollouts
import jobs
import oracle
from features import Features
from findings import Findings
from objects import with_objects
from rollouts import SOLVED_ABOVE, Run, read_rows
from server import TEACHER_WEIGHTS, Json, Sampled, Server

FOCUS = os.path.abspath(os.environ["FOCUS"])
HUNG_AFTER = 600  # seconds
LONGEST_DELAY = 0.02  # seconds
STANDSTILL = 1.3  # seconds; focus takes a gap of more than one second for a standstill
ONE_AT_A_TIME = "--set=run.concurrency=1"


@contextmanager
def reserved_address() -> Iterator[str]:
    """Yields an address at which focus can listen. Linux gives its port to nobody who asks for a free one."""
    with socket.socket() as holder:
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{holder.getsockname()[1]}"


@contextmanager
def working_for(address: str, *flags: str) -> Iterator[None]:
    """Runs a worker in an empty folder."""
    home = tempfile.mkdtemp(dir=Path.cwd(), prefix=".worker")
    variables = {**os.environ, "XDG_CACHE_HOME": home, "TMPDIR": home}
    with open(home + "/log", "w") as log:
        process = subprocess.Popen(
            [FOCUS, "work", "nats://" + address, *flags], cwd=home, env=variables, stdout=log, stderr=log
        )
        try:
            yield
        finally:
            process.kill()
            process.wait()


def signal_children(number: int) -> None:
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with suppress(FileNotFoundError, ProcessLookupError):  # it has ended
            parent = int(Path("/proc", pid, "stat").read_bytes().rpartition(b")")[2].split()[1])
            if parent == os.getpid():
                os.kill(int(pid), number)


def stand_still() -> None:
    """Suspends the job and its worker, as a scheduler does. This process has no other children."""
    signal_children(signal.SIGSTOP)
    time.sleep(STANDSTILL)
    signal_children(signal.SIGCONT)


class Trial(ExitStack):
    """A job with its mock servers. Until it is closed, this process works in its folder, and writes errors to stderr.txt."""

    def __init__(self, features: Features, seed: int, folder: Path) -> None:
        super().__init__()
        self.features = features
        self.seed = seed
        self.found = Findings()
        self.policy = self.enter_context(Server(features))
        teacher = self.enter_context(Server(features, TEACHER_WEIGHTS))
        self.job = jobs.write(features, seed, folder, self.policy.url, teacher.url)
        if features["outages"] == "standstill":
            requests = itertools.count()
            self.policy.at_request = lambda: stand_still() if next(requests) == seed % 24 else None
        self.enter_context(chdir(folder))
        saved = os.dup(2)
        self.callback(os.close, saved)
        self.callback(os.dup2, saved, 2)
        with open("stderr.txt", "a") as log:
            os.dup2(log.fileno(), 2)

    def focus(self, *args: str) -> str:
        return subprocess.check_output([FOCUS, *args], text=True, timeout=HUNG_AFTER)

    def report(self, *args: str) -> Json:
        return dict(json.loads(self.focus(*args, "--json")))

    @contextmanager
    def worker(self) -> Iterator[str]:
        """Runs a worker, if the job has one. Yields the address for the owner, or ""."""
        if self.features["workers"] == "no":
            yield ""
            return
        with reserved_address() as address, working_for(address):
            yield address

    @contextmanager
    def run_command(self) -> Iterator[list[str]]:
        with self.worker() as address:
            yield ["run", "job.yaml", "--out", "run", *(["--listen", address] if address else [])]

    def run(self, *flags: str) -> Json:
        with self.run_command() as command:
            return self.report(*command, *flags)

    def run_until_killed(self, replies: int) -> None:
        """Holds back one of the job's replies, and kills the job meanwhile."""
        numbers = itertools.count()
        held, killed = threading.Event(), threading.Event()

        def hold() -> None:
            if next(numbers) == self.seed % replies:
                held.set()
                killed.wait()

        self.policy.during_reply = hold
        with self.run_command() as command, subprocess.Popen([FOCUS, *command], stdout=subprocess.DEVNULL) as process:
            for _ in range(HUNG_AFTER):
                if held.wait(1) or process.poll() is not None:
                    break
            self.found.need("the run to kill asks too little", held.is_set())
            time.sleep(1.2)  # the other rollouts go on, and their replies reach the log
            process.kill()
        killed.set()
        self.found.met["kills"] += 1

    def run_again(self) -> Json:
        """Plays the job without a break, and then in its mode."""
        first = self.report("run", "job.yaml", "--out", "first")
        asked = len(self.policy.record)
        if self.features["mode"] == "resume":
            self.run_until_killed(asked)
            again = self.run("--resume")
        else:
            again = self.run("--reuse", "first")
            self.found.equal("replies after --reuse", self.needed(self.policy.record[asked:]), [])
        self.found.equal("digest", again["verified"]["digest"], first["verified"]["digest"])
        return again

    def needed(self, answers: list[Sampled]) -> list[str]:
        """Leaves out the summaries that no row has. Such a request was cancelled, so the log lacks its reply."""
        if self.features["background"] != "no":
            stored = {h for turn in Run(self.job, read_rows(Path("run"))).turns for h in turn.hashes}
            answers = [answer for answer in answers if not answer.fold or answer.hashes[0] in stored]
        return [answer.text for answer in answers]

    def run_on_two_workers(self) -> Json:
        """Each worker plays one rollout at a time. The first reply waits for a second request, so that the other one gets a task too."""
        numbers = itertools.count()
        both = threading.Event()

        def meet() -> None:
            if next(numbers):
                both.set()
            both.wait(10)

        self.policy.during_reply = meet
        with reserved_address() as address, working_for(address, ONE_AT_A_TIME), working_for(address, ONE_AT_A_TIME):
            return self.report("run", "job.yaml", "--out", "two", "--listen", address)

    def repeat(self) -> None:
        """Plays the job in its mode, with delays, one rollout at a time, and on two workers. All must have one digest."""
        want = self.run_again()["verified"]["digest"]
        self.checked_run()
        self.policy.during_reply = lambda: time.sleep(random.uniform(0, LONGEST_DELAY))
        delayed = self.report("run", "job.yaml", "--out", "delayed")
        self.found.equal("digest with random delays", delayed["verified"]["digest"], want)
        self.policy.during_reply = lambda: None
        processes = 1 if jobs.splits_groups(self.features, self.seed) else 2  # the number that the job does not have
        alone = self.report("run", "job.yaml", "--out", "alone", ONE_AT_A_TIME, f"--set=python.workers={processes}")
        self.found.equal("digest at another concurrency", alone["verified"]["digest"], want)
        self.found.equal("digest with two workers", self.run_on_two_workers()["verified"]["digest"], want)
        if self.features["mode"] == "reuse":
            self.found.equal(
                "digest after --reuse of longer replies", self.reuse_unlimited()["verified"]["digest"], want
            )

    def reuse_unlimited(self) -> Json:
        """Plays and checks a job of one source without agent.max_tokens. Then plays it as it is, with those replies."""
        limits = {key: value for key, value in self.job.keys["agent"].items() if key != "max_tokens"}
        Path("unlimited.yaml").write_text(json.dumps(self.job.keys | {"agent": limits}))
        self.policy.record.clear()
        self.report("run", "unlimited.yaml", "--out", "unlimited")
        whole_window = self.job.sources["a"] | {"agent": limits | {"max_tokens": self.job.window}}
        run = Run(replace(self.job, sources={"a": whole_window}), read_rows(Path("unlimited")))
        oracle.check(self.found.at("without max_tokens"), run, list(self.policy.record))
        self.found.met["replies that --reuse cuts"] += sum(turn.length > jobs.REPLY_TOKENS for turn in run.turns)
        return self.report("run", "job.yaml", "--out", "limited", "--reuse", "unlimited")

    def train(self) -> tuple[list[check_readers.Batch], check_readers.Batch | None]:
        """Takes batches one step off-policy, and changes the weights while replies are under way.

        Returns those batches, and then the result of `train_across_updates`.
        """
        self.policy.during_reply = lambda: time.sleep(check_figures.TRAINING_PAUSE)
        batches = []
        with ExitStack() as stack:
            address = stack.enter_context(self.worker())
            has_objects = not address and self.seed % 3 > 0
            self.found.met["jobs with objects"] += has_objects
            written = with_objects(self.job.keys) if has_objects else "job.yaml"
            staleness = 0 if self.job.remembers else 1
            job = stack.enter_context(
                focus_rollouts.Job(written, out="run", max_staleness=staleness, program=FOCUS, listen=address)
            )
            watchdog = threading.Timer(HUNG_AFTER, job.close)
            watchdog.start()
            stack.callback(watchdog.cancel)
            with suppress(focus_rollouts.NoTasksLeft):  # a filter can drop most groups
                for step in range(1, jobs.TRAINING_STEPS + 1):
                    batch = job.batch(groups=jobs.BATCH_GROUPS)
                    batches.append(([dict(row) for row in batch.rows()], batch.metrics))
                    self.update(job)
            return batches, self.train_across_updates(job)

    def update(self, job: focus_rollouts.Job) -> None:
        time.sleep(0.06)
        with job.paused(version=self.policy.weights + 1):
            self.policy.weights += 1

    def train_across_updates(self, job: focus_rollouts.Job) -> check_readers.Batch | None:
        """Plays each task in a call of its own, as an asynchronous trainer does, and records them as one step.

        Returns None for a job with a state, which focus must refuse.
        """
        tasks = [
            (json.loads(line), name if self.features["mix"] != "no" else "")
            for name in self.job.sources
            for line in Path(f"{name}.jsonl").read_text().splitlines()
        ]
        if self.features["start"] != "no" or self.features["credit"] == "python" or self.job.remembers:
            try:
                job.play([tasks[0][0]], source=tasks[0][1], across_updates=True)
            except focus_rollouts.JobError as error:
                self.found.need("refusal across updates", "train synchronously" in str(error), error)
            else:
                self.found.need("a state across updates", False)
            return None
        with ThreadPoolExecutor(len(tasks)) as threads:
            calls = [threads.submit(job.play, [row], source=source, across_updates=True) for row, source in tasks]
            while self.policy.weights < jobs.LAST_VERSION:
                self.update(job)
            batch = focus_rollouts.Batch.join(call.result() for call in calls)
        return [dict(row) for row in batch.rows()], job.record_step(batch)

    def checked_run(self) -> Run:
        run = Run(self.job, read_rows(Path("run")))
        oracle.check(self.found, run, list(self.policy.record))
        return run

    def play(self) -> None:
        mode = self.features["mode"]
        if mode == "train":
            batches, across = self.train()
            run = self.checked_run()
            check_readers.check_batches(self.found, run, batches)
            if across:
                check_readers.check_step_across_updates(self.found, run, across)
        else:
            summary = self.run() if mode == "run" else self.run_again()
            run = self.checked_run()
            check_readers.check_summary(self.found, run, summary, self.policy.record)
        check_readers.check_inspect(self.found, run, self.report("inspect", "run"))
        self.inspect_notes(run)
        check_figures.check(self.found, run, focus_rollouts.Run("run"))
        check_readers.check_description(self.found, run, json.loads(self.focus("job", "job.yaml", "--describe")))
        check_typed.check(self.found, run, Path("run"))
        check_readers.check_packs(self.found, run, Path("run"))
        if check_readers.has_targets(run):
            self.export(run)
        if mode == "run":
            self.evaluate()
        self.found.met["outages"] += len(list(Path(jobs.OUTAGES).glob("*")))

    def inspect_notes(self, run: Run) -> None:
        """Checks the rollout with the most notes. `check_typed` compares its episode with the oracle's."""
        if not any(turn.fold for turn in run.turns):
            return
        episodes = list(focus_rollouts.Run("run").episodes())
        episode = max(episodes, key=lambda e: (len(e.notes), str(e.rollout_id)))
        listed = json.loads(self.focus("inspect", "run", str(episode.rollout_id), "--notes", "--json"))
        self.found.equal("notes of inspect", [n["text"] for n in listed if not n["rejected"]], episode.notes)

    def export(self, run: Run) -> None:
        command = ["export", "run", "--reward", f">{SOLVED_ABOVE}"]
        check_readers.check_export(self.found, run, self.focus(*command), notes=False)
        if any(turn.fold for turn in run.turns):
            check_readers.check_export(self.found, run, self.focus(*command, "--notes"), notes=True)

    def evaluate(self) -> None:
        self.policy.record.clear()
        report = self.report("eval", "job.yaml", "--rollouts", str(check_readers.EVAL_ROLLOUTS), "--out", "eval")
        job = replace(
            self.job,
            features={**self.features, "search": "group", "teacher": "no", "value": "no"},
            keys={**self.job.keys, "credit": {}},
        )
        run = Run(job, read_rows(Path("eval")))
        found = self.found.at("eval")
        oracle.check_rollouts(found, run, self.policy.record)
        check_readers.check_eval(found, run, report)

    def expect_refusal(self) -> None:
        ended = subprocess.run(
            [FOCUS, "run", "job.yaml", "--out", "run"], stdout=subprocess.DEVNULL, timeout=HUNG_AFTER, check=False
        )
        self.found.equal("exit code and replies of a refused job", (ended.returncode, len(self.policy.record)), (2, 0))
