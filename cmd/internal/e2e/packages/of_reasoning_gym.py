"""reasoning-gym, played as its script for evaluation does: it takes the answer from the content of a reply."""

import reasoning_gym
from loops import JOB_SEED, Case, Reply, Step, first_game, play, scripts
from reasoning_gym.factory import DATASETS
from reasoning_gym.utils import SYSTEM_PROMPTS, extract_answer

ALWAYS = ["chain_sum"]


class Question:
    def __init__(self, name: str) -> None:
        self.dataset = reasoning_gym.create_dataset(name, seed=JOB_SEED)
        self.entry = self.dataset[0]
        self.opening = SYSTEM_PROMPTS["default"] + "\n" + self.entry["question"]

    def step(self, reply: Reply) -> Step:
        return Step("", float(self.dataset.score_answer(extract_answer(reply.content), self.entry)), done=True)


def names() -> list[str]:
    return list(DATASETS)


def case(name: str) -> Case:
    question = first_game(lambda: Question(name))
    right = f"<answer>{question.entry['answer']}</answer>"
    episodes = [play(lambda: question, script) for script in scripts([right], "<answer>99</answer>")]
    return Case(name, {"path": "reasoning_gym", "name": name}, episodes)
