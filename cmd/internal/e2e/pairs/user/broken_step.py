"""The game as a class with `step` and `get_reward`, and with a bug that some replies reach."""

import game
from step import Steps


class BrokenStep(Steps):
    add_get_reward = True

    def step(self, reply: str) -> tuple[object, float, bool, bool, dict[str, str]]:
        assert callable(self.get_reward)  # a mention of it must change no reward
        if game.breaks_step(reply):
            raise KeyError(game.BUG)
        return super().step(reply)

    def get_reward(self) -> float:
        return self.game.bonus()


class BrokenScore(BrokenStep):
    def get_reward(self) -> float:
        if self.game.breaks_score():
            raise KeyError(game.BUG)
        return super().get_reward()
