"""What a user reads in the terminal while trying and debugging a job."""

import contextlib
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

import runs
from focus_rollouts import Job

SCRIPT = """
from focus_rollouts import play

class Desk:
    def reset(self, **row):
        pass

    def read(self):
        "Read the note."
        return "A note."

async def compact(c):
    if c.turn == 1:
        {in_manager}

async def fork(tree):
    [turns] = await tree.expand([tree.root], steps=1)
    await tree.expand([turns[-1]] * 4)

policy = {{"kind": "scripted", "path": [{{"name": "read"}}, "The end."]}}
play(env=Desk, context=compact, search={search}, tasks=[{{"prompt": "Read."}}], reward=lambda response: 1, policy=policy)
"""


def printed(in_manager: str = "pass", search: str = "fork", typed: str = "") -> str:
    script = f"import sys; sys.path.insert(0, {str(runs.REPOSITORY / 'python')!r})"
    script += SCRIPT.format(in_manager=in_manager, search=search)
    pathlib.Path("script.py").write_text(script)
    done = subprocess.run(
        [sys.executable, "-u", "script.py"],
        input=typed,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout
    return done.stdout


class TerminalTest(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))

    def test_a_replay_is_mentioned_briefly_and_only_for_a_tree(self) -> None:
        text = printed()
        self.assertEqual(text.count("a branch repeats the earlier actions"), 1)
        self.assertNotIn("deepcopy", text)
        self.assertNotIn("made-up", text)
        self.assertNotIn("a branch re", printed(search="'group'"))

    def test_a_breakpoint_says_whether_its_turns_are_made_up(self) -> None:
        text = printed("breakpoint()", typed="c\n" * 50)
        events = re.findall(r"made-up turns|real turns|\(Pdb\)", text)
        self.assertEqual(events, ["made-up turns", "(Pdb)", "real turns", *["(Pdb)"] * 4])

    def test_only_a_wait_outside_a_debugger_gets_advice(self) -> None:
        def blocked(code: str) -> float:
            script = (
                "from focus_worker.runtime import calls, clock\n"
                "import pdb, time, unittest.mock\n"
                "frame = {'blocked': 0.0}\n"
                "calls.FRAME.set(frame)\n"
                "with calls.Call(0, unittest.mock.Mock()):\n"
                f"    {code}\n"
                "    time.sleep(3 * clock.GRAIN)\n"
                "print('\\n', frame['blocked'])"
            )
            folder = runs.REPOSITORY / "python"
            out = subprocess.check_output([sys.executable, "-c", script], input="c\n", text=True, cwd=folder)
            return float(out.split()[-1])

        self.assertGreater(blocked("pass"), 0)
        self.assertEqual(blocked("breakpoint()"), 0)
        self.assertEqual(blocked("import sys; sys.settrace(lambda *_: None)"), 0)

    def test_a_job_and_a_batch_say_what_they_are(self) -> None:
        keys = {"policy": "tinylm", "search": {"size": 2}, "agent": {"max_tokens": 2}}
        with Job(keys, reward=lambda response: 0.5, out="run") as job:
            batch = job.play([{"prompt": "1"}])
            self.assertEqual(repr(batch), "<Batch of version 0: 1 group, 2 training sequences, mean reward 0.500>")
            self.assertEqual(repr(job), f"<Job {pathlib.Path('run').resolve()}: started at {job.url}>")
            self.assertEqual(repr(Job.connect(job.url, job.key)), f"<Job: connected to {job.url}>")
        self.assertRegex(repr(job), "run: closed>")
        self.assertEqual(repr(Job.__new__(Job)), "<Job: not started>")
