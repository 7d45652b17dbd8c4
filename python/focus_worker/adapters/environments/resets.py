"""Calls the `reset` of an environment with the columns that it takes."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, Protocol

from ...boundary.cells import needs_conversion, typed_cell
from ...boundary.columns import task_pictures, with_images
from ...boundary.declarations import Guesses, bound_keywords
from ...boundary.defaults import lacks
from ...boundary.forms import warn
from ...boundary.hints import MAX_WRAPPERS, hints_of
from ...boundary.signatures import Signature
from ...runtime.blame import JobError
from ...runtime.calls import Call, Unsupported
from .base import OpenAgain, packages_of

if TYPE_CHECKING:
    from ...runtime.frames import Frame
    from ...runtime.messages import Sample

REFUSED_KEYWORD = re.compile(
    r"(?:(\w+)\(\) )?got (?:an unexpected keyword|multiple values for(?: keyword)?) argument '(.*?)'(?:$|\. )"
)


class Game(Protocol):
    """An object of the user that has a method `reset`, with whatever parameters."""

    @property
    def reset(self) -> Callable[..., object]: ...


class Reset:
    """Calls the method `reset` of one class, and learns which keywords that method passes on to code which refuses them."""

    def __init__(self, game: Game, guesses: Guesses) -> None:
        self.kind, self.guesses = type(game), guesses
        self.signature = Signature.of(game.reset)
        self.wrapped = wrapped_resets(game)
        self.refused: set[str] = set()  # the keywords that `reset` hands to a function which refuses them

    async def run(self, call: Call, state: Game, frame: Frame, row: Mapping[str, object], **usual: object) -> Any:
        """Returns what `reset` returns.

        usual has the arguments that its package would pass, unless columns replace them.
        """
        offered = columns_for(state, frame, row, **usual)
        given = {name: value for name, value in offered.items() if name not in self.refused}
        try:
            first = await call.run(state.reset, **given)
        except TypeError as error:
            name = self.refused_keyword(error)
            # Without its seed, the rollouts of a task would play different games.
            if name not in given or name in ("seed", *self.signature.names):
                raise
            self.refused.add(name)
            raise OpenAgain from None
        self.warn_of(row.keys() - given.keys() - {"prompt", "id", "seed"})
        return first

    def refused_keyword(self, error: TypeError) -> str:
        """Returns the keyword that another function has refused, or "" if the error is a fault of the class."""
        found = REFUSED_KEYWORD.search(str(error))
        if not found:
            return ""
        # Outside of Gymnasium and TextArena, **row asks for columns. So Config(**row) must fail on a misspelt column.
        return found[2] if found[1] == "reset" or packages_of(self.kind) & {"gymnasium", "textarena"} else ""

    def warn_of(self, left_out: set[str]) -> None:
        """Warns of the columns that `reset` has not got, although the game may read them."""
        if lost := sorted(left_out & self.refused):
            self.guesses.add(
                f"{self.kind.__name__}.reset does not get the columns {', '.join(lost)}, because it passes its "
                "**kwargs on to a function that refuses them. Give it a parameter for each column that it reads. "
                "If it reads none, name its parameters in place of **kwargs"
            )
        for inner, reset in self.wrapped.items():
            if lost := sorted(name for name in left_out - self.refused if reset.keywords or name in reset.names):
                text = (
                    f"{inner}.reset does not get the columns {', '.join(lost)}, because its wrapper "
                    f"{self.kind.__name__} does not take them. Remove the wrapper, or let its reset pass them on"
                )
                # With a parameter of that name, the game would play another task than that of the row.
                if set(lost) & set(reset.names) - {"options"}:
                    raise JobError(text)
                self.guesses.add(text)


def layers_of_game(game: object) -> list[Any]:
    """Returns a game and those inside of it, from the outside. Wrappers keep their game in the attribute `env`."""
    layers = [game]
    while len(layers) <= MAX_WRAPPERS and (inner := getattr(layers[-1], "__dict__", {}).get("env")) is not None:
        layers.append(inner)
    return layers


def wrapped_resets(game: object) -> dict[str, Signature]:
    """Returns the signature of each `reset` inside of a wrapper, by class."""
    inner = layers_of_game(game)[1:]
    return {type(one).__name__: Signature.of(one.reset) for one in inner if hasattr(type(one), "reset")}


def columns_for(state: Game, frame: Frame, row: Mapping[str, object], **more: object) -> dict[str, object]:
    """Returns the arguments that `reset` accepts: the columns of a row, and the values in `more` that no column replaces."""
    signature, offered = Signature.of(state.reset), {**more, **row}
    for name in (*frame.get("absent", ()), *frame.get("empty", ())):
        if name not in row or not lacks(frame, name):
            continue
        # The column `seed` of another row must not take this task's seed away.
        if name in more:
            offered[name] = more[name]
        elif name in signature.optional:
            del offered[name]
    if (
        "pictures" in signature.names
        and "pictures" not in row
        and (frame.get("parts") or "pictures" not in signature.optional)
    ):
        offered["pictures"] = task_pictures(frame)
    for name in bound_keywords(state.reset):
        offered.pop(name, None)
    missing = signature.missing(offered)
    if missing and frame["op"] == "probe":  # with the first row of the job
        raise Unsupported(
            f"{type(state).__name__}.reset asks for {' and '.join(missing)}, but the row has only {', '.join(row) or 'no columns'}. "
            f"Rename the parameter. If only some rows have the column, give it a default value, such as {missing[0]}=None"
        )
    given = signature.accepted(offered)
    if frame.get("cells"):
        hints = hints_of(state.reset)
        for name in given.keys() & row.keys():
            given[name] = typed_cell(f"{type(state).__name__}.reset", name, given[name], hints.get(name))
    warn_of_lost_defaults(state, signature, frame, {name for name in given if name in row and name not in more})
    return {name: with_images(name, value, texts="parts" in frame) for name, value in given.items()}


def check_cells(kind: type, sent: Sample) -> bool:
    """Refuses a row of a CSV file whose cells do not fit the hints of `reset`. It returns False if no hint can refuse one."""
    reset = getattr(kind, "reset", None)
    hints = hints_of(reset) if reset else {}
    optional = Signature.of(reset).optional if reset else ()
    # A column `options` can have the options of a question, which a class of Gymnasium does not get.
    for name in sorted((hints.keys() & sent["row"].keys()) - {"options", "return", *bound_keywords(reset)}):
        if not (lacks(sent, name) and (name in optional or name == "seed")):
            typed_cell(f"{kind.__name__}.reset", name, sent["row"][name], hints[name])
    return needs_conversion(hints)


def warn_of_lost_defaults(state: Game, signature: Signature, frame: Frame, columns: set[str]) -> None:
    """Warns of each default that is replaced by a value which may stand for a missing one. `reset` gets these columns."""
    if "empty" not in frame and "absent" not in frame:
        return
    function = f"{type(state).__name__}.reset"
    in_keywords = columns.intersection([*frame.get("absent", ()), *frame.get("empty", ())]).difference(signature.names)
    if not in_keywords:
        return
    # **kwargs keep their None, and may reach the `reset` of a base class or of a wrapped game.
    members = {base.__name__: vars(base) for base in type(state).__mro__[1:]}
    bases = {name: Signature.of(own["reset"]) for name, own in members.items() if "reset" in own}
    for inner, reset in {**bases, **wrapped_resets(state)}.items():
        for name in sorted(in_keywords):
            if (default := reset.defaults.get(name)) is not None:
                warn(
                    f"{function} gets no value for the column {name} in its **kwargs, but {frame['row'][name]!r}. That can replace "
                    f"the default of {inner}.reset. Give it the parameter `{name}={default!r:.80}`, or fill the column"
                )
