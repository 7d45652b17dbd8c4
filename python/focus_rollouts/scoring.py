"""The types that rewards, advantage estimators and value models get; see `focus help reference/trees`.

    from focus_rollouts.scoring import Node, Rollout

    def advantages(rollouts: list[Rollout]) -> list[float]:
        mean = sum(r.reward for r in rollouts) / len(rollouts)
        return [r.reward - mean for r in rollouts]

    def value(nodes: list[Node]) -> list[float]:
        return [-len(node.text) for node in nodes]

In a job, this import works without the package.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Coroutine, Mapping, Sequence
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any, Protocol

__all__ = ["Call", "Episode", "Node", "Rollout", "Score", "Segment", "TooLongError", "TreeNode", "Turn", "score"]


@dataclass(eq=False)
class Node:
    """What `value` reads of a node. It has no reward and no ground truth."""

    messages: list[dict[str, Any]]
    """The episode up to the node, in the form of OpenAI's chat API. An open or final reply is the last message."""
    text: str
    """What the policy has sampled for the task since the parent of the node, without special tokens."""
    done: bool
    """Says that the rollout has ended here."""
    truncated: bool
    """Says that a limit has ended the rollout or cut one of its replies."""
    notes: str = ""
    """The trained notes that the policy has written since the parent of the node, or an empty text."""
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
    """The estimate of the value model. It is None at the root, and without such a model. A stored episode has it
    only at its last node."""
    begin: str = ""
    """The text that `t.expand` has given between the parent and this node. Only an advantage estimator gets it."""
    say: list[dict[str, Any]] = field(default_factory=list)
    """The messages that `t.expand` has given there. Only an advantage estimator gets them."""
    hinted: bool = False
    """Says that this node or an earlier one has `begin` or `say`."""


@dataclass(eq=False)
class Segment:
    """A part of a reply that was sampled in one request."""

    text: str
    """What the policy has sampled, with reasoning and tool calls, and without special tokens."""
    tokens: int
    """The number of sampled tokens."""
    node: TreeNode
    """The first node after it, whose parent need not be a fork. In a plain group, that is the end of the rollout."""


@dataclass
class Call:
    """A call of a tool."""

    name: str
    """The name of the tool."""
    arguments: dict[str, Any] = field(default_factory=dict)
    """Empty if the model has written no JSON object."""
    result: str | None = None
    """The text of the tool's message, or None if none has answered the call."""


@dataclass(eq=False)
class Turn:
    """A whole reply of the policy."""

    kind: str = "task"
    """`task` for an ordinary turn. An advantage estimator also gets `fold`, for a reply that only a context manager reads."""
    text: str = ""
    """What the policy has sampled, with reasoning and tool calls, and without special tokens."""
    observation: str = ""
    """What the model was told after this reply. Several messages are joined by line breaks."""
    reward: float = 0.0
    """The environment's reward for this turn. In an advantage estimator, it is the turn's share of the rollout's
    `reward`, so the last task turn also has the reward that came at the end."""
    tokens: int = 0
    """The number of sampled tokens."""
    node: TreeNode = field(default_factory=lambda: TreeNode(0, None, None))
    """The node of its last segment. A reward sees no tree, and gets the root."""
    segments: list[Segment] = field(default_factory=list)
    """Its parts under `context: segments`, and else one. A reply that was given as a whole has none."""
    agent: str = ""
    """The name of its agent in a program, and else empty."""
    calls: list[Call] = field(default_factory=list)
    """Its calls of tools, with their results."""
    logprobs: list[float] | None = field(default=None, repr=False)
    """The logprob of each sampled token. It is None if the policy gives none."""
    given: str = ""
    """The text of the reply that was not sampled, such as a prefill or what a manager has written."""
    delegated: bool = False
    """Says that a manager's sub-agent has sent this reply to the environment."""
    prompt_tokens: int = 0
    """The length of the prompt that the server got for this reply, or for its first segment. So it falls after a fold.
    It is 0 for a reply that was given as a whole."""


@dataclass(eq=False)
class Episode:
    """What happened in a rollout, whatever the model could still see of it.

    A reward asks for it by the type of its first parameter, or for the group by `list[Episode]`. In a test, write
    `Episode(answer="4", row={"answer": "4"})`, or pass `messages`, from which `prompt`, `answer` and `turns` follow.
    """

    reward: float | None = None
    """None while a reward reads the episode, and if the rollout has got none. An advantage estimator gets a `Rollout` instead."""
    turns: list[Turn] = field(default_factory=list, repr=False)
    """The replies of all agents in the order of time, without those of folds. It includes the replies that the rollout
    began with and that were not sampled, as with `tasks.start`."""
    rewards: dict[str, float | None] = field(default_factory=dict)
    """The value of each reward of the job by its name, without its weight."""
    prompt: list[dict[str, Any]] = field(default_factory=list, repr=False)
    """The messages before the first sampled reply. With `tasks.start`, they include the turns that were replayed."""
    messages: list[dict[str, Any]] = field(default_factory=list, repr=False)
    """The whole episode with the prompt, as in OpenAI's chat API. For an agent program, it is the main conversation."""
    row: dict[str, Any] = field(default_factory=dict)
    """The columns of the task. A stored episode has them as JSON."""
    truncated: bool = False
    """Says that a limit has ended the rollout or cut one of its replies."""
    probe: bool = False
    """Says that the rollout only estimates a value. Its advantages are not used. A reward always sees False."""
    answer: str = ""
    """The last reply, without its reasoning and its calls."""
    notes: list[str] = field(default_factory=list, repr=False)
    """The notes that the model has written in folds, and that were kept."""
    truth: Any = None
    """The correct answer of the task, if it has one."""
    output: str = ""
    """What an agent program has printed or returned."""
    stop_reason: str = ""
    """Why the rollout has ended."""
    folds: int = 0
    """How often the context was compacted."""
    tokens: int = 0
    """The number of sampled tokens, with those of notes and other replies to a context manager, which `turns` can lack.
    It leaves out the untrained agents and unused replies of an agent program."""
    question_tokens: list[list[int]] = field(default_factory=list, repr=False)
    """For each question that a context manager has asked the policy, the number of tokens sampled in all its turns.
    Questions share an inner list if the main agent has sampled nothing between them. Each reply to a built-in manager is one question."""
    env: Any = field(default=None, repr=False)
    """The object of an environment in Python. It is None without such an environment, in an estimator and in a stored
    episode. All rewards of a rollout get the same object."""
    hinted: bool = False
    """Says that a search has given text or messages to the rollout. A reward always sees False."""
    extras: dict[str, dict[str, Any]] = field(default_factory=dict, repr=False)
    """What each reward has returned beside its score. Only `Run` and `Batch` set it, and the fields below."""
    rollout_id: str = ""
    """Its name in the training sequences, the viewer and `focus inspect`."""
    group_id: str = field(default="", repr=False)
    """The same for rollouts that are compared."""
    task_id: str = field(default="", repr=False)
    """The id of the task."""
    partial: bool = field(default=False, repr=False)
    """Says that the files of the run have only a part of the episode, so messages, notes, columns and texts can be missing."""

    def __post_init__(self) -> None:
        self.tokens = self.tokens or sum(turn.tokens for turn in self.turns)
        if self.answer and not self.messages:
            self.messages = [*self.prompt, {"role": "assistant", "content": self.answer}]
        messages = self.messages
        replies = [at for at in range(len(self.prompt), len(messages)) if messages[at].get("role") == "assistant"]
        if not replies:
            return
        self.prompt = self.prompt or messages[: replies[0]]
        self.answer = self.answer or _text_of(messages[replies[-1]])
        ends = [*replies[1:], len(messages)]
        self.turns = self.turns or [_turn_of(messages[at], messages[at + 1 : end]) for at, end in zip(replies, ends)]

    @property
    def calls(self) -> list[Call]:
        """The calls of all turns."""
        return [call for turn in self.turns for call in turn.calls]

    def _repr_html_(self) -> str:
        from ._episode_html import as_html  # a worker does not have it

        facts = [("rollout", self.rollout_id), ("stop reason", self.stop_reason), ("reward", self.reward)]
        facts += [(f"reward/{name}", value) for name, value in self.rewards.items()]
        return as_html(facts, self.messages, self.notes, _text_of)


@dataclass(eq=False)
class Rollout(Episode):
    """The `Episode` that `advantages` gets. It always has a reward."""

    reward: float = 0.0
    """The return that the built-in estimators compare: all rewards, less the penalties for folds and length."""
    turns: list[Turn] = field(default_factory=list)
    """The replies that can be trained, with those of folds, from the root, in the order of time."""


@dataclass
class Score:
    """The result of `score`. Each list has an entry for each token of the reply."""

    logprobs: list[float]
    """At temperature 1, without truncation. For a sampled reply, they line up with its own `logprobs`."""
    ids: list[int]
    """The tokens."""
    top: list[dict[int, float]]
    """The logprobs of the most likely tokens by their ids, best first."""
    version: str
    """The version of the weights that have scored."""


class TooLongError(ValueError):
    """The prompt and the reply of `score` do not fit the context length."""


# The module `search` needs the types of this one, so this one cannot import it.
class _SearchNode(Protocol):
    """A `search.Node`."""

    id: int
    """The number of the node."""
    text: str
    """What the policy has sampled since the parent of the node."""
    logprobs: list[float]
    """The logprob of each token of `text`."""


# The worker sets it for each call of a method.
_SCORER: ContextVar[Callable[..., Coroutine[Any, Any, Score]] | None] = ContextVar("scorer", default=None)


def score(
    messages: Sequence[Mapping[str, Any]] | None,
    reply: str | Turn | Segment | Node | _SearchNode,
    top: int = 0,
    *,
    begin: str = "",
    tools: bool = True,
) -> Coroutine[Any, Any, Score]:
    """Returns the policy's logprobs of a reply. Await it in a search, a value model or an advantage estimator.

    In a context manager, it is the same as `Compaction.score`.

    messages: The conversation before the reply. None is the prompt that a sampled reply has had.
    reply: A text, or a turn, segment or node, whose sampled tokens are then scored.
    top: How many of the most likely tokens to return for each place.
    begin: The beginning of the reply before a text. It is not scored.
    tools: Says that the prompt shows the tools of the task.
    """
    scorer = _SCORER.get()
    if not scorer:
        raise RuntimeError(
            "score works only in a search, a value model, an advantage estimator or a context manager of a job, "
            "written as `async def`"
        )
    return scorer(messages, reply, top, begin, tools)


def _text_of(message: dict[str, Any]) -> str:
    """Names each picture, so that two boards with the same caption are different texts."""
    content = message.get("content") or ""
    if isinstance(content, str):
        return content
    return "".join(f"<{part['image_url']['url']}>" if "image_url" in part else part.get("text", "") for part in content)


def _turn_of(reply: dict[str, Any], observations: list[dict[str, Any]]) -> Turn:
    """Returns what messages tell of a turn."""
    observation = "\n".join(map(_text_of, observations))
    return Turn(text=_text_of(reply), observation=observation, calls=_calls_of(reply, observations))


def _calls_of(reply: dict[str, Any], observations: list[dict[str, Any]]) -> list[Call]:
    results = [message for message in observations if message.get("role") == "tool"]
    calls = []
    for call in reply.get("tool_calls") or ():
        # Results without ids answer the calls in their order.
        result = next((one for one in results if one.get("tool_call_id") in (call.get("id"), None, "")), None)
        if result:
            results.remove(result)
        arguments = _object_in(call["function"].get("arguments")) or {}
        calls.append(Call(call["function"]["name"], arguments, _text_of(result) if result else None))
    return calls


def _object_in(arguments: object) -> dict[str, Any] | None:
    try:
        value = json.loads(arguments) if isinstance(arguments, str) else arguments
    except (ValueError, RecursionError):
        return None
    return value if isinstance(value, dict) else None
