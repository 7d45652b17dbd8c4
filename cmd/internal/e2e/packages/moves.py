"""Searches for good moves in a game whose rules it does not know."""

import copy
import random
import re
from collections.abc import Callable

from loops import MAX_TURNS, Game, Reply, begin

TRIES = 20  # in each of the first turns
SEARCHED = 4  # later turns try only four moves
RAISED = False, float("-inf"), False
DIRECTIONS = ["up", "down", "left", "right"]


def hanoi(discs: int, start: str = "A", spare: str = "B", goal: str = "C") -> list[str]:
    if not discs:
        return []
    return [*hanoi(discs - 1, start, goal, spare), f"{start} {goal}", *hanoi(discs - 1, spare, start, goal)]


def candidates(examples: list[str], rng: random.Random) -> list[str]:
    """Returns some of the examples, also with other numbers and letters."""

    def varied(example: str) -> str:
        largest = rng.choice([2, 4, 9, 20])
        example = re.sub(r"\d+|\b(row|col|column)\b", lambda _: str(rng.randint(0, largest)), example)
        return re.sub(r"\b[A-Z]\b", lambda _: rng.choice("ABCDEX"), example)

    moves = sorted({*examples, *DIRECTIONS, *(varied(rng.choice(examples)) for _ in range(2 * TRIES))})
    rng.shuffle(moves)
    return moves[:TRIES]


def worth(game: Game, move: str) -> tuple[bool, float, bool]:
    """Tries a move on a copy."""
    state = random.getstate()
    try:
        step = copy.deepcopy(game).step(Reply(move))
    except Exception:  # noqa: BLE001 - a game can raise anything for an odd move
        return RAISED
    finally:
        random.setstate(state)
    return not step.invalid, step.reward, not step.done


def search(make: Callable[[], Game], form: str) -> list[str]:
    """Takes the best of some moves in each turn. They follow the examples in the rules, which look like `form`."""
    game = begin(make)
    if "Tower of Hanoi" in game.opening:
        return [form % move for move in hanoi(3)]
    rng = random.Random(0)
    examples = re.findall(re.escape(form) % r"([^\n\[\]{}]{1,30})", game.opening) + ["1", "1 1"]
    moves: list[str] = []
    for _ in range(MAX_TURNS - 4):
        tried = [form % move for move in candidates(examples, rng)]
        if len(moves) >= SEARCHED:
            tried = [*moves[-2:], *tried[:2]]
        moves.append(max(tried, key=lambda move: worth(game, move)))
        if worth(game, moves[-1]) == RAISED or game.step(Reply(moves[-1])).done:
            break
    return moves
