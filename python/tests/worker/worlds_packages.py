"""Unusual uses of the real TextWorld, aviary and verifiers. cmd/internal/e2e/packages has their own loops."""

import json
import subprocess
import sys
from pathlib import Path

from focus_worker.runtime.blame import JobError
from focus_worker.runtime.calls import Unsupported
from played import Played

TEXTWORLD = """
import textworld, textworld.gym
class Gains(textworld.core.Wrapper):
    def reset(self):
        self.before = 0
        return super().reset()
    def step(self, command):
        state, score, done = super().step(command)
        gain, self.before = score - self.before, score
        return state, gain, done
def plain(path): return textworld.gym.make(textworld.gym.register_game(path))
def with_gains(path): return textworld.gym.make(textworld.gym.register_game(path, wrappers=[Gains]))
def started(path): return textworld.start(path)
"""
AVIARY = """
from aviary.core import DummyEnv, Message, TaskDataset, ToolRequestMessage
class Stories(TaskDataset):
    def __len__(self): return 3
    def get_new_env_by_idx(self, idx): return DummyEnv(task=str(idx))
class Kept(Stories):
    env = DummyEnv()
    def get_new_env_by_idx(self, idx): return self.env
class Needy(DummyEnv):
    def __init__(self, topic): super().__init__(topic)
class Requests(DummyEnv):
    async def step(self, action: ToolRequestMessage): return [Message(content=str(action.tool_calls))], 1, True, False
class Texts(DummyEnv):
    async def reset(self): return [Message(content="Go.")], {}
    async def step(self, action: str) -> tuple[list, float, bool, bool]: return [Message(content="On.")], 1, False, True
class Levels(DummyEnv):
    async def reset(self, level): pass
class Growing(DummyEnv):
    async def step(self, action):
        self.tools = self.tools[1:]
        return [], 0, False, False
"""
VERIFIERS = """
import verifiers.v1 as vf
class Plain(vf.Task[vf.TaskData, vf.State, vf.TaskConfig]):
    @vf.reward
    async def right(self, trace): return 1.0
class Odd(Plain):
    %s
class Tasks(vf.Taskset[Plain, vf.TasksetConfig]):
    def load(self): return [Plain(vf.TaskData(prompt="a")), Odd(vf.TaskData(prompt="b"))]
"""


class TextWorld(Played):
    def test_each_way_to_start_a_game_gives_its_score(self):
        path = self.folder / "game.z8"
        maker = [sys.executable, Path(sys.executable).with_name("tw-make"), "tw-simple", "--rewards", "dense"]
        subprocess.run([*maker, "--goal", "brief", "--seed", "1", "--output", path], check=True, capture_output=True)
        walkthrough = json.loads(path.with_suffix(".json").read_text())["metadata"]["walkthrough"]
        moves = [*walkthrough[:3], "look", "look"]  # each of the first moves gives a point
        for name, is_named in {"plain": False, "with_gains": True, "started": False}.items():
            reward, _ = self.play(TEXTWORLD, name, {}, moves, args={"path": str(path)})
            self.assertEqual((reward, "score so far" in self.warnings), (3, is_named), name)
            self.assertNotIn("walkthrough", str(self.seen), name)


class Aviary(Played):
    def test_a_row_names_its_task_by_index(self):
        self.play(AVIARY, "Stories", {"index": 2}, [])
        self.assertRegex(self.seen[0]["content"], "about 2$")
        for row in {"idx": 2}, {"index": 3}:
            with self.assertRaisesRegex(Unsupported, "needs the column `index`"):
                self.play(AVIARY, "Stories", row, [])

    def test_a_step_for_requests_gets_a_text_as_one(self):
        self.assertEqual(self.play(AVIARY, "Requests", {}, ["Hello."])[0], 1)

    def test_a_step_for_texts_ends_when_it_is_truncated(self):
        self.assertEqual((self.play(AVIARY, "Texts", {}, ["a", "b"])[0], self.warnings), (1, ""))

    def test_a_step_can_change_the_tools(self):
        usual = self.load("environment", AVIARY, "Growing")["relays"]
        self.assertNotIn("tools", self.ask("open", row={}, messages=[]))
        self.assertEqual(self.ask("step", text="Hello.")["tools"], usual[1:])

    def test_refusals(self):
        refusals = {"Kept": "the same environment", "Needy": "needs topic", "Levels": "give level a default"}
        for name, text in refusals.items():
            with self.assertRaisesRegex(Unsupported, text):
                self.play(AVIARY, name, {}, ["Hello."])


class Verifiers(Played):
    def test_a_hook_that_focus_does_not_call_is_refused_by_name(self):
        methods = ("setup", "nudge", "finalize", "finalize_services", "stage_verifier", "deployment_spec")
        for name, hook in {
            **{name: f"async def {name}(self, trace): pass" for name in methods},
            "a runtime for tested": "@vf.reward\n    async def tested(self, runtime): pass",
            "a deployment for served": "@vf.metric\n    async def served(self, deployment): pass",
            "edit": "@vf.intercept\n    async def edit(self, response: vf.Response): pass",
            "rude": "@vf.stop\n    async def rude(self, response: vf.Response): pass",
            "long": "@vf.stop(skip_scoring=-1)\n    async def long(self, trace: vf.Trace): pass",
        }.items():
            with self.assertRaisesRegex(Unsupported, f"this taskset needs (a call of its hook )?{name};"):
                self.load("environment", VERIFIERS % hook, "Tasks")

    def test_a_stop_is_asked_before_the_reply(self):
        source = VERIFIERS % "@vf.stop\n    async def never(self, trace: vf.Trace): return True"
        with self.assertRaisesRegex(JobError, "the hook never stops the task 1"):
            self.play(source, "Tasks", {"index": 1}, [])

    def test_a_drop_needs_no_reason(self):
        self.load("environment", VERIFIERS % "@vf.reward\n    async def graded(self, trace): trace.drop('')", "Tasks")
        for index, want in enumerate([1, None]):
            self.ask("open", row={"index": index}, messages=[{"role": "user", "content": "a"}])
            self.assertEqual(self.ask("step", text="1")["outcome"], want)
