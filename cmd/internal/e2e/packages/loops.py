"""The plain loop that gives the right values. It has no code of focus."""

import copy
import hashlib
import random
import re
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Protocol

import numpy

MAX_TURNS = 30
NO_MOVE = "I do not know."
JOB_SEED = 7


class LeftOut(Exception):
    """An environment cannot be played in its own loop. The text is the cause."""


SEVERAL_PLAYERS = "it needs several players"
# The errors with which a package refuses to begin an episode, and their causes. Any other error fails the test.
CAUSES = {
    r"(?i)players|two-player": SEVERAL_PLAYERS,
    r"(?i)nltk": "not offline: it downloads the words of NLTK",
    r"OPENROUTER|OpenRouter": "not offline: it asks a model at OpenRouter",
    r"No module named 'datasets'": "not offline: it downloads a data set",
    r"No module named 'gym'": "it needs BabyAI, which TextArena does not install",
    r"Must specify at least one dataset": "it only combines other data sets",
    r"SyntaxError|UsedCar|Missing required observation types|hardcore=None|pow\(\): 'NoneType'": "its own code fails",
}


@dataclass(frozen=True)
class Reply:
    content: str
    reasoning: str = ""

    @property
    def sampled(self) -> str:
        return f"<think>\n{self.reasoning}\n</think>\n\n{self.content}" if self.reasoning else self.content


class Screen(str):
    """An observation that repeats parts of earlier ones, which a chat already has."""


@dataclass(frozen=True)
class Step:
    observation: str
    reward: float
    done: bool
    invalid: bool = False


class Game(Protocol):
    """One episode of a package."""

    opening: str

    def step(self, reply: Reply) -> Step: ...


@dataclass
class Played:
    opening: str
    replies: list[Reply] = field(default_factory=list)
    steps: list[Step] = field(default_factory=list)
    raised: bool = False  # at the last reply
    dropped: bool = False  # the package gives it no reward on purpose

    @property
    def reward(self) -> float | None:
        return None if self.raised or self.dropped else sum(step.reward for step in self.steps)


@dataclass
class Case:
    """An environment: its keys in a job, and its episodes in the plain loop."""

    name: str
    env: dict[str, object]
    episodes: list[Played]
    tasks: dict[str, object] = field(default_factory=lambda: {"count": 1})

    @property
    def rewards(self) -> set[float]:
        return {played.reward for played in self.episodes if played.reward is not None}


def args_of(name: str) -> dict[str, int]:
    """A large room of Sokoban with all its boxes takes too long to make. Without max_turns, GEM draws their number."""
    return {"num_boxes": 1, "max_turns": 20} if "Sokoban" in name else {}


def derived_seed(*parts: str) -> int:
    framed = b"".join(len(part).to_bytes(8, "little") + part.encode() for part in parts)
    return int.from_bytes(hashlib.sha256(framed).digest()[:8], "little") >> 1


TASK_SEED = derived_seed("task", str(JOB_SEED), "0")  # of the first task of a job


def begin[G: Game](make: Callable[[], G]) -> G:
    """Some games draw numbers before `reset` has set their seed."""
    random.seed(TASK_SEED)
    numpy.random.seed(TASK_SEED % 2**32)
    return make()


def first_game[G: Game](make: Callable[[], G]) -> G:
    """Raises LeftOut if the package cannot begin an episode here."""
    try:
        return begin(make)
    except Exception as error:
        for pattern, cause in CAUSES.items():
            if re.search(pattern, repr(error)):
                raise LeftOut(cause) from error
        raise


def copies_of(game: Game) -> Callable[[], Game]:
    """Saves the time that a new puzzle takes."""
    state = random.getstate()

    def make() -> Game:
        random.setstate(state)
        return copy.deepcopy(game)

    return make


def play(make: Callable[[], Game], script: list[Reply]) -> Played:
    """Plays a script, and then gives up until the game ends."""
    game = begin(make)
    played = Played(game.opening)
    for reply in (script + [Reply(NO_MOVE)] * MAX_TURNS)[:MAX_TURNS]:
        played.replies.append(reply)
        try:
            played.steps.append(game.step(reply))
        except Exception:  # noqa: BLE001 - focus must give no reward after any error
            played.raised = True
        if played.raised or played.steps[-1].done:
            break
    return played


def scripts(good: list[str], wrong: str) -> list[list[Reply]]:
    """Returns good moves, the same after reasoning with a wrong one, wrong moves, and a move only in the reasoning."""
    return [
        [Reply(move) for move in good],
        [Reply(move, f"Perhaps {wrong}? No.") for move in good],
        [Reply(wrong), Reply(good[0]), Reply(wrong)],
        [Reply(NO_MOVE, good[0])],
    ]
