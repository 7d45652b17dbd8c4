"""The types of a search in Python; see `focus help trees`.

    from focus_rollouts.search import Tree

    async def search(t: Tree) -> None:
        for path in await t.expand([t.root] * 4, steps=2):
            await t.expand([path[-1]] * 2)

Choose a fork before you sample past it. Otherwise pass `apart=True`.

In a job, this import works without the package.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Coroutine, Iterable, Mapping, Sequence
from random import Random
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from .context import Message, Reply

__all__ = ["Node", "Shared", "Tree"]


class Node:
    """A point in a tree: a rollout after a turn, a segment or a fold. Nodes can be keys of a dict, and sort by age."""

    id: int
    """The number of the node in the files of the run. The root is 0."""
    parent: Node | None
    """The node before it, or None at the root."""
    messages: list[dict[str, Any]]
    """A copy of the episode up to here, whatever a context manager has removed. An open reply is its last message."""
    text: str
    """What the policy has sampled for the task since the parent, without special tokens. A fold has none."""
    logprobs: list[float]
    """The logprob of each token that was sampled for `text`, with the token that ends a reply."""
    notes: str
    """The trained notes that the policy has written since the parent, or an empty text."""
    notes_logprobs: list[float]
    """The logprob of each token that was sampled for `notes`."""
    folds: int
    """How often the context was rewritten since the root."""
    done: bool
    """Says that the rollout has ended here."""
    failed: bool
    """Says that it has ended without a reward, as when its environment broke."""
    stopped: bool
    """Says that `expand` with `chance` has stopped the rollout at random. It then has only the rewards of its turns so far."""
    reward: float | None
    """The reward of the rollout, or None before its end. If it has failed, this is a NaN with which nothing can be computed."""
    value: float | None
    """The estimate of the job's value model, or None."""


class Shared(Mapping[str, float]):
    """What a search gets in a parameter `shared`: the numbers that earlier groups of any task have added.

    It is read-only, and a missing name reads as 0.0. In the check at the start, it is empty.
    """

    @abstractmethod
    def add(self, name: str, amount: float, keep: float = 1.0) -> None:
        """Changes a number for later groups: its value becomes `keep * value + amount`. This group sees no change.

        A search may call it 4,096 times. The calls count also if the budget ends the search.

        name: A text of at most 128 bytes. A new name is refused if there are 1,024.
        amount: A finite number within ±1e20.
        keep: From 0 to 1. With less than 1, the number forgets. With 0, it is set.
        """


class Tree(ABC):
    """What `search` is given: the tree of one task."""

    root: Node
    """The start of the task. Its `messages` are known after the first `expand`."""
    row: dict[str, Any]
    """The columns of the task. They can have the ground truth."""
    random: Random
    """Random numbers that depend only on the job's seed and the task."""

    @abstractmethod
    def expand(
        self,
        nodes: Iterable[Node],
        steps: int = 0,
        train: bool = True,
        apart: bool = False,
        *,
        begin: str = "",
        say: Sequence[dict[str, Any]] = (),
        chance: float = 1.0,
    ) -> Coroutine[Any, Any, list[list[Node]]]:
        """Lets the policy go on once from each node, and returns a path for each: the list of its new nodes. Await it.

        If the budget is too small for the call, the search ends there.

        nodes: The nodes to continue. List a node several times to get several branches. The path of a finished node has just that node.
        steps: Ends each path after this many turns or segments. If the context is then full, the path also has the fold that follows. With 0, a path goes to the end of its rollout.
        train: With False, the rollouts only estimate the value of their node, and are not trained. Their paths have only their last node.
        apart: With True, the new branches of a node are compared only with each other.
        begin: A text with which the next reply begins, or the open one goes on. It is not trained.
        say: Messages that come before the next reply. They are not trained. Only branches with the same `begin` and `say` are compared.
        chance: The probability with which each branch goes on, from 0.001 to 1. The other branches are stopped at random, and their path has one node that is `stopped`. A branch that goes on is a survivor. It counts 1/chance times, so the gradient stays unbiased.
        """

    def ask(
        self,
        messages: Sequence[Message],
        max_tokens: int | None = None,
        *,
        begin: str = "",
        tools: Sequence[Callable[..., object]] = (),
        steps: int | None = None,
        stop: str | Sequence[str] = (),
    ) -> Coroutine[Any, Any, Reply]:
        """Lets the policy reply to `messages`. Await it. The reply is in no training sequence, and is not trained.

        If the budget is too small for the call, the search ends there.

        max_tokens: The limit of the reply. Default: with `tools`, all the room in the context. Otherwise 2,048 after the reasoning, or a quarter of the context length if that is less.
        begin: A text with which the reply begins.
        tools: Your own functions, which the policy may call.
        steps: In how many turns the policy may call tools, 100 by default. Then the policy must answer in words.
        stop: A text, or several. The reply ends after the first that it has.
        """
        raise NotImplementedError
