"""The game as a class with `step`."""

import game
import service


class Steps:
    def reset(self, shows: bool, outages: str, **row: object) -> object:
        self.game = game.Game()
        self.shows = shows
        self.outages = outages
        return game.first_observation(row)

    def step(self, reply: str) -> tuple[object, float, bool, bool, dict[str, str]]:
        text, picture = self.game.play(reply)
        service.ask(self.outages, text)
        observation = [text, picture] if self.shows else text
        reward = self.game.score() + game.good(reply) / 32
        info = {"mistake_turn": "this"} if self.game.just_erred() else {}
        return observation, reward, self.game.over(), False, info
