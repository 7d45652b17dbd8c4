"""The script that restarts and probes a job of Slurm, with stand-ins for curl and scontrol."""

import os
import pathlib
import subprocess
import tempfile
import unittest

SUPERVISE = pathlib.Path(__file__).resolve().parents[4] / "examples/cluster/supervise.sh"


class SuperviseTest(unittest.TestCase):
    def supervise(self, command, curl="true", steady="600"):
        """Returns the exit code, and the lines that the command and scontrol have written."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in {"curl": curl, "scontrol": 'echo "$@" >>log'}.items():
            (folder / name).write_text(f"#!/bin/sh\n{text}\n")
            (folder / name).chmod(0o755)
        variables = {"SUPERVISE_TRIES": "3", "SUPERVISE_PAUSE": "0.01", "SLURM_JOB_ID": "7"}
        variables["SUPERVISE_STEADY"] = steady
        variables["PATH"] = f"{folder}:{os.environ['PATH']}"
        # The pipe stays open as long as a probe lives, so one that is left behind fails the test.
        arguments = [SUPERVISE, "1", "sh", "-c", command]
        done = subprocess.run(arguments, cwd=folder, env=variables, stdout=subprocess.PIPE, timeout=300, check=False)
        return done.returncode, (folder / "log").read_text().splitlines()

    def test_a_command_is_started_until_it_ends_well(self):
        self.assertEqual(self.supervise("echo try >>log; test $(wc -l <log) = 2"), (0, ["try"] * 2))

    def test_the_tries_end(self):
        self.assertEqual(self.supervise("echo try >>log; exit 3"), (3, ["try"] * 3))

    def test_a_job_that_broken_code_has_stopped_is_not_started_again(self):
        self.assertEqual(self.supervise("echo try >>log; exit 5"), (5, ["try"]))

    def test_a_long_life_uses_up_no_try(self):
        self.assertEqual(self.supervise("echo try >>log; test $(wc -l <log) = 5", steady="0"), (0, ["try"] * 5))

    def test_a_cancelled_job_is_not_started_again(self):
        self.assertEqual(self.supervise("echo try >>log; kill $PPID; exit 130", "false"), (143, ["try"]))

    def test_a_job_that_stops_answering_is_requeued(self):
        answers_once = "mkdir answered 2>/dev/null"
        self.assertEqual(self.supervise("until test -s log; do sleep 0.01; done", answers_once), (0, ["requeue 7"]))

    def test_a_slow_start_is_not_requeued(self):
        command = "touch log asked; until test $(wc -l <asked) -gt 30; do sleep 0.01; done"
        self.assertEqual(self.supervise(command, "echo >>asked; false"), (0, []))
