"""The game as a class with a tool."""

import contextvars

import game
import service

# Each rollout and each copy of one must have its own.
GAME: contextvars.ContextVar[game.Game] = contextvars.ContextVar("game")


class Tools:
    def reset(self, shows: bool, outages: str, **row: object) -> object:
        self.game = game.Game()
        GAME.set(self.game)
        self.shows = shows
        self.outages = outages
        self.task = row["id"]
        return game.first_observation(row)

    def move(self, value: int) -> dict[str, object]:
        """Moves."""
        text, picture = GAME.get().play(f"<m>{value}</m>")
        service.ask(self.outages, (self.task, text))  # one task has few different games
        return {
            "result": [text, picture] if self.shows else text,
            "mistake_turn": "this" if self.game.just_erred() else None,
        }

    def get_reward(self) -> float:
        return self.game.score()
