"""The types of a credit and of a value model in Python; see `focus help reference/search`.

    from focus_rollouts.scoring import Node, Rollout

    def advantages(rollouts: list[Rollout]) -> list[float]:
        mean = sum(r.reward for r in rollouts) / len(rollouts)
        return [r.reward - mean for r in rollouts]

    def value(nodes: list[Node]) -> list[float]:
        return [-len(node.text) for node in nodes]

In a job, this import works without the package.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

__all__ = ["Node", "Rollout", "Segment", "TreeNode", "Turn"]


@dataclass(eq=False)
class Node:
    """What `value` reads of a node. It has no reward and no ground truth."""

    messages: list[dict[str, Any]]
    """The episode up to the node, in the form of OpenAI's chat API. An open or final reply is the last message."""
    text: str
    """What the policy has sampled for the task on the edge into the node, without special tokens."""
    done: bool
    """Says that the rollout has ended here."""
    truncated: bool
    """Says that a limit has ended the rollout or cut one of its replies."""
    notes: str = ""
    """The trained notes that the policy has written on the edge into the node, or an empty text."""
    notes_logprobs: list[float] | None = field(default_factory=list)
    """The logprob of each token that was sampled for `notes`. It is None if the policy gives no logprobs."""


@dataclass(eq=False)
class TreeNode:
    """A place in the tree. The rollouts through it share the object, so it can be the key of a dict."""

    id: int
    """Its number in the table `nodes`."""
    parent: TreeNode | None = field(repr=False)
    """None at the root."""
    value: float | None
    """The estimate of the value model. It is None at the root, and without such a model."""


@dataclass(eq=False)
class Segment:
    """A part of a reply that was sampled in one request."""

    text: str
    """What the policy has sampled, with reasoning and tool calls, and without special tokens."""
    tokens: int
    """The number of sampled tokens."""
    node: TreeNode
    """The node at the end of its edge. In a plain group, that is the end of the rollout."""


@dataclass(eq=False)
class Turn:
    """A whole reply of the policy."""

    kind: str
    """`task`, or `fold` for a reply to a context manager."""
    text: str
    """What the policy has sampled, with reasoning and tool calls, and without special tokens."""
    observation: str
    """What the model was told after this reply. Several messages are joined by line breaks."""
    reward: float
    """The reward of this step. The last task turn also has that of the end, so they add up to the rollout's."""
    tokens: int
    """The number of sampled tokens."""
    node: TreeNode
    """The node of its last segment."""
    segments: list[Segment]
    """Its parts under `context: segments`, and else one."""
    agent: str
    """The name of its agent in a program, and else empty."""


@dataclass(eq=False)
class Rollout:
    """What `advantages` reads of a rollout that has a reward."""

    reward: float
    """The return that the built-in estimators compare: all rewards, less the penalties for folds and length."""
    turns: list[Turn]
    """The replies that can be trained, from the root, in the order of time."""
    rewards: dict[str, float | None]
    """The value of each reward of the job by its name, without its weight."""
    prompt: list[dict[str, Any]]
    """The messages before the first sampled reply, with any given turns."""
    messages: list[dict[str, Any]]
    """The whole episode, with the prompt. Of a program, this is the conversation that rewards read."""
    row: dict[str, Any]
    """The columns of the task."""
    truncated: bool
    """Says that a limit has ended the rollout or cut one of its replies."""
    probe: bool
    """Says that the rollout only estimates a value. Its advantages are not used."""
