"""Reads what the games of TextWorld return. Their `step` gives the score so far, and not the reward of the move."""

from __future__ import annotations

import sys
from typing import Any

from ...boundary.forms import doubt
from ...boundary.results import as_number

SCORE = "_focus_score"  # an attribute of TextWorld's object, so that a copy of the game has it too
ADVICE = (
    "TextWorld's own step returns the score so far, and focus adds up the rewards of all moves. "
    "If yours passes that score on, return its change in this move. If it does that already, ignore this warning"
)


def is_textworld(module: object) -> bool:
    return isinstance(module, str) and module.partition(".")[0] == "textworld"


def is_own_step(step: object) -> bool:
    """Says whether TextWorld has written a `step`. functools.wraps would copy `__module__` to an override."""
    return is_textworld(getattr(step, "__globals__", {}).get("__name__"))


def is_game(value: object) -> bool:
    return any(is_textworld(base.__module__) and "step" in vars(base) for base in type(value).__mro__)


def holds_game(value: object, depth: int = 3) -> bool:
    """Says whether an attribute has a game of TextWorld, also within other wrappers."""
    inner = getattr(value, "__dict__", {}).values()
    return depth > 0 and any(is_game(one) or hasattr(type(one), "step") and holds_game(one, depth - 1) for one in inner)


def has_own_steps(game: object) -> bool:
    """Says whether TextWorld has written the `step` of a game, and of each wrapper that its argument `wrappers` has added."""
    if not is_own_step(getattr(game, "step", None)):
        return False
    fields = vars(game)
    inner = [fields.get("batch_env"), fields.get("_wrapped_env"), *fields.get("envs", ())]
    return all(has_own_steps(one) for one in inner if one is not None)


def feedback_of(observation: object) -> object:
    """Returns the text of a GameState. Its other keys have the walkthrough."""
    if isinstance(observation, dict) and is_textworld(type(observation).__module__):
        return observation["feedback"]
    return observation


class RunningScore:
    """Reads the rewards of one class. Most classes have nothing of TextWorld, and their rewards stay as they are."""

    def __init__(self, game: Any) -> None:
        self.is_own = has_own_steps(getattr(game.step, "__self__", game))
        self.overrides = is_game(game) and not self.is_own
        # The last rewards of each open game that holds one of TextWorld, by its id. They only decide a warning.
        self.recent: dict[int, list[float]] = {}

    def begin(self, game: object) -> None:
        """Looks at a game after its `reset`."""
        if "textworld" in sys.modules and not self.is_own and not self.overrides and holds_game(game):
            self.recent[id(game)] = []

    def end(self, game: object) -> None:
        self.recent.pop(id(game), None)

    def reward_of(self, game: Any, returned: object) -> object:
        """Returns the reward of a move for the second value of `step`."""
        if self.is_own:
            owner = game.step.__self__
            score = as_number(game.step, returned) or 0.0
            gain = score - getattr(owner, SCORE, 0.0)
            setattr(owner, SCORE, score)
            return gain
        # An override may have taken the differences already, so only its author knows what is right.
        if self.overrides or self.keeps_rising(game, returned):
            doubt(game.step, "its reward", returned, ADVICE)
        return returned

    def keeps_rising(self, game: object, reward: object) -> bool:
        """Says whether the last rewards of a class that holds a game look like a score, as 1, 2, 2 and 1, 1, 1, 1 do."""
        recent = self.recent.get(id(game))
        if recent is None or not isinstance(reward, (int, float)):
            return False
        if reward <= 0 or recent and reward < recent[-1]:
            recent.clear()
        if reward > 0:
            recent.append(reward)
        return len(recent) > 3 or len(recent) == 3 and recent[0] < recent[2]
