"""A step scorer that likes short paragraphs, so that a reply has several."""

from focus_rollouts.scoring import Node


def value(nodes: list[Node]) -> list[float]:
    return [1 / (1 + len(node.text)) for node in nodes]
