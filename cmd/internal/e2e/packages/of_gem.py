"""GEM, played as its examples for training do: they pass all that was sampled."""

import gem
import moves
from gem.envs.registration import ENV_REGISTRY
from gem.wrappers.observation_wrapper import ObservationWrapper
from loops import TASK_SEED, Case, Reply, Step, args_of, copies_of, first_game, play, scripts

ALWAYS = ["game:GuessTheNumber-v0-easy", "rg:chain_sum"]
BOXED = r"\boxed{%s}"


class Gem:
    def __init__(self, name: str) -> None:
        self.env = ObservationWrapper(
            gem.make(name, **args_of(name)), include_action=False, include_chat_template=False
        )
        self.opening = self.latest(*self.env.reset(seed=TASK_SEED % 2**32))

    def latest(self, shown: str, info: dict[str, object]) -> str:
        """The wrapper adds the board. A chat needs neither its history, nor its line break before the next turn."""
        text, _ = self.env.obs_queue.pop()
        return shown if "suffix" in info or "prefix" in info else str(text)

    def step(self, reply: Reply) -> Step:
        shown, reward, terminated, truncated, info = self.env.step(reply.sampled)
        return Step(self.latest(shown, info), float(reward), bool(terminated or truncated))


def names() -> list[str]:
    return list(ENV_REGISTRY)


def case(name: str) -> Case:
    game = first_game(lambda: Gem(name))
    if name.startswith("rg:"):  # a step changes nothing in these, and their data sets can be large
        good = [BOXED % game.env.unwrapped.data["answer"]]
        episodes = [play(lambda: game, script) for script in scripts(good, BOXED % 99)]
    else:
        make = copies_of(game)
        episodes = [play(make, script) for script in scripts(moves.search(make, BOXED), BOXED % 99)]
    return Case(name, {"path": "gem", "name": name, "args": args_of(name)}, episodes)
