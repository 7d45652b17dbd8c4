"""Calls the `reset` of a game with the columns that it takes."""

from __future__ import annotations

import re
from typing import Any

from ...boundary.declarations import Guesses
from ...boundary.hints import MOST_WRAPPERS
from ...boundary.signatures import Signature
from ...runtime.behaviors import Legacy
from ...runtime.calls import Call
from .base import Frame, OpenAgain, columns_for, packages_of

REFUSED_KEYWORD = re.compile(
    r"(?:(\w+)\(\) )?got (?:an unexpected keyword|multiple values for(?: keyword)?) argument '(.*?)'(?:$|\. )"
)


class Reset:
    """The `reset` of a class. Only a call shows whether its **kwargs go on to a package, which takes no columns."""

    def __init__(self, game: Any, guesses: Guesses) -> None:
        self.kind, self.guesses = type(game), guesses
        self.signature = Signature.of(game.reset)
        self.wrapped = wrapped_resets(game)
        self.refused: set[str] = set()  # the keywords that `reset` hands to a function which refuses them

    async def run(self, call: Call, state: Any, frame: Frame, row: Frame, **usual: object) -> Any:
        """usual has the arguments of the package's own loop. A column of the same name replaces one."""
        offered = columns_for(state, frame, row, **usual)
        given = {name: value for name, value in offered.items() if name not in self.refused}
        try:
            first = await call.run(state.reset, **given)
        except TypeError as error:
            name = self.passed_on(error)
            # Without its seed, the rollouts of a task would play different games.
            if name not in given or name in ("seed", *self.signature.names):
                raise
            self.refused.add(name)
            raise OpenAgain from None
        self.warn_of(row.keys() - given.keys() - {"prompt", "id", "seed"})
        return first

    def passed_on(self, error: TypeError) -> str:
        """Returns the keyword that another function has refused, or "" if the error is a fault of the class."""
        found = REFUSED_KEYWORD.search(str(error))
        if not found or Legacy.reset_gets_all_columns:
            return ""
        # In a class without these bases, **row asks for columns. So Config(**row) must fail on a misspelt one.
        return found[2] if found[1] == "reset" or packages_of(self.kind) & {"gymnasium", "textarena"} else ""

    def warn_of(self, left_out: set[str]) -> None:
        """Names the columns that the game may have wanted."""
        if lost := sorted(left_out & self.refused):
            self.guesses.add(
                f"{self.kind.__name__}.reset does not get the columns {', '.join(lost)}, because it passes its "
                "**kwargs on to a function that refuses them. Give it a parameter for each column that it reads. "
                "If it reads none, name its parameters in place of **kwargs"
            )
        for inner, reset in self.wrapped.items():
            if lost := sorted(name for name in left_out - self.refused if reset.keywords or name in reset.names):
                self.guesses.add(
                    f"{inner}.reset does not get the columns {', '.join(lost)}, because its wrapper "
                    f"{self.kind.__name__} does not take them. Remove the wrapper, or let its reset pass them on"
                )


def wrapped_resets(game: Any) -> dict[str, Signature]:
    """Returns the signatures inside a wrapper, by class. Gymnasium, GEM and TextArena all keep the game in `env`."""
    resets = {}
    for _ in range(MOST_WRAPPERS):
        game = getattr(game, "__dict__", {}).get("env")
        if hasattr(type(game), "reset"):
            resets[type(game).__name__] = Signature.of(game.reset)
    return resets
