"""Sends each odd value through every entrance of environments and rewards.

A value must be on the list of its entrance, or be refused.
python/tests/test_boundary.py has the values of NumPy, and whole jobs.
"""

import collections
import dataclasses
import datetime
import decimal
import enum
import fractions
import sys
import types
from unittest import mock

from focus_worker.boundary import readable
from focus_worker.runtime.blame import JobError
from focus_worker.runtime.calls import Unsupported
from played import Played, sample

Said = dataclasses.make_dataclass("Said", ["role", "content"])
Board = dataclasses.make_dataclass("Board", ["cells"])
Verdict = collections.namedtuple("Verdict", "passed reward")
Role = enum.Enum("Role", {"USER": "user"})
BOARD = "#.#\n.P."
MESSAGE = {"role": "user", "content": BOARD}
VALUES = {
    "text": BOARD,
    "empty text": "",
    "text of a number": "0.5",
    "text of a flag": "False",
    "bytes": b"1",
    "none": None,
    "true": True,
    "false": False,
    "zero": 0,
    "one": 1,
    "two": 2,
    "float": 0.5,
    "float of one": 1.0,
    "huge": 10**400,
    "nan": float("nan"),
    "fraction": fractions.Fraction(1, 2),
    "decimal": decimal.Decimal("0.5"),
    "one true": [True],
    "one false": (False,),
    "flags": [False, False],
    "flags by player": {"a": False},
    "one number": [0.5],
    "numbers": [0.25, 0.75],
    "explained number": (0.5, "close"),
    "one text": [BOARD],
    "texts": ["a", "b"],
    "empty list": [],
    "empty dict": {},
    "record": {"text": BOARD, "image": None},
    "one record": [{"n": 1}],
    "scored record": {"score": 0.5},
    "equal scores": {"score": 0.5, "reward": 0.5},
    "two scores": {"score": 80, "reward": 0.5},
    "equal numbers": (0.5, 0.5),
    "pair": (True, 0.5),
    "verdict": Verdict(True, 0.5),
    "object with a reward": types.SimpleNamespace(passed=True, reward=0.5),
    "grade": enum.IntEnum("Grade", "BAD GOOD").GOOD,
    "record with a date": {"at": datetime.date(2020, 1, 1)},
    "record with a member": {"role": Role.USER},
    "counter": collections.Counter("aa"),
    "records with types": [{"type": "gene"}],
    "step": ("a", 0.5, False),
    "set": {1},
    "object": Board(BOARD),
    "member": Role.USER,
    "function": len,
    "blocks": [{"type": "text", "text": BOARD}],
    "message": MESSAGE,
    "messages": [MESSAGE],
    "tuple of messages": (MESSAGE,),
    "message with more": {**MESSAGE, "board": 1},
    "player": {"role": "werewolf", "content": BOARD},
    "tool message": {"role": "tool", "content": BOARD},
    "message object": Said("user", BOARD),
    "message objects": [Said(Role.USER, BOARD)],
    "message object with blocks": Said("user", [{"type": "text", "text": BOARD}]),
    "message object with more": types.SimpleNamespace(role="user", content=BOARD, board=1),
    "message with slots": dataclasses.make_dataclass("Slots", ["role", "content", "n"], slots=True)("user", BOARD, 1),
    "message of an object": [{"role": "user", "content": Board(BOARD)}],
}
GAME = """
import odd
class Game:
    add_get_reward = True
    def reset(self):
        return odd.given.get("first", "Go."), odd.given.get("first info", {})
    def step(self, reply: str) -> tuple[str, float, bool]:
        get = odd.given.get
        if "fourth" in odd.given:
            return "On.", 0.0, False, get("fourth")
        return get("observation", "On."), get("reward", 0.0), get("done", False), get("truncated", False), get("info")
    def look(self):
        "Looks."
        return odd.given["result"]
    def get_reward(self):
        return odd.given.get("outcome", 0.0)
def score(response):
    return odd.given["score"]
def scores(completions: list[str]):
    return [odd.given["scores"]]
"""


def each(want, *names):
    return dict.fromkeys(names, want)


PRINTED = {name: str(value) for name, value in VALUES.items()}
OBJECTS = each(BOARD, "blocks", "tool message", "message object", "message objects", "message object with blocks")
OBSERVATIONS = PRINTED | OBJECTS | each(BOARD, "message", "messages", "tuple of messages") | {"none": ""}
OBSERVATIONS["message of an object"] = str(Board(BOARD))
BOOLEANS = each(True, "true", "one", "one true") | each(False, "false", "zero", "one false")
FLAGS = BOOLEANS | each(False, "none", "empty text", "empty list") | {"float of one": True}
SCORES = each(0.5, "float", "fraction", "decimal", "one number", "scored record", "equal scores", "equal numbers")
SCORES |= each(0.5, "explained number", "verdict", "object with a reward") | {"none": None, "two": 2, "float of one": 1}
SCORES |= {name: float(flag) for name, flag in BOOLEANS.items()}
INFOS = {name: False for name, value in VALUES.items() if isinstance(value, dict)}
INFOS |= each(
    False, "none", "one record", "records with types", "blocks", "messages", "tuple of messages", "message of an object"
)
REFUSED = object()

# Each entrance has the values of its list with what they mean.
ENTRANCES = {
    "first": OBSERVATIONS | {"empty list": ""},
    "observation": OBSERVATIONS,
    "result": PRINTED | OBJECTS | {"empty list": ""},
    "done": FLAGS,
    "truncated": FLAGS,
    "first info": INFOS,
    "info": each(False, *VALUES),
    "fourth": each(False, *(name for name in VALUES if not BOOLEANS.get(name))),
    "reward": SCORES,
    "outcome": SCORES,
    "score": SCORES | {"flags": 0},
    "scores": SCORES | {"flags": 0},
}


def text_of(messages):
    return "".join(message["content"] for message in messages)


class Forms(Played):
    def setUp(self):
        super().setUp()
        self.odd = types.SimpleNamespace(given={})
        self.enterContext(mock.patch.dict(sys.modules, odd=self.odd))

    def load_for(self, entrance, **keys):
        is_reward = entrance.startswith("score")
        self.load("reward" if is_reward else "environment", GAME, entrance if is_reward else "Game", **keys)

    def through(self, entrance, value):
        """Returns what focus makes of a value, or REFUSED. self.warnings then has the warnings or the error."""
        self.odd.given, self.warnings = {entrance: value}, ""
        readable.READABLE.clear()
        readable.NEWS.clear()
        try:
            got = self.read(entrance)
            if entrance in ("done", "truncated") and (complaint := "".join(readable.news().values())):
                raise JobError(complaint)  # as focus does when the group has ended
            return got
        except Exception as error:
            if not isinstance(error, (JobError, Unsupported)) and type(error).__name__ != "NoScore":
                raise
            self.warnings = str(error)
            return REFUSED

    def read(self, entrance):
        if entrance.startswith("score"):
            (score,) = self.ask("score", samples=[sample("Yes.")])["scores"]
            self.warnings += score.get("err", {}).get("message", "")
            return score.get("score", REFUSED)
        first = self.ask("open", row={}, messages=[])["messages"]
        if entrance == "first":
            return text_of(first)
        if entrance == "result":
            return text_of(self.ask("step", call={"name": "look", "arguments": {}})["messages"])
        if entrance == "outcome":
            return self.ask("outcome")["outcome"]
        answer = self.ask("step", text="go")
        return {"observation": text_of(answer["messages"]), "reward": answer["reward"]}.get(entrance, answer["done"])

    def test_a_value_is_on_the_list_or_is_refused(self):
        for entrance, listed in ENTRANCES.items():
            self.load_for(entrance)
            for name, value in VALUES.items():
                with self.subTest(entrance, value=name):
                    got = self.through(entrance, value)
                    if name in listed:
                        self.assertEqual((got, self.warnings), (listed[name], ""))
                        continue
                    self.assertRegex(self.warnings, r"(reset|step|look|get_reward|scores?) returned .+(\. |; )\w")
                    self.assertIs(got, REFUSED)

    def test_a_convention_says_which_of_two_scores_counts(self):
        verl = "def score(data_source, solution_str, ground_truth, extra_info): return {'reward': 0.5, 'score': 80}"
        self.assertEqual(self.scores(verl, [sample("Yes.")]), [80])
        source = "def score(%s): return {'rewards': [0.5], 'scores': [80]}"
        self.assertEqual(self.scores(source % "queries, prompts, labels", [sample("Yes.")]), [0.5])
        with self.assertRaisesRegex(JobError, "Each of `rewards` and `scores`"):
            self.scores(source % "completions: list[str]", [sample("Yes.")])

    def test_a_text_is_never_a_score(self):
        for entrance in "score", "reward", "outcome":
            self.load_for(entrance)
            for name in "text of a number", "bytes":
                self.assertIs(self.through(entrance, VALUES[name]), REFUSED, (entrance, name))

    def test_a_flag_that_python_would_read_against_its_meaning_is_refused(self):
        self.load_for("done")
        for name in ("text of a flag", "flags"):
            self.assertIs(self.through("done", VALUES[name]), REFUSED, name)
        self.assertIs(self.through("fourth", value=True), REFUSED)

    def test_a_game_ends_where_it_would_in_a_loop_of_python(self):
        source = "import re\nclass Game:\n def reset(self): pass\n def step(self, reply: str): return '', 1, %s"
        for flag in "reply and 'X'", "reply and 2", "re.findall('a', reply)", "float(bool(reply))", "reply or None":
            readable.READABLE.clear()
            self.assertEqual(self.play(source % flag, "Game", {}, ["", "aa", "aa"])[0], 2, flag)
            self.assertEqual(readable.news()["Game.step: an end flag"], "", flag)

    def test_a_reward_in_the_place_of_the_flag_is_refused(self):
        source = "class Game:\n def reset(self): pass\n def step(self, reply: str): return '', False, %s"
        for reward in "0.0", "-1":
            with self.assertRaisesRegex(JobError, "they may be swapped"):
                self.play(source % reward, "Game", {}, ["go"])

    def test_a_step_cannot_speak_for_the_model_unseen(self):
        self.load_for("observation")
        self.through("observation", [{"role": "assistant", "content": "left"}, MESSAGE])
        self.assertIn("a message of the user", self.warnings)

    def test_a_named_tuple_in_another_order_is_refused(self):
        source = "import collections\nStep = collections.namedtuple('Step', 'text done reward')\nclass Game:\n"
        source += " def reset(self): pass\n def step(self, reply): return Step('', False, 1)"
        with self.assertRaisesRegex(JobError, "reads it by position"):
            self.play(source, "Game", {}, ["go"])

    def test_a_fourth_value_that_is_named_truncated_ends_the_episode(self):
        source = (
            "import collections\nStep = collections.namedtuple('Step', 'text reward done truncated')\nclass Game:\n"
        )
        source += " envs = None\n def reset(self): self.envs = 0\n"
        source += " def step(self, reply): return Step([] if reply else 'On.', 1, False, bool(reply))"
        self.assertEqual((self.play(source, "Game", {}, ["", "end", ""])[0], self.warnings), (2, ""))

    def test_an_error_cuts_no_word_that_could_be_a_secret(self):
        self.load_for("done")
        for length in range(60, 130, 7):
            self.through("done", f"{'x' * length} key-{'7' * 40} {'y' * 5000}")
            self.assertIn(self.warnings.count("7"), (0, 40), length)

    def test_calls_in_the_first_messages_keep_their_names(self):
        function = {"name": "look", "arguments": '{"at": 1}'}
        as_object = types.SimpleNamespace(id="a", function=types.SimpleNamespace(**function))
        self.load_for("first")
        for call in ({"id": "a", "type": "function", "function": function}, as_object):
            self.odd.given = {"first": [{"role": "assistant", "content": None, "tool_calls": [call]}]}
            (message,) = self.ask("open", row={}, messages=[])["messages"]
            self.assertEqual(message["tool_calls"], [{"id": "a", "name": "look", "arguments": {"at": 1}}])

    def test_an_attribute_done_that_only_looks_true_stops_the_job(self):
        source = "class Hunt:\n tools = ['dig']\n def reset(self): pass\n def dig(self, done): self.done = done"
        for done in 0, 2, ["a"], False:
            self.play(source, "Hunt", {}, [("dig", {"done": done})])
        for done in 1, [True]:
            with self.assertRaisesRegex(JobError, "Hunt.done is .* write self.done = True"):
                self.play(source, "Hunt", {}, [("dig", {"done": done})])
