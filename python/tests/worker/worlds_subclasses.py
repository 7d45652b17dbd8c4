"""What subclasses and wrappers of the packages' games get of a row. The stage `worlds` runs these tests."""

from played import Played, defined

GYM = """
import gymnasium
class Plain:
    def reset(self, **row): return repr(row["options"]), {}
    def step(self, action): return "", 1, True, False, {}
class Row(Plain, gymnasium.Env):
    action_space = observation_space = gymnasium.spaces.Text(9)
class Named(Row):
    def reset(self, options, **row): return repr(options), {}
class Usual(Row):
    def reset(self, seed=None, options=None): return repr(options), {}
class More(Row):
    def reset(self, seed=None, options=None, **kw): return repr(options), {}
class Less(Row):
    def reset(self, options=None): return repr(options), {}
class PassesOn(Usual):
    def reset(self, **kw): return super().reset(**kw)
class Wraps(Plain):
    def reset(self, **kw): return Usual().reset(**kw)
class Faulty(Plain):
    def reset(self, **row): return self._make(**row)
    def _make(self, seed, options, level=1): return "Go."
class Level(Row):
    def reset(self, seed=None, options=None, level=1): return str(level), {}
def limited(): return gymnasium.wrappers.TimeLimit(Level(), 3)
"""
GEM = """
from gem.envs.game_env.guess_the_number import GuessTheNumberEnv
class Game(GuessTheNumberEnv):
    def reset(self, **kw): return super().reset(**kw)
"""
ARENA = """
from textarena.envs.Cryptarithm.env import CryptarithmEnv
from textarena.envs.GuessTheNumber.env import GuessTheNumberEnv
class Top(GuessTheNumberEnv):
    def reset(self, num_players, seed=None, top=20):
        self.max_number = top
        super().reset(num_players, seed)
class PassesOn(Top):
    def reset(self, **kw): super().reset(**kw)
class Needs(Top):
    def reset(self, num_players, seed, top): super().reset(num_players, seed, top)
"""
SKYRL = """
from skyrl_gym.envs.gsm8k.env import GSM8kEnv
class Asks(GSM8kEnv):
    def init(self, prompt): return [{"role": "user", "content": "2+2"}], {}
"""


def arena_text(top):
    game = defined(ARENA)["Top"]()
    game.reset(1, 1, top)
    return game.get_observation()[1][0][1]


class Subclasses(Played):
    def first(self, source, name, row, **keys):
        self.loaded = self.load("environment", source, name, **keys)
        prompt = [{"role": "user", "content": row["prompt"]}] if "prompt" in row else []
        messages = self.ask("open", row=row, messages=prompt)["messages"]
        self.ask("close")
        return [message["content"] for message in messages]

    def test_the_options_of_a_question_are_not_those_of_gymnasium(self):
        for names, want in {"Plain Row Named": "['a']", "Usual More Less PassesOn Wraps": "None"}.items():
            for name in names.split():
                self.assertEqual(self.first(GYM, name, {"prompt": "Q", "options": ["a"]}), ["Q", want], name)

    def test_options_from_csv(self):
        row = {"options": '{"level": 4}', "other": 1}
        for name in "Usual", "PassesOn", "Wraps":
            self.assertEqual(self.first(GYM, name, row), ["{'level': 4}"], name)
        self.assertEqual(self.first(GYM, "Plain", row), [repr(row["options"])])

    def test_a_lost_column_is_named(self):
        with self.assertRaisesRegex(Exception, "Level.reset does not get the columns level, because its wrapper"):
            self.first(GYM, "limited", {"level": 7, "other": 1})
        self.first(GYM, "Wraps", {"level": 7})
        self.assertIn("Wraps.reset does not get the columns level,", self.warnings)
        with self.assertRaisesRegex(TypeError, "levle"):
            self.first(GYM, "Faulty", {"levle": 7})

    def test_gem_takes_no_options(self):
        text, info = defined(GEM)["Game"]().reset(seed=1)
        for row in {}, {"seed": 2**32 + 1}:
            self.assertEqual(self.first(GEM, "Game", row), [text + info["suffix"]])
            self.assertEqual(self.warnings, "")

    def test_textarena_gets_columns(self):
        row = {"top": 500, "num_players": 2, "other": 1}
        for name, tasks in {"Top": "seeds", "PassesOn": "seeds", "Needs": "rows"}.items():
            self.assertEqual(self.first(ARENA, name, row), [arena_text(500)], name)
            self.assertEqual(self.loaded["tasks"], tasks)

    def test_textarena_shows_the_prompt_and_its_own_text_once(self):
        text = arena_text(20)
        for prompt, want in [
            ("Bisect.", ["Bisect.", text]),
            (text, [text]),
            (text + " Bisect.", [text + " Bisect."]),
            (arena_text(30), [text]),
        ]:
            self.assertEqual(self.first(ARENA, "Top", {"prompt": prompt}), want)

    def test_invalid_moves_get_the_reward_that_the_game_means(self):
        game = defined(ARENA)["CryptarithmEnv"]()
        game.reset(1, 1)
        moves = ["[S 9]", "no", "no"]
        game.step(moves[0])
        self.assertGreater(game._progress(), 0)
        self.assertEqual(self.play(ARENA, "CryptarithmEnv", {}, moves)[0], game._progress())

    def test_skyrl_can_write_the_prompt(self):
        self.assertEqual(self.first(SKYRL, "Asks", {"reward_spec": {"ground_truth": "4"}}), ["2+2"])
        self.assertTrue(self.loaded["observes"])
