"""Plays classes whose actions, scores or tools are not the usual ones. `.ci/run worlds` has the real packages."""

import sys
import types
from unittest import mock

from focus_worker.runtime.calls import Unsupported
from played import Played

TEXTWORLD = """
class Quest:
    def reset(self):
        self.score = 0
        return "A room.", {}
    def step(self, command):
        self.score += int(command)
        return "Time passes.", self.score, False, {}
"""
USERS = """
import functools
from textworld.envs import Quest
def make(): return Quest()
class Subclass(Quest):
    def reset(self): return "Another room.", super().reset()[1]
class Override(Quest):
    @functools.wraps(Quest.step)
    def step(self, command): return super().step(command)
class Holder:
    def reset(self):
        self.game = Quest()
        return self.game.reset()
    def step(self, reply: str) -> tuple[str, float, bool, dict]: return self.game.step(reply)
class Limited(Holder):
    def reset(self):
        self.game = Holder()
        return self.game.reset()
class Gains(Holder):
    def step(self, reply: str) -> tuple[str, float, bool, dict]: return "", int(reply), False, self.game.step(reply)[3]
"""
GRID = """
class Grid:
    action_space = range(4)
    def __init__(self): self.envs = None
    def reset(self): return "A grid."
    def step(self, action): return "Moved.", float(action in (1, "right")), True, {}
class Hinted(Grid):
    def step(self, action: "str"): return super().step(int(action == "right"))
class Named(Grid):
    def step(self, reply): return super().step(int(reply == "right"))
class Numbers(Grid):
    def step(self, reply: int): return super().step(reply)
class Wrapper(Grid):
    def __init__(self): self.env = Hinted()
    def step(self, action): return *self.env.step(action)[:3], False, {}
"""
SHOP = """
class Shop:
    def reset(self): self.refunded = []
    def schemas(self):
        parameters = {"type": "object", "properties": {"name": {"type": "string"}}}
        return [{"type": "function", "function": {"name": "refund", "parameters": parameters}}, {"name": "hang-up"}]
    def operation(self, name, arguments):
        self.done = name == "hang-up"
        return "Bye." if self.done else self.refund(arguments["name"])
    def refund(self, order):
        "Refunds."
        self.refunded.append(order)
        return "Refunded."
    def get_reward(self): return len(self.refunded)
class Talking(Shop):
    def step(self, reply: str) -> tuple[str, float, bool]: return "Thanks.", 0.5, False
class Database:
    tools = ["operation", "schemas"]
    def reset(self): pass
    def schemas(self): return "users(id)"
    def operation(self, table, kind): return "Done."
class Wrong(Shop):
    def schemas(self): return [{"title": "refund"}]
"""


class RunningScores(Played):
    MOVES = ("1", "1", "0", "0", "-1")

    def setUp(self):
        super().setUp()
        module = types.ModuleType("textworld.envs")
        exec(TEXTWORLD, vars(module))  # noqa: S102
        self.enterContext(mock.patch.dict(sys.modules, {"textworld": module, "textworld.envs": module}))

    def test_the_rewards_add_up_to_the_last_score(self):
        for name, keys in [("make", {}), ("Subclass", {}), ("make", {"convention": "gymnasium"})]:
            self.assertEqual((self.play(USERS, name, {}, self.MOVES, **keys)[0], self.warnings), (1, ""), name)

    def test_a_copy_goes_on_from_the_score_of_its_original(self):
        self.load("environment", USERS, "make")
        self.ask("open", row={}, messages=[])
        self.ask("step", text="3")
        self.assertEqual(self.ask("fork", to="copy"), {})
        self.assertEqual([self.ask("step", s=session, text="2")["reward"] for session in ("copy", "s")], [2, 2])

    def test_another_step_keeps_its_rewards(self):
        for name, want in {
            "Override": (8, True),
            "Holder": (8, True),
            "Limited": (8, True),
            "Gains": (1, False),
        }.items():
            reward, _ = self.play(USERS, name, {}, self.MOVES, convention="gymnasium")
            self.assertEqual((reward, "score so far" in self.warnings), want, name)

    def test_a_wrapper_that_idles_after_one_point_is_named(self):
        self.play(USERS, "Holder", {}, ["1", "0", "0", "0"])
        self.assertIn("score so far", self.warnings)


class Actions(Played):
    def test_a_step_that_declares_text_is_played(self):
        for name, keys in [("Hinted", {}), ("Named", {}), ("Wrapper", {}), ("Grid", {"convention": "gymnasium"})]:
            self.assertEqual([self.play(GRID, name, {}, [move], **keys)[0] for move in ("left", "right")], [0, 1], name)

    def test_any_other_is_told_what_to_write(self):
        for name in ("Grid", "Numbers"):
            with self.assertRaisesRegex(Unsupported, r"action_space .* `step\(self, reply: str\)`"):
                self.load("environment", GRID, name)


class Schemas(Played):
    def test_operation_runs_the_tools_of_schemas(self):
        moves = [("refund", {"name": "a"}), ("refund", {"name": "b"}), ("hang-up", {})]
        self.assertEqual(self.play(SHOP, "Shop", {}, moves), (2, ["refund", "hang-up"]))
        self.assertEqual([message["content"] for message in self.seen], ["Refunded.", "Refunded.", "Bye."])
        self.assertEqual(self.play(SHOP, "Talking", {}, ["Hello.", *moves]), (2.5, ["refund", "hang-up"]))
        self.assertEqual(self.warnings, "")

    def test_the_model_reads_an_error_of_operation(self):
        self.play(SHOP, "Shop", {}, [("refund", {})])
        self.assertEqual(self.seen[-1]["content"], str({"error": "'name'"}))

    def test_other_methods_of_these_names_are_tools(self):
        self.assertEqual(self.play(SHOP, "Database", {}, [("schemas", {})])[1], ["operation", "schemas"])

    def test_a_wrong_schema_is_named(self):
        with self.assertRaisesRegex(Unsupported, "Wrong.schemas has .*title"):
            self.load("environment", SHOP, "Wrong")
