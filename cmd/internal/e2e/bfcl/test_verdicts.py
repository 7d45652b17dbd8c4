"""Plays examples/bfcl with scripted calls, and compares each reward with the verdict of BFCL's own checker."""

import ast
import copy
import importlib
import inspect
import json
import os
import random
import sys
import tempfile
import unittest
import uuid
from importlib.resources import files
from pathlib import Path

from bfcl_eval.constants.executable_backend_config import CLASS_FILE_PATH_MAPPING
from bfcl_eval.eval_checker.multi_turn_eval.multi_turn_checker import multi_turn_checker
from focus_rollouts import play

EXAMPLE = Path(__file__).parents[4] / "examples/bfcl"


def read(name):
    return [json.loads(line) for line in (files("bfcl_eval") / "data" / name).read_bytes().splitlines()]


def as_call(entry, text):
    """Returns a reference call as a model would write it, with a name for each argument."""
    call = ast.parse(text, mode="eval").body
    classes = [getattr(importlib.import_module(CLASS_FILE_PATH_MAPPING[n]), n) for n in entry["involved_classes"]]
    [method] = [getattr(each, call.func.id) for each in classes if hasattr(each, call.func.id)]
    arguments = dict(zip(list(inspect.signature(method).parameters)[1:], map(ast.literal_eval, call.args)))
    arguments |= {keyword.arg: ast.literal_eval(keyword.value) for keyword in call.keywords}
    return {"name": call.func.id, "arguments": arguments}


def dialogues(category):
    """Returns each entry with its reference, and with the reference calls of each turn."""
    name = f"BFCL_v4_multi_turn_{category}.json"
    return [
        (entry, row["ground_truth"], [[as_call(entry, text) for text in turn] for turn in row["ground_truth"]])
        for entry, row in zip(read(name), read(f"possible_answer/{name}"), strict=True)
    ]


def verdict(entry, truth, turns):
    """Asks BFCL's checker. It runs the calls as code, which is safe because this test has written them."""
    # The checker must not see what earlier dialogues have left in default arguments, or in its own global variables.
    sys.modules.pop(CLASS_FILE_PATH_MAPPING["TwitterAPI"], None)
    steps = [[[f"{call['name']}(**{call['arguments']!r})"] for call in turn] for turn in turns]
    return multi_turn_checker(steps, truth, entry, "", "model_" + uuid.uuid4().hex)["valid"]


def script(entry, turns):
    replies = []
    for turn in turns:
        replies += [[f"<tool_call>\n{json.dumps(call)}\n</tool_call>"] for call in turn] + [["Done."]]
    return {"prompt": f"({entry['id']})", "turns": replies}


def played(category, cases, size=1):
    """Returns the rewards of each dialogue, in their order."""
    # Two dialogues begin alike, so a system message tells the scripted policy which one it has.
    rows = [entry | {"system": f"({entry['id']})"} for entry, _, _ in cases]
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, f"{category}.json")
        path.write_text("\n".join(map(json.dumps, rows)))
        run = play(
            EXAMPLE / "job.yaml",
            set={"tasks.path": str(path), "search.size": size},
            policy={"kind": "scripted", "path": [script(entry, turns) for entry, _, turns in cases]},
            out=Path(folder, "run"),
            quiet=True,
        )
        rewards = {entry["id"]: [] for entry in rows}
        for episode in run.episodes():
            rewards[episode.task_id].append(episode.reward)
    return rewards


def drop_a_call(rng, turns, turn):
    del turns[turn][rng.randrange(len(turns[turn]))]


def repeat_a_call(rng, turns, turn):
    turns[turn].append(rng.choice(turns[turn]))


def reverse_a_turn(rng, turns, turn):
    turns[turn].reverse()


def call_a_turn_early(rng, turns, turn):
    turns[turn - 1].append(turns[turn].pop(0))


def change_an_argument(rng, turns, turn):
    arguments = rng.choice(turns[turn])["arguments"]
    name = rng.choice([*arguments] or ["unknown"])
    old = arguments.get(name, "")
    arguments[name] = not old if isinstance(old, bool) else old + (1 if isinstance(old, int | float) else old[:1])


def drop_an_argument(rng, turns, turn):
    arguments = rng.choice(turns[turn])["arguments"]
    arguments.pop(rng.choice([*arguments] or [""]), None)


SPOILERS = [drop_a_call, repeat_a_call, reverse_a_turn, call_a_turn_early, change_an_argument, drop_an_argument]


def spoiled(cases, seed):
    """Spoils one turn of each dialogue. Over six seeds, each dialogue meets each spoiler."""
    rng = random.Random(seed)
    cases = copy.deepcopy(cases)
    for number, (_, _, turns) in enumerate(cases):
        turn = rng.choice([at for at, calls in enumerate(turns) if calls])
        SPOILERS[(number + seed) % len(SPOILERS)](rng, turns, turn)
    return cases


class Verdicts(unittest.TestCase):
    maxDiff = None

    def passed(self, category, cases, size=1):
        """Compares the rewards with the verdicts, and returns how many dialogues have passed."""
        got = played(category, cases, size)
        want = {entry["id"]: [float(verdict(entry, truth, turns))] * size for entry, truth, turns in cases}
        self.assertEqual({name: (got[name], want[name]) for name in want if got[name] != want[name]}, {})
        return sum(rewards[0] for rewards in want.values())

    def test_the_reference_calls_in_two_rollouts_at_once(self):
        self.assertEqual(self.passed("base", dialogues("base"), size=2), 200)

    def test_spoiled_calls(self):
        cases = dialogues("base")
        for seed in range(len(SPOILERS) if os.environ.get("FOCUS_ALL_CASES") else 1):
            with self.subTest(seed=seed):
                self.assertIn(self.passed("base", spoiled(cases, seed)), range(20, 180))

    def test_tools_that_come_in_a_later_turn(self):
        # This reference calls `tail` before it is offered. BFCL runs such a call, and focus refuses it.
        cases = [case for case in dialogues("miss_func") if case[0]["id"] != "multi_turn_miss_func_49"]
        self.assertEqual(self.passed("miss_func", cases), 199)

    def test_a_tool_that_has_not_come_yet_is_refused(self):
        entry, truth, turns = dialogues("miss_func")[0]
        # Its third turn has no reference calls, and `sort` comes after it. The result would also count in the fourth.
        turns[2:4] = [turns[3], turns[1][1:]]
        self.assertTrue(verdict(entry, truth, turns))
        self.assertEqual(played("miss_func", [(entry, truth, turns)]), {entry["id"]: [0]})

    def test_the_text_of_a_call_is_never_code(self):
        entry, truth, turns = dialogues("base")[0]
        with tempfile.TemporaryDirectory() as folder:
            code = f"open({str(Path(folder, 'ran'))!r}, 'w')"
            turns[0][:0] = [{"name": code, "arguments": {}}, {"name": "cd", "arguments": {f"folder={code}, x": code}}]
            self.assertEqual(played("base", [(entry, truth, turns)]), {entry["id"]: [1]})
            self.assertEqual(list(Path(folder).iterdir()), [])

    def test_the_example_is_short(self):
        self.assertLessEqual(sum(len(path.read_text().splitlines()) for path in EXAMPLE.glob("*.py")), 60)
