"""Refusals, outages, signals and kills. No sandbox may be left, which the folder of the provider shows."""

import contextlib
import os
import signal
import socket
import subprocess

from jobs import KEY, OPTION, JobTest
from test_rewards import TERMINAL, row
from waiting import wait_until


class Faults(JobTest):
    def job(self, command="echo 42 >out", **keys):
        return {
            "tasks": self.rows("rows.jsonl", [row("a-1", command)]),
            "env": TERMINAL,
            "search": {"kind": "group", "size": 4},
            **keys,
        }

    def test_refusals(self):
        good = self.rented(self.job())
        self.env["MODAL_TOKEN_ID"] = self.env["MODAL_TOKEN_SECRET"] = "unused"

        def harbor(value):
            return {**good, "sandbox": {"harbor": value}}

        for name, job, text in [
            ("online", {**good, "warnings": {}}, "all of the network.*sandbox.downloads: tests"),
            ("tree", {**good, "search": "tree-grpo"}, "trees and rewinds.*sandbox.harbor"),
            ("program", {**good, "player": {"kind": "program", "command": ["true"]}}, "agent program.*sandbox.harbor"),
            ("command", self.rented(self.job(sandbox={"command": ["podman"]})), "sandbox.command: cannot be used"),
            (
                "no-harbor",
                {**harbor("daytona"), "python": {"interpreter": "/usr/bin/python3"}},
                r"pip install 'harbor\[daytona\]'",
            ),
            ("no-extra", harbor("e2b"), r"harbor\[e2b\]"),
            ("key-and-no-extra", harbor("modal"), r"harbor\[modal\]"),
            ("unknown", harbor("daytoma"), "no such environment.*daytona"),
            ("option", self.rented(self.job(), colour="red"), "Unknown option 'colour'"),
            ("kept", self.rented(self.job(), delete=False), "option delete"),
        ]:
            with self.subTest(name):
                self.play(name, job, code=2)
                self.assertRegex(self.printed(name).replace("\n", " "), text)
        self.env["PROVIDER_API_KEY"] = ""
        self.play("no-key", good, code=2)
        self.assertIn("requires PROVIDER_API_KEY", self.printed("no-key"))
        self.assertEqual(self.log(), [])

    def test_a_wrong_key_stops_the_job(self):
        self.env["PROVIDER_API_KEY"] = "wrong" + KEY
        self.assertEqual(self.play("rented", self.rented(self.job()), code=3), [])
        self.assertIn("status 401", self.printed("rented"))

    def test_a_quota_is_waited_for(self):
        self.assert_rewards(self.play("rented", self.rented(self.job(), quota=2, start_seconds=0.3)), 4)
        self.assertIn("over quota", self.log())

    def test_a_long_outage_stops_the_job_and_resume_finishes_it(self):
        job = self.rented(self.job(run={"outage_wait": "1s"}), start_seconds=0.5)
        process = self.start("rented", job)
        wait_until("the sandboxes run", lambda: "alive 3" in self.log())
        (self.provider / "down").touch()
        self.assertEqual(process.wait(120), 3, self.printed("rented"))
        self.assertIn("run.outage_wait", self.printed("rented"))
        self.assertNotEqual(self.alive(), [])
        for name in self.alive():
            self.assertIn(name, self.printed("rented"))
        (self.provider / "down").unlink()
        self.assertEqual(self.start("rented", self.job(), "--resume").wait(120), 2)
        self.assertIn("sandbox.harbor", self.printed("rented"))
        self.assert_rewards(self.play("rented", job, "--resume"), 4)

    def test_a_worker_has_its_own_bridge(self):
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = f"127.0.0.1:{free.getsockname()[1]}"
        self.env["FOCUS_QUEUE_TOKEN"] = "a token for this test"
        command = [os.environ["FOCUS"], "work", f"nats://{address}", "--dir", self.home / "worker"]
        worker = self.enterContext(
            subprocess.Popen(
                command,
                env={**self.env, "FOCUS_SECRET_SANDBOX_HARBOR_ARGS_API_KEY": OPTION},
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
            )
        )
        self.addCleanup(worker.terminate)
        del self.env["PROVIDER_API_KEY"]  # the owner needs none
        self.assert_rewards(self.play("rented", self.rented(self.job()), "--listen", address), 4)
        self.assertEqual(worker.wait(120), 0)

    def test_a_destroyed_sandbox_gets_no_reward(self):
        rows = self.play(
            "rented",
            self.rented(self.job("rm /usr/bin/bash", search={"kind": "group", "size": 1}, run={"retries": -1})),
            code=3,
        )
        self.assertEqual(rows, [])
        self.assertIn("the rented sandbox is lost", self.printed("rented"))

    def test_signals_end_all_sandboxes(self):
        for number, options in [(signal.SIGINT, {}), (signal.SIGTERM, {"start_seconds": 2})]:
            with self.subTest(number.name):
                process = self.start(number.name, self.rented(self.job("sleep 100", run={"drain": "1ms"}), **options))
                wait_until("the sandboxes run", lambda least=1 if options else 4: len(self.alive()) >= least)
                os.killpg(process.pid, number)
                self.assertEqual(process.wait(120), 130, self.printed(number.name))
                # After a signal focus waits only a few seconds for the bridge, which then goes on alone.
                wait_until("no sandbox is left", lambda: not self.alive())

    def test_a_kill_while_the_job_ends(self):
        process = self.start("rented", self.rented(self.job(run={"drain": "1ms"}), start_seconds=4))
        wait_until("the sandboxes run", self.alive)
        process.send_signal(signal.SIGINT)
        # The bridge waits for the start, because it does not know the sandbox before that.
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(2)
        process.kill()
        wait_until("no sandbox is left", lambda: not self.alive())

    def test_kills(self):
        slow = self.rented(self.job("sleep 100", run={"drain": "1ms"}))
        for killed in ["focus", "bridge", "both"]:
            with self.subTest(killed):
                process = self.start(killed, slow)
                wait_until("the sandboxes run", lambda: len(self.alive()) == 4)
                if killed == "both":
                    self.kill_with_bridge(process)
                else:
                    os.kill(process.pid if killed == "focus" else self.bridge_of(process), signal.SIGKILL)
                self.assertEqual(process.wait(120), 3 if killed == "bridge" else -9, self.printed(killed))
                if killed == "both":
                    self.assertEqual(len(self.alive()), 4)
                    self.assert_rewards(self.play("next", self.rented(self.job())), 4)
                wait_until("no sandbox is left", lambda: not self.alive())
        self.assertEqual([f.name for f in (self.home / "sandboxes/harbor").iterdir()], ["LOCK"])
