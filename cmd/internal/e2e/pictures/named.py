"""The reward for the tasks of colours.py."""


def reward(completion: str, answer: str) -> float:
    return float(answer in completion.lower())
