"""TextArena, played as its agents for chat APIs do: they pass the content of a reply."""

import functools
import re
from pathlib import Path

import moves
import textarena
from loops import (
    SEVERAL_PLAYERS,
    TASK_SEED,
    Case,
    LeftOut,
    Reply,
    Screen,
    Step,
    args_of,
    copies_of,
    first_game,
    play,
    scripts,
)
from textarena.envs.registration import ENV_REGISTRY
from textarena.wrappers import LLMObservationWrapper

ALWAYS = ["TowerOfHanoi-v0", "TowerOfHanoi-v0-train", "GuessTheNumber-v0-train"]
# After invalid moves, these games mean to pay what this method returns, but pass it as the reason.
# ThreeCardMonte does the same with 0.
PROGRESS = {"Countdown": "_calculate_progress", "Cryptarithm": "_progress", "Slitherlink": "_progress"}


class Arena:
    def __init__(self, name: str) -> None:
        self.env = textarena.make(name, **args_of(name))
        self.env.reset(num_players=1, seed=TASK_SEED)
        if name.startswith("Set-"):
            self.env.all_sets.clear()  # the game never reads this table, which makes each copy slow
        self.shows_history = LLMObservationWrapper in (ENV_REGISTRY[name].default_wrappers or [])
        self.history = ""
        self.title = name.partition("-")[0]
        self.opening = self.observation("")

    def observation(self, move: str) -> str:
        """A chat has the earlier messages and the move already, and needs no names of senders."""
        _, shown = self.env.get_observation()
        if isinstance(shown, list):
            texts = [str(text) for _, text, _ in shown]
        elif self.shows_history:
            texts = re.split(r"\n\[(?:GAME|Player[^]]*)\] ", shown.removeprefix(self.history))[1:]
            self.history = shown
        else:
            return Screen(shown)
        return "\n".join(text for text in texts if text not in (move, f"[{move}]"))

    def step(self, reply: Reply) -> Step:
        done, _ = self.env.step(reply.content)
        invalid = self.env.state.error_count > 0
        if done:
            reward = self.env.close()[0][0]
            if isinstance(reward, str):
                reward = 0 if self.title == "ThreeCardMonte" else getattr(self.env, PROGRESS[self.title])()
            return Step("", float(reward), done, invalid)
        return Step(self.observation(reply.content), 0, done, invalid)


def names() -> list[str]:
    return list(ENV_REGISTRY)


@functools.cache
def good_moves(raw_name: str) -> list[str]:
    return moves.search(lambda: Arena(raw_name), "[%s]")


def has_several_players(name: str) -> bool:
    """Reads the source, because the registry does not say it, and MarketEntryGame never ends with one player."""
    module = ENV_REGISTRY[name].entry_point.partition(":")[0]
    file = Path(textarena.__path__[0]).parent / (module.replace(".", "/") + ".py")
    return file.exists() and bool(re.search(r"(TwoPlayer|MultiPlayer)State\(", file.read_text()))


def case(name: str) -> Case:
    if has_several_players(name):
        raise LeftOut(SEVERAL_PLAYERS)
    make = copies_of(first_game(lambda: Arena(name)))
    good = good_moves(re.sub("-(train|raw)$", "", name) + "-raw")
    without_brackets = [Reply(move[1:-1]) for move in good]
    episodes = [play(make, script) for script in [*scripts(good, "[99 99]"), without_brackets]]
    return Case(name, {"path": "textarena", "name": name, "args": args_of(name)}, episodes)
