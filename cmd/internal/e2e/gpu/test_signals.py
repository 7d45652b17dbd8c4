"""A signal to a recipe's script ends the trainer and the server. Otherwise they would keep the GPU's memory."""

import contextlib
import os
import pathlib
import signal
import subprocess
import tempfile
import unittest

RECIPES = pathlib.Path(__file__).parents[4] / "examples/gpu"
# Both stand-ins hold the pipe in descriptor 3 until they end. The stand-in for Python also answers that the server is ready.
SERVER = "#!/bin/sh\nexec tail -f /dev/null\n"
TRAINER = '#!/bin/sh\n[ "$1" != -c ] || exit 0\necho training\nexec tail -f /dev/null\n'


class Signals(unittest.TestCase):
    def start(self, recipe):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in {"vllm": SERVER, "python3": TRAINER, "accelerate": TRAINER}.items():
            (folder / name).write_text(text)
            (folder / name).chmod(0o755)
        environment = {"PATH": f"{folder}:{os.environ['PATH']}", "PORT": "1", "CHECK_GPUS": "0"}
        command = ["sh", "-c", 'exec "$0" 3>&1', RECIPES / recipe / "run.sh"]
        script = self.enterContext(
            subprocess.Popen(
                command, cwd=folder, env=environment, stdout=subprocess.PIPE, text=True, start_new_session=True
            )
        )
        self.addCleanup(self.end_group, script.pid)
        self.assertIn("training\n", script.stdout)  # reads up to that line
        return script

    def end_group(self, group):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(group, signal.SIGKILL)

    def test_nothing_outlives_the_script(self):
        for recipe in "loop", "trl":
            with self.subTest(recipe):
                script = self.start(recipe)
                script.terminate()
                script.communicate(timeout=60)  # returns when no process holds the pipe
                self.assertEqual(script.returncode, -signal.SIGTERM)
