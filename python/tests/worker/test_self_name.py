"""The first parameter of a method is the object, whatever its name."""

from played import Played

SOURCE = """
class Sum:
    tools = ["add", "double"]

    def reset(s): s.total = 0
    def add(s, x: int): s.total += x
    @staticmethod
    def double(s: int): return 2 * s
    def close(s): pass
    def get_reward(s): return s.total
class Game:
    def reset(s): s.answer = "", 1, True
    def step(s, reply): return tuple(s.answer)
"""


class SelfName(Played):
    def required(self):
        tools = self.load("environment", SOURCE, "Sum")["tools"]
        return {tool["name"]: tool["parameters"]["required"] for tool in tools}

    def test_the_model_does_not_fill_it(self):
        self.assertEqual(self.required(), {"add": ["x"], "double": ["s"]})

    def test_step_gets_the_reply(self):
        self.assertEqual(self.play(SOURCE, "Game", {}, ["go"]), (1, []))
