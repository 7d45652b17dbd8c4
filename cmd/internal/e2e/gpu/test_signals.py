"""A signal to a recipe's script ends the trainer and the server. Otherwise they would keep the GPU's memory."""

import contextlib
import os
import pathlib
import signal
import subprocess
import tempfile
import unittest

RECIPES = pathlib.Path(__file__).parents[4] / "examples/gpu"
# Each stand-in holds the pipe in descriptor 3 until it ends. The server is healthy once the file `ready` exists.
SERVER = """#!/bin/sh
echo serving >&3
[ -n "$LOADS_FOREVER" ] || : >ready
exec tail -f /dev/null
"""
PYTHON = """#!/bin/sh
[ "$1" != -c ] || exec test -e ready
echo training
exec tail -f /dev/null
"""
# On a busy machine, a child can run for a while before its parent goes on. This library makes that the rule.
SLOW_PARENT = """
#include <pthread.h>
#include <unistd.h>
static void fall_behind(void) { usleep(50000); }
__attribute__((constructor)) static void install(void) { pthread_atfork(0, fall_behind, 0); }
"""
# The recipe, its variables, and the line of output after which the signal comes.
CASES = [
    ("loop", {"LOADS_FOREVER": "1"}, "serving"),
    ("loop", {}, "training"),
    ("trl", {"LOADS_FOREVER": "1"}, "serving"),
    ("trl", {}, "training"),
    ("trl", {"REHEARSE": "0"}, "training"),
    ("trl", {"DEVICE": "cpu", "MODEL": "model"}, "training"),
]


class Signals(unittest.TestCase):
    def folder(self):
        return pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, recipe, variables):
        folder = self.folder()
        for name, text in {"vllm": SERVER, "python3": PYTHON, "accelerate": PYTHON}.items():
            (folder / name).write_text(text)
            (folder / name).chmod(0o755)
        environment = {"PATH": f"{folder}:{os.environ['PATH']}", "PORT": "1", "CHECK_GPUS": "0", **variables}
        command = ["sh", "-c", 'exec "$0" 3>&1', RECIPES / recipe / "run.sh"]
        script = self.enterContext(
            subprocess.Popen(
                command, cwd=folder, env=environment, stdout=subprocess.PIPE, text=True, start_new_session=True
            )
        )
        self.addCleanup(self.end_group, script.pid)
        return script

    def end_group(self, group):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(group, signal.SIGKILL)

    def check_cases(self, **common):
        for recipe, variables, line in CASES:
            with self.subTest(recipe, after=line, **variables):
                script = self.start(recipe, common | variables)
                self.assertIn(line + "\n", script.stdout)  # reads up to that line
                script.terminate()
                script.communicate(timeout=60)  # returns when no process holds the pipe
                self.assertEqual(script.returncode, -signal.SIGTERM)

    def test_nothing_outlives_the_script(self):
        self.check_cases()

    def test_nothing_outlives_a_script_that_has_just_forked(self):
        library = self.folder() / "slow_parent.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, "-xc", "-"], input=SLOW_PARENT, text=True, check=True)
        self.check_cases(LD_PRELOAD=str(library))
