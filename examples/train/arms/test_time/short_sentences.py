"""The reward and the step scorer of story.yaml. Both apply the same rule."""

import re

from focus_rollouts.scoring import Node

SENTENCE_WORDS = range(3, 13)
MIN_WORDS = 30


def score(response: str) -> float:
    """Returns 1 if the opening of a story keeps the rule, and is long enough."""
    return float(keeps_rule(response) and len(response.split()) >= MIN_WORDS)


def value(nodes: list[Node]) -> list[float]:
    """Returns 1 for each text that keeps the rule so far. A finished text gets its reward."""
    values = []
    for node in nodes:
        text = "".join(message["content"] for message in node.messages if message["role"] == "assistant")
        values.append(score(text) if node.done else float(keeps_rule(text)))
    return values


def keeps_rule(text: str) -> bool:
    """Says whether each sentence has 3 to 12 words, and none comes twice. An unfinished sentence may still be shorter."""
    *finished, unfinished = [tuple(re.findall(r"[\w'-]+", part)) for part in re.split(r"[.!?]", text)]
    if len(unfinished) > max(SENTENCE_WORDS):
        return False
    if len(set(finished)) < len(finished):
        return False
    return all(len(words) in SENTENCE_WORDS for words in finished)
