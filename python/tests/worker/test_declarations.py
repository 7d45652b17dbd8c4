"""What decides the form of a reward and the role of a method, and which warning says so."""

import re

from focus_worker.runtime.blame import JobError
from focus_worker.runtime.calls import Unsupported
from played import Played, sample

HELPERS = """
import concurrent.futures, json, re
def last(c): return c[-1]["content"]
class Reader:
    def last(self, c): return [m for m in c if m.get("role") == "assistant"][-1]["content"]
reader = Reader()
def either(c):
    if isinstance(c, str):
        c = [{"content": c.strip()}]
    return "".join(m["content"] for m in c)
"""
GEM = '''
class Env:
    __module__ = "%s"
    def spawn(self):
        """Makes another one."""
class Sudoku(Env):
    def reset(self, seed=None): return "Rules.", {"suffix": "board 1"}
    def step(self, action): return action, 1.0, False, False, {"suffix": "board 2"}
'''


def game(*methods):
    lines = ["def reset(self): pass", "def get_reward(self): return 1", *methods]
    return "import typing\nclass Game:\n" + "".join(f"    {line}\n" for line in lines)


class Warned(Played):
    def assert_warning(self, want):
        self.assertIn(want, self.warnings)
        self.assertEqual(bool(want), bool(self.warnings), self.warnings)


class FormsTest(Warned):
    def test_rewards_without_hints(self):
        imports = f"from {self.module(HELPERS)} import *\n"
        for parameters, value, chat in (
            ("completions", "[c[0]['content'] == 'yes' for c in completions]", False),
            ("completions", "[c[0]['content'] == 'yes' for c in completions]", True),
            ("completions", "[t == 'yes' for t in map(reader.last, completions)]", False),
            ("completions", "[last(c=c) == either(c) == 'yes' for i, c in enumerate(completions)]", False),
            ("completions", "[c == 'yes' for c in completions]", False),
            ("completions: list", "[c == 'yes' for c in completions]", False),
            ("completions", "[c == m['content'] for c, m in zip(completions, [{'content': 'yes'}])]", False),
            ("prompts, completions", "[prompts[0][0]['role'] == 'user' and completions[0] == 'yes']", False),
            ("completion", "completion[0]['content'] == 'yes'", True),
            ("completion", "completion == last([{'content': 'yes'}])", True),
            ("completion, **more", "len(completion)", True),
            ("state", "state['completion'][-1]['content'] == 'yes'", False),
            ("one", "[{'overall': one[0]['response'] == 'yes'}]", True),
        ):
            with self.subTest(parameters, value=value):
                source = f"{imports}def score({parameters}): return {value}"
                self.assertEqual(self.scores(source, [sample("yes", chat=chat, answer="yes")]), [1])
                self.assert_warning("")

    def test_code_for_a_text_is_asked_for_a_hint(self):
        for parameters, value, line in (
            ("completion, answer, **more", "answer in completion", "completion: str"),
            ("completions, answer", "[c == a for c, a in zip(completions, answer)]", "completions: list[str]"),
        ):
            with self.subTest(parameters), self.assertRaisesRegex(JobError, re.escape(line)):
                self.scores(f"def score({parameters}): return {value}", [sample("yes", chat=True, answer="y")])

    def test_a_lambda_among_others(self):
        reward = "lambda completions: [(lambda c: c == 'yes')(c[0]['content']) for c in completions]"
        source = f"score = dict(other=lambda completions: ['y' in completions[0]], own={reward},\n)['own']"
        for chat in (False, True):
            self.assertEqual(self.scores(source, [sample("yes", chat=chat)]), [1])

    def test_a_reward_without_a_source_needs_a_hint(self):
        source = 'exec(\'def score(completions): return [c[0]["content"] == "yes" for c in completions]\')'
        self.assertEqual(self.scores(source, [sample("yes", chat=True)]), [1])
        with self.assertRaisesRegex(JobError, re.escape("`completions: list[list[dict]]`")):
            self.scores(source, [sample("yes")])

    def test_a_hint_decides(self):
        imports = f"from {self.module(HELPERS)} import *\n"
        for parameters, value, chat in (
            ("completions: list[str]", "[len(c) == 3 for c in completions]", True),
            ("completions: list[str]", "[str(c) == 'yes' for c in completions]", True),
            ("completions: list[str]", "[isinstance(c, str) and either(c) == 'yes' for c in completions]", True),
            ("completions: list[list[dict]]", "[len(c) == 1 for c in completions]", False),
            ("completion: str, **more", "len(completion) == 3", True),
            ("completions: list[str]", "[len(c) == 3 or c[0]['content'] for c in completions]", True),
            ("completions: list[list[dict]]", "['yes' not in c for c in completions]", False),
            ("prompt: list[dict], completion: str", "len(prompt) == 1 and completion == 'yes'", False),
        ):
            with self.subTest(parameters, value=value):
                source = f"{imports}def score({parameters}): return {value}"
                self.assertEqual(self.scores(source, [sample("yes", chat=chat)]), [1])
                self.assert_warning("")

    def test_a_form_that_the_convention_lacks_is_refused(self):
        for source, keys, line in (
            ("def score(response: list[dict]): return 1", {}, "response: str"),
            ("def score(completion: list[dict]): return 1", {"convention": "plain"}, "against its type hint"),
            ("def score(completion): return completion[0]['role']", {"convention": "plain"}, "reads messages"),
        ):
            with self.subTest(source), self.assertRaisesRegex(JobError, re.escape(line)):
                self.scores(source, [sample("yes")], **keys)

    def test_a_cell_follows_its_hint(self):
        for hint, cell, want in (
            ("int", "42", 42),
            ("int", "42.0", 42),
            ("float", "1", 1.0),
            ("bool", "FALSE", False),
            ("list[str]", "['a', 'b']", ["a", "b"]),
            ("list[int]", '["1", 2]', [1, 2]),
            ("__import__('typing').NewType('Id', int)", "42", 42),
            ("dict", '{"a": null}', {"a": None}),
            ("int | None", "", None),
            ("int | str", "42", "42"),
            ("str", "007", "007"),
        ):
            one = {**sample("", answer=cell), "cells": True}
            for source in (
                f"def score(response, answer: {hint}): return repr(answer) == {repr(want)!r}",
                f"def score(completions, answer: list[{hint}]): return [repr(answer[0]) == {repr(want)!r}]",
                f"def score(solution_str, ground_truth: {hint}): return repr(ground_truth) == {repr(want)!r}",
            ):
                self.assertEqual(self.scores(source, [one]), [1], source)
        with self.assertRaisesRegex(JobError, "answer: int, but the cell of the CSV file is '4.5'"):
            self.scores("def score(response, answer: int): return 1", [{**sample("", answer="4.5"), "cells": True}])

    def test_a_parameter_for_the_trainer_that_is_not_read_needs_none(self):
        for value, reads in ("1", False), ("trainer_state.global_step", True):
            loaded = self.load("reward", f"def score(completions, trainer_state): return [{value}]", "score")
            self.assertEqual(loaded["trainer"], reads)

    def test_keywords_bring_the_reasoning(self):
        source = "def score(completion: str, **more): return len(completion)"
        self.assertEqual(self.scores(source, [sample("yes", reasoning="so")]), [5])
        self.assert_warning("reward.text")
        self.assertEqual(self.scores(source, [{**sample("yes", reasoning="so"), "chosen": "yes"}]), [3])
        self.assert_warning("")

    def test_a_hint_decides_under_a_key_or_a_trainer(self):
        source = "def score(completions: list[str]): return [len(completions[0])]"
        for keys in ({"trainer": {"parses_replies": 0}}, {"convention": "trl"}):
            self.assertEqual(self.scores(source, [sample("yes", chat=True)], **keys), [3])
            self.assert_warning("")

    def test_a_function_that_uses_the_reward(self):
        source = "def score(response): return 1\ndef twice(response): return 2 * score(response)"
        with self.assertRaisesRegex(Unsupported, "both twice and score .* reward.name"):
            self.scores(source, [sample("yes")], name=None)

    def test_a_step_against_its_hint_is_refused(self):
        with self.assertRaisesRegex(Unsupported, "has the type hint of a tool"):
            self.load("environment", game("def step(self, to) -> str: return '', 0, True"), "Game")

    def test_classes(self):
        helper = "def hint(self): 'Helps.'"
        for methods, tools, warning in (
            (["def step(self, to): return to.upper()"], ["step"], "for a tool"),
            (["def step(self, reply): return 'moved'"], ["step"], "for a tool"),
            (["def step(self, response: str): return response"], ["step"], "for a tool"),
            (["def step(self, reply) -> str: return reply"], ["step"], ""),
            (["def step(self, metres: int): return metres"], ["step"], ""),
            (["def step(self, to): return '', self.get_reward(), True"], [], "add_get_reward"),
            (["def step(self, to): return self.hint(), 0, True", helper], [], "tools = []"),
            (["def step(self, to): return self.hint(), 0, True", helper, "tools = []"], [], ""),
        ):
            with self.subTest(methods):
                listed = [f"tools = {tools}"] if tools else []
                self.assertEqual(self.play(game(*methods, *listed), "Game", {}, ["go"]), (1, tools))
                self.assert_warning(warning)


class DeclarationsTest(Warned):
    def test_rewards(self):
        helpers = self.module(
            "def ids(more): return len(more.get('completion_ids', []))\n"
            "def has_role(c): return 'role' in c[0] and c[0]['role'] == 'assistant'"
        )
        said = sample("Say.")
        size = "return len(completion)\nscore.completion_form = "
        sizes = "return [len(completions[0])]\nscore.completion_form = "
        role = "try: return [json.loads(c)['role'] for c in completions]\n except TypeError: return [0]"
        for source, one, want in (
            (f"def score(completions):\n {role}", sample('{"role": 1}'), 1),
            ("def score(completion: 'Optional[str]', **_): return 'y' in completion", sample("yes", chat=True), 1),
            (f"def score(completion: 'List[Unknown]'): return {helpers}.has_role(completion)", sample("yes"), 1),
            (f"def score(completion, **_): {size}'text'", sample("yes", chat=True), 3),
            (f"def score(completions: list[str]): {sizes}'text'", sample("yes", chat=True), 3),
            (f"def score(completion: str): {size}'messages'", sample("yes"), 1),
            ("def score(completion: str, prompt): return f'{completion}' == prompt[0]['content']", said, 1),
            ("def score(completion: str): return [{'content': 'Say.'}][0]['content'] == str(completion)", said, 1),
            (f"def score(completions, **more): return [{helpers}.ids(more)]", sample(""), 1),
        ):
            with self.subTest(source):
                text = f"import json, {helpers}\n{source}"
                self.assertEqual(self.scores(text, [one]), [want])
                self.assert_warning("")

    def test_a_bound_keyword_hides_a_column(self):
        source = "import functools\nscore = functools.partial(lambda response, scale: scale, scale=2)"
        for keys, want, warning in (
            ({}, 2, "args.scale"),
            ({"args": {"scale": 3}}, 3, ""),
        ):
            self.assertEqual(self.scores(source, [sample("", scale=5)], **keys), [want])
            self.assert_warning(warning)

    def test_completion_form_names_a_form(self):
        with self.assertRaisesRegex(Unsupported, "completion_form of the reward is 'str'"):
            self.load("reward", "def score(completion): return 1\nscore.completion_form = 'str'", "score")

    def test_a_helper_reads_the_output_of_a_program(self):
        helpers = self.module("def size(more): return len(more.get('output', ''))")
        source = f"import {helpers}\ndef score(response, **more): return {helpers}.size(more)"
        self.assertEqual(self.scores(source, [{**sample(""), "output": "four"}]), [4])
        self.assert_warning("a parameter `output`")

    def test_the_other_form_is_tried_only_where_it_can_help(self):
        for value, want in (
            ("len(completions)", None),
            ("completions[0].count('s') + 1", 1),
            ("'y' in completions[0]", None),
            ("len(completions[0][0]['content'])", None),
        ):
            self.load("reward", f"def score(completions): return [{value}]", "score")
            answer = self.ask("score", samples=[sample("yes")], form="other")
            self.assertEqual(answer.get("scores"), want and [{"score": want}], value)

    def test_a_step_that_delegates(self):
        for head in (
            "(self, reply)",
            "(self, to) -> 'tuple[str, float, bool]'",
            "(self, to) -> typing.NamedTuple('Move', [(n, int) for n in 'abc'])",
        ):
            source = game(f"def step{head}: return tuple(['', 2, True])")
            self.assertEqual(self.play(source, "Game", {}, ["go"]), (3, []))
            self.assert_warning("")

    def test_add_get_reward_is_true_or_false(self):
        with self.assertRaisesRegex(Unsupported, "Game.add_get_reward is 'no'"):
            self.load("environment", game("def step(self, reply): return '', 0, True", "add_get_reward = 'no'"), "Game")

    def test_gem(self):
        moves = ["Good.", "See board 2"]
        for module, tools, seen in (
            ("gem.core", [], ["Rules.\nboard 1", "Good.\nboard 2", "See board 2"]),
            ("mine", ["spawn"], ["Rules.", *moves]),
        ):
            self.assertEqual(self.play(GEM % module, "Sudoku", {}, moves), (2, tools))
            self.assertEqual([message["content"] for message in self.seen], seen)
            self.assert_warning('info["suffix"]' if tools else "")
