"""Harmless edits change no reward of an example, and no example gives a warning."""

import sys
import types
from unittest import mock

from edits import Edits, example
from played import defined, sample

GUESS = """
class Guess:
    add_get_reward = True
    def reset(self, answer):
        self.answer = answer
        self.won = False
    def step(self, action: str) -> tuple[str, float, bool]:
        self.won = action == self.answer
        self.scorer = self.get_reward
        return "No.", -0.25, self.won
    def get_reward(self):
        return float(self.won)
"""


class EditsTest(Edits):
    def provide(self, name, values):
        sys.modules[name] = types.ModuleType(name)
        self.addCleanup(sys.modules.pop, name)
        vars(sys.modules[name]).update(values, __name__=name)

    def test_rewards_for_arithmetic(self):
        self.provide("arithmetic", defined(example("examples/questions/arithmetic.py")))
        samples = [sample("3+5", answer=8), sample("2*3", answer=8, chat=True)]
        self.check_reward(example("examples/questions/score.py"), samples, [1, 0])
        self.check_reward(example("examples/questions/close.py"), samples, [1, 0.75])
        self.check_reward(example("examples/programs/score.py"), samples, [1, 0])

    def test_retrieval(self):
        search = mock.Mock(return_value=["Lima"])
        self.provide("retriever", {"load": str, "search": search})
        source = example("examples/retrieval/env.py")
        self.provide("env", defined(source))
        moves = ["<search>Peru</search>", "<answer>Lima</answer>"]
        self.check_class(source, "Retrieval", {}, moves, (0, []), index="index", top_k=1)
        search.assert_called_with("index", "Peru", 1)
        samples = [{**sample(move, golden_answers=["lima"]), "single": False} for move in moves]
        self.check_reward(example("examples/retrieval/reward.py"), samples, [-0.02, 1])

    def test_mistakes(self):
        source = example("examples/train/mistakes/game.py")
        counter = self.folder / "counter"
        counter.write_bytes(bytes(8))
        self.check_class(source, "Game", {"symbols": "00 01"}, ["a", "b"], (0, []), counter=str(counter))
        self.check_reward(source, [sample("a", symbols="00"), sample("a", symbols="01")], [1, 0])

    def test_classes_with_tools(self):
        moves = ["Which?", ("refund", {"order": "A7"}), "Done."]
        self.check_class(example("examples/support/env.py"), "Support", {"order": "A7"}, moves, (1, ["refund"]))
        moves = [("read", {"title": "Heron"}), "Tarn"]
        self.check_class(example("examples/methods/archive/env.py"), "Archive", {}, moves, (0, ["read"]))
        source = example("cmd/internal/cli/newenv/env.py")
        self.check_class(source, "Sums", {"answer": 7}, [("submit", {"answer": 7})], (1, ["calculator", "submit"]))

    def test_a_game_with_get_reward(self):
        self.check_class(GUESS, "Guess", {"answer": "red"}, ["blue", "red"], (0.5, []))

    def test_rewards_that_hide_their_errors(self):
        for parameter, value, wrong in (
            ("completion: str", "'pilot' in completion", "0"),
            ("completion: str", "json.loads(completion)['role'] == 'pilot'", "0"),
            ("completion: list[dict]", "'pilot' in completion[-1]['content']", "0"),
            ("completions: list[str]", "[json.loads(c)['role'] == 'pilot' for c in completions]", "[0]"),
            ("completions: list[list[dict]]", "['pilot' in c[0]['content'] for c in completions]", "[0]"),
        ):
            source = f"def score({parameter}):\n try: return {value}\n except TypeError: return {wrong}\nimport json"
            samples = [sample('{"role": "pilot"}'), sample('{"role": "cook"}'), sample('{"role": "pilot"}', chat=True)]
            self.check_reward(source, samples, [1, 0, 1])
