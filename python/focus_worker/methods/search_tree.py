"""Implements the tree `t` that a search gets, and the nodes of that tree."""

from __future__ import annotations

import numbers
import random
import weakref
from collections.abc import Callable, Coroutine, Iterable, Sequence
from typing import TYPE_CHECKING, Any, NoReturn

from focus_rollouts.context import Message, Reply
from focus_rollouts.search import Node, Tree

from ..boundary.values import native
from .conversations import BadMessage, Conversation, copy_of
from .dialogue import BadValue, Dialogue, line_of, user_frame
from .forms import flag_argument
from .given_text import hint_of
from .questions import Question
from .sampled import NO_NOTES, unpacked
from .scores import Sampled

if TYPE_CHECKING:
    from typing import Literal

    from .messages import ExpandAnswer, ExpandRequest, NodeNotes, SearchInput, SearchNode, SearchReport
    from .questions import QuestionRequest

# The most calls of t.expand in a row that play nothing. They cost no budget, so nothing else would end their loop.
MAX_IDLE_CALLS = 10_000


class NoAttribute(AttributeError):
    """The code has used a name that a tree or a node does not have."""


def refuse(message: str) -> NoReturn:
    raise BadValue(message, line_of(user_frame()))


def logprobs_of(sampled: SearchNode | NodeNotes) -> list[float]:
    if sampled["logprobs"] is None:
        refuse("the policy gives no logprobs: use policy: {kind: server}")
    return unpacked(sampled["logprobs"])


class NoReward(float):
    """The reward of a failed rollout. None would pass for 0 in `not reward`, and a plain NaN in `reward > 0`."""

    def _refuse(self, _: object = None) -> NoReturn:
        refuse("this rollout has failed, and has no reward to compute with: skip each node with `node.failed`")

    __lt__ = __le__ = __gt__ = __ge__ = __neg__ = _refuse
    __add__ = __radd__ = __sub__ = __rsub__ = __mul__ = __rmul__ = __truediv__ = __rtruediv__ = _refuse


class Outcomes:
    """Records for all nodes of a tree whether the search may read rewards, and whether it has read a reward or a value.

    It refers to no node, so that each node is freed as soon as the search drops it.
    """

    def __init__(self, has_rewards: bool) -> None:
        self.has_rewards = has_rewards
        self.were_read = False


class GivenNode(Node):
    """A node that a search gets.

    It stores only what it adds to its parent, and computes each attribute when it is read.
    """

    parent: GivenNode | None

    def __init__(self, outcomes: Outcomes, parent: GivenNode | None, given: SearchNode) -> None:
        self._outcomes = outcomes
        self._given = given
        self.id = given["id"]
        self.parent = parent
        self.done = "done" in given

    def __getattr__(self, name: str) -> Any:
        if name not in READERS:
            raise NoAttribute(f"a node has no `{name}`. It has {', '.join(Node.__annotations__)}")
        return READERS[name](self)

    def __dir__(self) -> list[str]:
        return [*super().__dir__(), *READERS]

    def __hash__(self) -> int:
        return self.id  # with the default hash, the order of a set of nodes would differ between runs

    def __lt__(self, other: Node) -> bool:
        return self.id < other.id

    def __deepcopy__(self, _: object = None) -> GivenNode:
        return self  # focus releases a node's checkpoint when this object is freed, even if a copy lives on

    __copy__ = __deepcopy__

    def __repr__(self) -> str:
        return f"Node({self.id}, {self.text[:40]!r})"

    def _reward(self) -> float | None:
        if not self._outcomes.has_rewards:
            refuse(
                "focus does not expect this search to read rewards, so it computes them later. "
                "Write `reads_rewards = True` beside the search"
            )
        return NoReward("nan") if self.failed else self._outcome("reward")

    def _outcome(self, name: Literal["reward", "value"]) -> float | None:
        if name not in self._given:
            return None
        self._outcomes.were_read = True
        return float(self._given[name])

    def _messages(self) -> list[Message]:
        node, changes = self, [self._given]
        while node.parent:
            node = node.parent
            changes.append(node._given)
        if "added" not in node._given and not self.failed:
            refuse(
                "the environment makes the prompt, so the root has its messages only after the first t.expand. Until then, read t.row"
            )
        messages: list[Message] = []
        for change in reversed(changes):
            del messages[len(messages) - change.get("drop", 0) :]
            for key, more in zip(("content", "reasoning_content"), change.get("more", ())):
                if more:
                    messages[-1][key] = messages[-1].get(key, "") + more
            messages += copy_of(change.get("added", []))
        return messages


READERS: dict[str, Callable[[GivenNode], Any]] = {
    "messages": GivenNode._messages,
    "logprobs": lambda node: logprobs_of(node._given),
    "notes": lambda node: node._given.get("notes", NO_NOTES)["text"],
    "notes_logprobs": lambda node: logprobs_of(node._given.get("notes", NO_NOTES)),
    "reward": GivenNode._reward,
    "value": lambda node: node._outcome("value"),
    "text": lambda node: node._given.get("text", ""),
    "folds": lambda node: node._given.get("folds", 0),
    "failed": lambda node: "failed" in node._given,
    "stopped": lambda node: "stopped" in node._given,
}


class GivenTree(Tree):
    root: GivenNode

    def __init__(self, dialogue: Dialogue, given: SearchInput, has_rewards: bool) -> None:
        self._dialogue = dialogue
        self._outcomes = Outcomes(has_rewards)
        self._held: dict[weakref.ref[GivenNode], int] = {}
        self._unheld: list[weakref.ref[GivenNode]] = []
        self._idle_calls = 0
        self._ignored: set[str] = set()
        self.has_grown = False
        self.has_asked = False
        self.root = GivenNode(self._outcomes, None, {"id": 0, "logprobs": ""})
        self.row = given["row"]
        self.random = random.Random(given["seed"])

    def __getattr__(self, name: str) -> NoReturn:
        raise NoAttribute(f"`t` has no `{name}`. It has {', '.join(Tree.__annotations__)}, expand and ask")

    def has(self, node: object) -> bool:
        return isinstance(node, GivenNode) and node._outcomes is self._outcomes

    def report(self) -> SearchReport:
        """Returns whether the search has read outcomes, the nodes that it has dropped since the last report, and warnings."""
        unheld = [self._held.pop(self._unheld.pop()) for _ in range(len(self._unheld))]
        report: SearchReport = {"read": self._outcomes.were_read, "unheld": unheld}
        if self._ignored:
            report["ignored"] = sorted(self._ignored)
        return report

    def warn(self, text: str) -> None:
        """Warns of code that has had no effect. That is no error, because the model decides which nodes are done."""
        self._ignored.add(text)

    def expand(
        self,
        nodes: Iterable[Node],
        steps: int = 0,
        train: bool = True,
        apart: bool = False,
        *,
        begin: str = "",
        say: Sequence[Message] = (),
        chance: float = 1.0,
    ) -> Coroutine[Any, Any, list[list[Node]]]:
        starts = self._own(nodes)
        steps = native(steps)
        if isinstance(steps, bool) or not isinstance(steps, numbers.Integral) or not 0 <= int(steps) < 2**31:
            refuse(f"t.expand: steps is {steps!r}, and must be a whole number; 0 runs to the end")
        chance = native(chance)
        if isinstance(chance, bool) or not isinstance(chance, numbers.Real) or not 0 < float(chance) <= 1:
            refuse(f"t.expand: chance is {chance!r}, and must be a number above 0 and at most 1")
        hint = hint_of(begin, say)
        unfinished = [node.id for node in starts if not node.done]
        if hint and len(unfinished) < len(starts):
            self.warn(
                f"{line_of(user_frame())}: t.expand gives no `begin` or `say` to a node that is `done`. "
                "Expand an earlier node, such as node.parent, or leave this one out"
            )
        self._idle_calls = 0 if unfinished else self._idle_calls + 1
        if self._idle_calls > MAX_IDLE_CALLS:
            raise RuntimeError(
                f"t.expand has had nothing to play {MAX_IDLE_CALLS} times in a row: end the loop when all its nodes are `done`"
            )
        if not unfinished:
            return unchanged(starts)
        call: ExpandRequest = {
            "nodes": unfinished,
            "steps": int(steps),
            "train": flag_argument("t.expand", "train", train),
            "apart": flag_argument("t.expand", "apart", apart),
            **hint,
        }
        if chance != 1:  # stored logs have such calls without the key
            call["chance"] = float(chance)
        return self._dialogue.request(call, lambda answer: self._paths(starts, answer))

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
        try:
            described = Conversation({}, []).describe(messages, [])
        except BadMessage as error:
            refuse(f"t.ask: {error}")
        self.has_asked = True
        request: QuestionRequest = {"op": "ask", "messages": described, "max_tokens": max_tokens}
        question = Question(self._dialogue, "t.ask", line_of(user_frame()), request)
        question.set_reply(begin, stop)
        question.set_tools(tools, steps)
        return question.start(self)

    def _sampled(self, node: object) -> Sampled | None:
        """Returns the reference by which `score` names a node to focus.

        Returns None for anything but a node of this tree.
        """
        if not isinstance(node, GivenNode) or node._outcomes is not self._outcomes:
            return None
        return Sampled([node.id], len(unpacked(node._given["logprobs"] or "")))

    def _own(self, nodes: object) -> list[GivenNode]:
        if not isinstance(nodes, Iterable):
            refuse("t.expand takes a list of nodes, as in t.expand([node] * 4)")
        starts = list(nodes)
        for node in starts:
            if node is None:  # the made-up turns of a rehearsal can be the cause
                raise TypeError("t.expand takes nodes, and got None")
            if not isinstance(node, GivenNode):
                refuse(f"t.expand takes nodes, and got a {type(node).__name__}. The last node of a path is path[-1]")
            if node._outcomes is not self._outcomes:
                refuse("t.expand got a node of another task: keep nodes in local variables")
        return starts

    def _paths(self, starts: list[GivenNode], answer: ExpandAnswer) -> list[list[Node]]:
        self.has_grown = True
        if "root" in answer:
            self.root._given["added"] = answer["root"]
        played = iter(answer["paths"])
        return [[node] if node.done else self._path(node, next(played)) for node in starts]

    def _path(self, node: GivenNode, steps: list[SearchNode]) -> list[Node]:
        path: list[Node] = []
        for given in steps:
            node = GivenNode(self._outcomes, node, given)
            path.append(node)
            if not node.done:
                self._held[weakref.ref(node, self._unheld.append)] = node.id
        return path


async def unchanged(nodes: list[GivenNode]) -> list[list[Node]]:
    return [[node] for node in nodes]
