"""The example notebook, and what users do in one, in a real Jupyter kernel."""

import os
import pathlib
import re
import tempfile
import textwrap
import unittest

import nbformat
from jupyter_client import KernelManager
from jupyter_client.kernelspec import KernelSpecManager

NOTEBOOK = pathlib.Path(__file__).resolve().parents[4] / "examples/notebook.ipynb"
START = """
import asyncio, os, time
from focus_rollouts import Job, play
small = {"tasks": [{"prompt": f"3 {n}", "answer": n} for n in range(4)], "policy": "tinylm", "search": {"size": 2}, "agent": {"max_tokens": 4}}
"""


class KernelTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        os.symlink(os.environ["FOCUS"], f"{folder}/focus")
        this_python = KernelSpecManager(kernel_dirs=[])
        cls.kernel = KernelManager(
            transport="ipc",
            ip=f"{folder}/socket",
            connection_file=f"{folder}/kernel.json",
            kernel_spec_manager=this_python,
        )
        cls.kernel.start_kernel(
            cwd=folder, env=os.environ | {"IPYTHONDIR": folder, "PATH": f"{folder}:{os.environ['PATH']}"}
        )
        cls.addClassCleanup(cls.kernel.shutdown_kernel)
        cls.client = cls.kernel.client()
        cls.client.start_channels()
        cls.addClassCleanup(cls.client.stop_channels)
        cls.client.wait_for_ready(300)

    def setUp(self):
        self.cell(START)

    def cell(self, code, error=None):
        """Returns what a cell shows. If it prints INTERRUPT, the kernel is interrupted once."""
        shown = []

        def show(message):
            content = message["content"]
            if "INTERRUPT" in content.get("text", "") and "INTERRUPT" not in "".join(shown):
                self.kernel.interrupt_kernel()
            shown.extend([content.get("text", ""), *content.get("data", {}).values(), *content.get("traceback", ())])

        reply = self.client.execute_interactive(
            textwrap.dedent(code), output_hook=show, timeout=900, stop_on_error=False, allow_stdin=False
        )
        self.assertEqual(reply["content"].get("ename"), error, "".join(shown))
        return "".join(shown)

    def test_the_example_trains_folds_and_gives_a_better_model(self):
        notebook = nbformat.read(NOTEBOOK, as_version=4)
        nbformat.validate(notebook)
        cells = [cell for cell in notebook.cells if cell.cell_type == "code"]
        self.assertFalse(any(cell.outputs for cell in cells), "stored outputs have the paths of a machine")
        shown = "\n".join(self.cell(cell.source) for cell in cells)
        print(*re.findall(r"(?m)^(?:step |before:|after:|warning:).*", shown), sep="\n")
        before, after = map(int, re.findall(r"(\d+)% solved", shown))
        self.assertGreater(after, before + 15)
        self.assertRegex(shown, r"[1-9]\d* of them folds")
        self.assertIn(">folds</th>", shown)
        self.assertIn("\r[####################]", shown)

    def test_an_interrupted_cell_and_a_finished_one_start_a_new_run(self):
        for name, kind, sleep in (("plain", "def", "time.sleep"), ("awaited", "async def", "await asyncio.sleep")):
            code = f"""
                {kind} score(response, answer):
                    if answer == 2 and "HANG" in os.environ:
                        print("INTERRUPT", flush=True)
                        while True:
                            {sleep}(0.1)
                    {sleep}(0)
                    return answer

                play(small, reward=score, name="{name}")
            """
            with self.subTest(name):
                self.cell("os.environ['HANG'] = '1'")
                self.cell(code, error="KeyboardInterrupt")
                self.cell("del os.environ['HANG']")
                self.assertIn(f"runs/{name}-2: complete, 8 rollouts, mean reward 1.500", self.cell(code))
                self.assertIn(f"runs/{name}-3: complete, 8 rollouts, mean reward 1.500", self.cell(code))

    def test_a_class_of_a_cell_is_the_same_until_it_is_edited(self):
        code = """
            class Game:
                def reset(self, **row):
                    pass

                def step(self, reply):
                    return "over", 0.25, True

            play(small, env=Game, out="game", sampling={"top_k": 1})
        """
        shown = self.cell(code)
        self.assertIn("mean reward 0.250", shown)
        self.assertIn("[sampling-truncated]", shown)
        self.assertIn("game is complete", self.cell("\n\n" + code))
        self.assertIn("Game has changed", self.cell(code.replace("0.25", "0.75"), error="JobError"))

    def test_a_cell_that_leaves_its_job_open_can_run_again(self):
        code = """
            job = Job(small, reward=lambda response: 0.25, out="open", replace=True)
            print("mean", job.batch(groups=2).metrics["reward/mean"])
        """
        self.addCleanup(self.cell, "job.close()")
        self.assertIn("mean 0.25", self.cell(code))
        self.assertIn("mean 0.75", self.cell(code.replace("0.25", "0.75")))
