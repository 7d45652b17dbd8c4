"""The reward: exact match, a bonus for the format, and a cost for each search."""

import re
import string

from env import action

PUNCTUATION = str.maketrans("", "", string.punctuation)


def score(completion: list[dict[str, str]], golden_answers: list[str]) -> dict[str, float]:
    """Scores a rollout. `completion` has all its messages, also those that notes have replaced."""
    actions = [action(message["content"]) for message in completion if message["role"] == "assistant"]
    last_tag, answer = actions[-1]
    answered = last_tag == "answer"

    exact_match = answered and any(_words(answer) == _words(golden) for golden in golden_answers)
    well_formed = answered and all(text for _, text in actions)
    searches = sum(tag == "search" for tag, _ in actions)

    reward = 0.8 * exact_match + 0.2 * well_formed - 0.02 * searches
    return {"score": reward, "exact_match": exact_match, "format": well_formed, "searches": searches}


def _words(answer: str) -> list[str]:
    """Drops case, punctuation and articles, as is usual in open-domain question answering."""
    return re.sub(r"\b(?:the|an?)\b", " ", answer.lower().translate(PUNCTUATION)).split()
