"""TextWorld, played by its own loop, in which the reward of an episode is the last score. `tw-make` makes the games."""

import json
import subprocess
import sys
from pathlib import Path

from loops import Case, Reply, Step, play, scripts
from textworld_games import game_of

# Each challenge of the package, with the options of a small game.
CHALLENGES = {
    "tw-simple": ["--rewards", "dense", "--goal", "detailed"],
    "tw-cooking": ["--recipe", "2", "--take", "2", "--cook", "--cut"],
    "tw-coin_collector": ["--level", "3"],
    "tw-treasure_hunter": ["--level", "3"],
}
ALWAYS = ["tw-simple"]


class Quest:
    def __init__(self, path: str) -> None:
        self.env = game_of(path)
        self.opening, _ = self.env.reset()
        self.score = 0

    def step(self, reply: Reply) -> Step:
        before = self.score
        shown, self.score, done, _ = self.env.step(reply.content)
        return Step(shown, self.score - before, done)


def names() -> list[str]:
    return list(CHALLENGES)


def case(name: str) -> Case:
    path = Path(f"{name}.z8").resolve()
    maker = [sys.executable, str(Path(sys.executable).with_name("tw-make")), name, *CHALLENGES[name]]
    subprocess.run([*maker, "--seed", "1", "--output", str(path)], check=True, capture_output=True)
    good = json.loads(path.with_suffix(".json").read_text())["metadata"]["walkthrough"]
    idles = [Reply(move) for move in good[:-1]]  # it must not beat the winner
    episodes = [play(lambda: Quest(str(path)), script) for script in [*scripts(good, "go up"), idles]]
    env = {"path": str(Path(__file__).with_name("textworld_games.py")), "name": "game_of", "args": {"path": str(path)}}
    return Case(name, {**env}, episodes)
