"""A reward that costs nothing, so that the way to it is measured."""


def score(response: str, answer: int) -> int:
    return len(response) % 2
