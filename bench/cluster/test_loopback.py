"""Tests the guard around Ray with stand-ins. No test starts Ray, or sends to an address outside its own namespace."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from cluster import FOCUS, HERE
from loopback import RAY_VERSION

LOOPBACK = [sys.executable, str(HERE / "loopback.py")]
# A new namespace with a cable whose two ends are both in it.
CABLED = ["unshare", "--net", "--map-root-user", "sh", "-c", 'ip link add one type veth peer two && exec "$@"', "sh"]
STAND_IN = """
import os, pathlib, socket
server = socket.create_server(("127.0.0.1", 0))
socket.create_connection(server.getsockname())
print("interfaces:", [name for _, name in socket.if_nameindex()])
print("report:", os.environ["RAY_USAGE_STATS_ENABLED"], os.environ["RAY_USAGE_STATS_REPORT_URL"])
print((pathlib.Path.home() / "ray_bootstrap_config.yaml").read_text())
"""
GUARDED = "interfaces: ['lo']\nreport: 0 off\nprovider: {type: local}\n"
STARTER = [
    sys.executable,
    "-c",
    "import loopback, os, pathlib; os.environ.update(loopback.ray_settings(pathlib.Path.cwd()))" + STAND_IN,
]


class LoopbackTest(unittest.TestCase):
    def setUp(self) -> None:
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def call(self, *command: str, **variables: str) -> subprocess.CompletedProcess[str]:
        env = os.environ | {"PYTHONPATH": str(HERE), "PATH": f"{self.dir}:{os.environ['PATH']}:/usr/sbin"} | variables
        return subprocess.run(command, cwd=self.dir, env=env, capture_output=True, text=True, check=False)

    def write_program(self, name: str, source: str) -> None:
        (self.dir / name).write_text(f"#!{sys.executable}\n{source}\n")
        (self.dir / name).chmod(0o755)

    def test_a_command_gets_only_loopback_and_the_settings(self) -> None:
        for name, user in {"root": [], "another user": ["unshare", "--map-user=1000", "--map-group=1000"]}.items():
            with self.subTest(name):
                done = self.call(*CABLED, *user, *LOOPBACK, *STARTER)
                self.assertIn(GUARDED, done.stdout, done.stderr)

    def test_inherited_variables_of_ray_are_removed(self) -> None:
        names = ["RAY_ADDRESS", "RAY_USAGE_STATS_REPORT_URL", "TPU_DEVICE_PLUGIN_ADDR", "OTHER"]
        listing = "print([name for name, value in os.environ.items() if value == 'inherited'])"
        done = self.call(*LOOPBACK, *STARTER[:-1], STARTER[-1] + listing, **dict.fromkeys(names, "inherited"))
        self.assertEqual(done.stdout, f"{GUARDED}\n['OTHER']\n", done.stderr)

    def test_a_command_keeps_its_status(self) -> None:
        self.assertEqual(self.call(*LOOPBACK, "sh", "-c", "exit 7").returncode, 7)

    def test_another_interface_is_refused(self) -> None:
        for name, command in {"the settings": STARTER, "the script": [*LOOPBACK, "--inside", "echo", "ran"]}.items():
            with self.subTest(name):
                done = self.call(*CABLED, *command)
                self.assertEqual((done.returncode, done.stdout), (1, ""))
                self.assertRegex(done.stderr, "this one has (one, two|two, one)")

    def test_nothing_runs_without_a_namespace(self) -> None:
        self.write_program("unshare", "raise SystemExit('not permitted')")
        done = self.call(*LOOPBACK, "echo", "ran")
        self.assertEqual((done.returncode, done.stdout, done.stderr), (1, "", "not permitted\n"))

    def test_the_trial_of_schedulers_guards_ray(self) -> None:
        # The trial looks for programs beside focus first. The stand-in fails, so the trial ends and prints its logs.
        (self.dir / "focus").symlink_to(FOCUS)
        self.write_program("ray", STAND_IN + "raise SystemExit(1)")
        done = self.call(sys.executable, str(HERE / "schedulers.py"), "ray", FOCUS=str(self.dir / "focus"))
        self.assertIn(GUARDED, done.stdout, done.stderr)

    def test_the_pinned_ray_is_the_one_that_was_read(self) -> None:
        pins = [line for file in HERE.parents[1].glob(".ci/pins/*.txt") for line in file.read_text().splitlines()]
        self.assertEqual({pin for pin in pins if pin.startswith("ray==")}, {f"ray=={RAY_VERSION}"}, "see loopback.py")
