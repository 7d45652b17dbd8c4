"""Sokoban of reasoning-gym, with one move a turn. The puzzles, the rules and the reward are those of that package."""

import collections
import functools
from typing import Any

import reasoning_gym
from reasoning_gym.games.contrib.sokoban.src.utils import can_move, is_solved

SIDE, BOXES, MOST_MOVES = 7, 2, 32
MOVES = {"U": (-1, 0), "D": (1, 0), "L": (0, -1), "R": (0, 1)}


def puzzles(seed: int, count: int) -> Any:
    """Returns a data set of reasoning-gym. Its puzzle i has the seed `seed + i`."""
    shape = {"min_w": SIDE, "max_w": SIDE, "min_h": SIDE, "max_h": SIDE, "min_boxes": BOXES, "max_boxes": BOXES}
    return reasoning_gym.create_dataset("sokoban", seed=seed, size=count, max_depth=MOST_MOVES, **shape)


def board_of(entry: dict[str, Any]) -> str:
    """Returns the cells row by row: + wall, - floor, * player, @ box, X goal, % player on a goal, $ box on a goal."""
    return "".join(entry["metadata"]["gamestr"].split())


def player(board: str) -> tuple[int, int]:
    return divmod(max(board.find("*"), board.find("%")), SIDE)


def moved(board: str, reply: str) -> str:
    """Returns the board after a reply. A blocked move, or a reply that is no move, leaves it as it is."""
    if reply not in MOVES:
        return board
    after: str | None = can_move(board, (SIDE, SIDE), player(board), MOVES[reply])[0]
    return after or board


def view(board: str) -> str:
    """Shows the goals and boxes by their rows and columns from the player, and then the moves that no wall blocks.

    For example: `(X 0 -2)(X 1 1)(@ 0 -1)(@ 2 0)(UDL)`. The tiny model learns from this faster than from a drawn board.
    """
    row, column = player(board)
    things = [(sign, n) for sign, cells in (("X", "X%$"), ("@", "@$")) for n, cell in enumerate(board) if cell in cells]
    free = "".join(move for move, (down, right) in MOVES.items() if board[(row + down) * SIDE + column + right] != "+")
    return "".join(f"({sign} {n // SIDE - row} {n % SIDE - column})" for sign, n in things) + f"({free})"


@functools.lru_cache(256)
def distances(start: str) -> dict[str, int]:
    """Returns the fewest moves that solve each board that can follow the start. Boards without a solution are left out."""
    before: dict[str, list[str]] = {start: []}
    boards = [start]
    for board in boards:
        for after in {moved(board, move) for move in MOVES}:
            if after not in before:
                boards.append(after)
            before.setdefault(after, []).append(board)
    found = {board: 0 for board in boards if is_solved(board)}
    queue = collections.deque(found)
    while queue:
        board = queue.popleft()
        for earlier in before[board]:
            if earlier not in found:
                found[earlier] = found[board] + 1
                queue.append(earlier)
    return found


def task(entry: dict[str, Any], limit: int) -> dict[str, Any]:
    """Returns the row of a puzzle that must be solved in `limit` moves."""
    return {"prompt": view(board_of(entry)), "gamestr": entry["metadata"]["gamestr"], "limit": limit}


def score(replies: list[str], entry: dict[str, Any]) -> float:
    return float(puzzles(0, 1).score_answer("".join(reply for reply in replies if reply in MOVES), entry))


class Sokoban:
    branching = "copy"

    def __init__(self, solver: str = "names") -> None:
        """A move is fatal if the moves that are left after it cannot solve the puzzle.

        The solver `names` the first fatal move at the end, or `ends` the rollout at that move, or is `off`.
        """
        self.solver = solver

    def reset(self, gamestr: str, limit: int) -> None:
        self.entry = {"metadata": {"gamestr": gamestr}}
        self.start = self.board = board_of(self.entry)
        self.limit = limit
        self.replies: list[str] = []
        self.named: dict[str, int] = {}

    def step(self, reply: str) -> tuple[str, float, bool, bool, dict[str, int]]:
        self.board = moved(self.board, reply)
        self.replies.append(reply)
        left = self.limit - len(self.replies)
        if self.solver != "off" and not self.named and distances(self.start).get(self.board, self.limit) > left:
            self.named = {"mistake_turn": len(self.replies) - 1}
        if is_solved(self.board) or left == 0 or (self.solver == "ends" and self.named):
            return "", score(self.replies, self.entry), True, False, self.named
        return view(self.board), 0.0, False, False, {}
