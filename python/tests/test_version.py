"""A package and a program of different versions refuse each other, at each entrance."""

import contextlib
import os
import pathlib
import tempfile
import unittest
from collections.abc import Callable
from unittest import mock

import focus_rollouts
from focus_rollouts import Job, JobError, Run, play
from focus_rollouts._running import _program
from focus_rollouts.plugins._jobfile import JobFile
from runs import REPOSITORY

JOB = REPOSITORY / "examples/quickstart.yaml"
STORED = REPOSITORY / "cmd/testdata/released/0.7.0/large-column/run"
# This is how the program of release 0.8.0 answers.
OLD_PROGRAM = """
[ "$1" = version ] && echo 'focus 0.8.0+a2ee4a96, format 5' && exit
echo 'focus: unknown flag: --package-version' >&2
exit 2
"""
ENTRANCES: dict[str, Callable[[], object]] = {
    "play": lambda: play(JOB, out="played"),
    "Job": lambda: Job(JOB, out="trained"),
    "Job with an object": lambda: Job(JOB, out="trained", reward=lambda response: 1.0),
    "a plug-in": lambda: JobFile(JOB),
    "export": lambda: Run(STORED).export("rows.jsonl"),
    "view": lambda: Run(STORED).view(wait=False),
}


class VersionTest(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, FOCUS=os.path.abspath(_program.find(None))))
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))

    def use_program(self, script: str) -> None:
        program = pathlib.Path("program").absolute()
        program.write_text(f"#!/bin/sh\n{script}")
        program.chmod(0o700)
        os.environ["FOCUS"] = str(program)

    def assert_all_refuse(self, package: str, program: str) -> None:
        want = f"has the version {package}, and the program .* has {program}: install both together"
        for name, enter in ENTRANCES.items():
            with self.subTest(name), self.assertRaisesRegex(JobError, want):
                enter()

    def test_a_program_of_another_version(self) -> None:
        real = focus_rollouts.__version__
        with mock.patch.object(focus_rollouts, "__version__", "99.0.0"):
            self.assert_all_refuse("99.0.0", real)
        self.assertEqual(os.listdir(), [])

    def test_a_program_from_before_the_check(self) -> None:
        self.use_program(OLD_PROGRAM)
        self.assert_all_refuse(focus_rollouts.__version__, "0.8.0")

    def test_a_job_of_another_process(self) -> None:
        with Job(JOB, out="run") as job:
            Job.connect(job.url, job.key).close()
            with (
                mock.patch.object(focus_rollouts, "__version__", "99.0.0"),
                self.assertRaisesRegex(JobError, "the job at .* install both together"),
            ):
                Job.connect(job.url, job.key)

    def test_the_check_starts_no_other_process(self) -> None:
        self.use_program(f'echo "$1" >>started\nexec "{os.environ["FOCUS"]}" "$@"\n')
        Job(JOB, out="run").close()
        self.assertEqual(pathlib.Path("started").read_text(), "job\n")
