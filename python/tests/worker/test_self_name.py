"""The first parameter of a method is the object, whatever its name."""

from played import Played

SOURCE = """
class Sum:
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
    def required(self, **keys):
        tools = self.load("environment", SOURCE, "Sum", **keys)["tools"]
        return {tool["name"]: tool["parameters"]["required"] for tool in tools}

    def test_the_model_does_not_fill_it(self):
        self.assertEqual(self.required(), {"add": ["x"], "double": ["s"]})

    def test_step_gets_the_reply(self):
        self.assertEqual(self.play(SOURCE, "Game", {}, ["go"]), (1, []))

    def test_an_old_run_keeps_its_prompt(self):
        self.assertEqual(
            self.required(legacy={"self_by_name": True}), {"add": ["s", "x"], "close": ["s"], "double": ["s"]}
        )
