"""What a manager of your own is made of. `focus_rollouts.context` has the same names."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from ..scoring import Call, Score

Message = dict[str, Any]
"""A message in the form of OpenAI's chat API. The reasoning of a reply is in `reasoning_content`."""


class ContextError(ValueError):
    """A context tool raises it for a mistake of the model. The model reads the text, and nothing changes."""


class IncompleteCompactionError(ValueError):
    """Says that the policy has written no usable notes. The rollout goes on unfolded, or ends as `fold_failed` if it has no room.

    `Compaction.ask` raises it if a limit leaves no room for a reply. `compact` can catch it, or raise it itself.
    Its text is `args` or `reasons`. focus stores each reply, whether it is in `turns` or not.
    """

    def __init__(self, *args: object, turns: Sequence[Reply] = (), reasons: Sequence[str] = ()) -> None:
        # A subclass may have its own attributes with these names.
        if turns or not (hasattr(type(self), "turns") or "turns" in vars(self)):
            self.turns = tuple(turns)
        if reasons or not (hasattr(type(self), "reasons") or "reasons" in vars(self)):
            self.reasons = (reasons,) if isinstance(reasons, str) else tuple(reasons)
        if reasons:
            args = ("; ".join(map(str, (*args, *self.reasons))),)
        super().__init__(*args)


class Reply(str):
    """The text of a reply, without its reasoning and its tool calls."""

    reasoning: str
    """What the model has thought before it."""
    logprobs: list[float] | None
    """One for each token that the policy has sampled for it, also in the reasoning. None for a model that gives none."""
    truncated: bool
    """Says that a limit of tokens has ended the reply."""
    stop_reason: str
    """Why the question has ended, as for a rollout: mostly `answered`, `max_steps`, `max_tokens` or `context_full`."""
    calls: list[Call]
    """The tool calls of all replies to this `ask`, in order. A call in the last reply has not run, and has no result."""


class _Subscriptable:
    """Lets a class name the type of its state, as in `Trigger[dict]`."""

    def __class_getitem__(cls, _: object) -> Any:
        return cls


class Workspace(ABC):
    """The texts that a branch has in the manager `workspace`. Await each method."""

    @abstractmethod
    def read(self, name: str) -> Coroutine[Any, Any, str | None]:
        """Returns the text under `name`, or None."""

    @abstractmethod
    def write(self, name: str, text: str) -> Coroutine[Any, Any, None]:
        """Stores `text` under `name`. It raises `ContextError` for a bad name or a full workspace."""

    @abstractmethod
    def names(self) -> Coroutine[Any, Any, list[str]]:
        """Returns the sorted names."""


def _cannot_score(*_: object, **__: object) -> Coroutine[Any, Any, Score]:
    raise NotImplementedError  # a user's stand-in for tests needs no `score`


@dataclass(frozen=True)
class Agent:
    """What Python can use of the agent."""

    ask: Callable[..., Coroutine[Any, Any, Reply]]
    """The same function as `Compaction.ask`."""
    score: Callable[..., Coroutine[Any, Any, Score]] = _cannot_score
    """The same function as `Compaction.score`."""


@dataclass(frozen=True)
class PolicyTraits:
    """What `check_policy` is told of the policy."""

    kind: str
    """The job's `policy.kind`. The local engine is `tinylm` under both of its names."""
    model: str
    """The name of the model."""
    context_length: int | None
    """The most tokens of a prompt and its reply, or None if that is unknown."""
    exact_tokens: bool
    """Says that the policy takes and returns token ids, which `Compaction.write` and `open_ids` need."""
    can_score: bool
    """Says that the policy gives the logprobs of a text, which `Compaction.score` needs."""


class Compaction(_Subscriptable, ABC):
    """What `compact` and a context tool are given. All of it is a copy, which the code may edit."""

    messages: list[Message]
    """The conversation that the model would see next, without an open reply."""
    seed: list[Message]
    """The first messages of the rollout: the system prompt and the task."""
    row: dict[str, Any]
    """The columns of the task. They can have the ground truth, which the model must not be shown."""
    tokens: int
    """The length of the prompt that would be sent."""
    turn: int
    """The number of finished replies."""
    folds: int
    """How often this manager has changed the conversation."""
    state: Any
    """A JSON value that belongs to this branch, and can have tuples. It starts as `{}`."""
    open_ids: list[int]
    """What the model sees of its unfinished reply, or `[]`. Declare `reads_open_reply = True` to read it."""
    open_text: str
    """The text of `open_ids`."""
    workspace: Workspace
    """The texts that the model stores and recalls. The job's `context` must list `workspace`."""
    agent: Agent
    """The object that methods such as `initialize` and `operation` get as `agent`."""
    checkpoint: Compaction
    """This object itself, which methods such as `initialize` and `operation` get as `rs`."""

    def _fires(self, trigger: Trigger | None, prompt: Sequence[int]) -> bool:
        """focus overrides this, because only it can ask `Turns` and `StateCounter`."""
        return trigger is None or trigger.fires(prompt, self.state)

    def _fold_by(self, manager: ContextManager) -> Coroutine[Any, Any, CompactionResult]:
        """focus overrides this, because only it can run a built-in manager."""
        raise TypeError("Summarize runs in Go, so its `compact` needs the `c` that focus has passed to yours")

    def write(self, text: str, *, instead_of: str = "") -> None:
        """Appends `text` to the open reply when `compact` has returned, or begins the next reply with it.

        The text is not trained. With `instead_of`, the open reply is first cut where that text last begins, also for
        the parser and the rewards.
        """
        raise NotImplementedError  # not abstract, so that a user's stand-in for tests needs none

    def again(self) -> None:
        """Asks for another call of `compact` before the next reply, whatever the trigger says.

        Each call is a fold of its own, and a search can fork after it. Together, the calls use at most one turn
        of `agent.max_steps`. More than 10,000 calls before one reply are an error.
        """
        raise NotImplementedError  # not abstract, so that a user's stand-in for tests needs none

    @abstractmethod
    def last_turns(self, count: int) -> list[Message]:
        """Returns the last `count` replies that the conversation still has, each with the messages after it."""

    @abstractmethod
    def ask(
        self,
        messages: Sequence[Message],
        max_tokens: int | None = None,
        train: bool = True,
        model: str | None = None,
        *,
        begin: str = "",
        tools: bool | Sequence[bool | str | Callable[..., object]] = (),
        steps: int | None = None,
        stop: str | Sequence[str] = (),
    ) -> Coroutine[Any, Any, Reply]:
        """Lets the policy reply to `messages`, in a fold turn. Await it.

        max_tokens: The limit of the reply. Default: with `tools`, all the room in the context. Otherwise 2,048 after the reasoning, or a quarter of the context length if that is less.
        train: With False, the turn is stored, but not trained.
        model: The name of one of the job's `context.models`, which answers in place of the policy.
        begin: A text with which the reply begins. It is not trained.
        tools: The tools that the policy may call. True stands for all tools of the task. A list can have True, names of the task's tools, and your own functions.
        steps: The number of turns in which the policy may call tools, 100 by default. After them, it must answer in words.
        stop: A text, or several. The reply ends after the first that it has.
        """

    def score(
        self, messages: Sequence[Message], reply: str | Message, top: int = 0, *, begin: str = "", tools: bool = True
    ) -> Coroutine[Any, Any, Score]:
        """Returns the policy's logprobs of a reply after `messages`. It adds no turn to the rollout. Await it.

        reply: A text, or an unchanged reply of the model in `c.messages`, which is scored by all tokens that it has there.
        top: How many of the most likely tokens to return for each place.
        begin: The beginning of the reply before a text. It is not scored.
        tools: Says that the prompt shows the tools of the task and of the manager.
        """
        raise NotImplementedError  # not abstract, so that a user's stand-in for tests needs none


@dataclass(frozen=True)
class CompactionResult(_Subscriptable):
    """The new conversation and the new state. `compact` can also return the messages alone."""

    messages: Sequence[Message]
    """The conversation with which the rollout goes on."""
    state: Any
    """The new value of `Compaction.state`."""
    turns: Sequence[Reply] = ()
    """Replies of `Compaction.ask` or of a built-in manager. focus stores each one, whether it is here or not."""


class BranchPoints:
    """Says where a search may continue."""


@dataclass(frozen=True)
class EveryDecision(BranchPoints):
    """Lets a search continue after each reply or segment."""


@dataclass(frozen=True)
class SparseCheckpoints(BranchPoints):
    """Lets a search continue at the root, and after each change of the context."""


class Trigger(_Subscriptable, ABC):
    """Says when `compact` is called. `a | b` fires if one of the two does. `state` is `Compaction.state`."""

    @abstractmethod
    def fires(self, prompt: Sequence[int], state: Any) -> bool:
        """Says whether to compact before the ids of `prompt` are sent, in a branch with this `state`."""

    def check(self, state: Any) -> None:
        """Is called once at the start of a rollout. It can fill the state, or raise an error."""
        return

    def relieve(self, state: Any) -> Any:
        """Returns the state with which the rollout goes on after `compact` has returned messages."""
        return state

    def __or__(self, other: Trigger) -> AnyOf:
        return AnyOf(self, other)


@dataclass
class PromptTokens(Trigger):
    """Fires if the prompt is longer than a number of tokens, as the job's `prompt_tokens` does."""

    max_prompt_tokens: int = 8192
    """The longest prompt at which the trigger does not fire, in tokens."""

    def fires(self, prompt: Sequence[int], state: Any) -> bool:
        """Says whether `prompt` is too long, whatever `state` is."""
        return len(prompt) > self.max_prompt_tokens


class _OfRollout(Trigger):
    """A trigger that reads what only focus knows."""

    def fires(self, prompt: Sequence[int], state: Any) -> bool:
        raise TypeError(
            f"focus itself decides when {type(self).__name__} fires: combine it with `|`, and neither call nor subclass it"
        )


@dataclass
class StateCounter(_OfRollout):
    """Fires if a counter of the environment has reached 0, and fills it again, as the job's `state_counter` does."""

    remaining: str = "calls_remaining"
    """The name of the counter that makes the trigger fire when it reaches 0."""
    maximum: str = "calls_max"
    """The name of the counter whose value `remaining` gets after the trigger has fired."""


@dataclass
class Turns(_OfRollout):
    """Fires after a number of replies since the last change, as the job's `turns` does."""

    every: int = 1
    """The number of replies from one fold to the next."""


class AnyOf(Trigger):
    """Fires if one of several triggers does."""

    def __init__(self, *triggers: Trigger) -> None:
        self.triggers = triggers

    @classmethod
    def of(cls, triggers: Sequence[Trigger]) -> AnyOf:
        """Takes the triggers from a list."""
        return cls(*triggers)

    def fires(self, prompt: Sequence[int], state: Any) -> bool:
        """Asks the triggers with `prompt` and `state`, until one fires."""
        return any(trigger.fires(prompt, state) for trigger in self.triggers)

    def check(self, state: Any) -> None:
        """Lets each trigger check `state`."""
        for trigger in self.triggers:
            trigger.check(state)

    def relieve(self, state: Any) -> Any:
        """Passes `state` through each trigger."""
        for trigger in self.triggers:
            state = trigger.relieve(state)
        return state


class ContextManager(_Subscriptable):
    """An optional base of a manager. Each other public method with a docstring is a tool for the model.

    One object serves all rollouts, so the data of a rollout belongs in `Compaction.state`.
    """

    trigger: Trigger | None = None
    """Says when `compact` is called. With None, that is before each turn."""
    max_tokens: int | None = None
    """Lowers `agent.max_tokens`."""
    final_answer: bool = True
    """The default of `agent.final_answer`."""
    action: str | None = None
    """Is `token_chunk` for `Segments`. focus does not read it."""
    manages_context: bool = True
    """Says that the manager may change the conversation. focus does not read it."""

    def check_policy(self, policy: PolicyTraits, /) -> None:
        """Raises an error if the manager cannot work with `policy`. That refuses the job before its first rollout."""

    async def initialize(self, rs: Compaction, agent: Agent, /) -> Compaction:
        """Fills `rs.state` before the first turn, and returns `rs`. `agent` cannot ask the policy here."""
        return rs

    def should_compact(self, rs: Compaction, prompt: Sequence[int], /) -> bool:
        """Says whether to compact `rs` before the ids of `prompt` are sent. The default asks `trigger`."""
        return rs._fires(self.trigger, prompt)

    def branch_points(self) -> BranchPoints:
        """Override it to set the default of `search.branch_points`."""
        return SparseCheckpoints()

    def schemas(self) -> Sequence[dict[str, Any]]:
        """Returns the tools that `ContextTools.operation` runs, in OpenAI's form."""
        return ()

    def compact(
        self, c: Compaction, /
    ) -> Sequence[Message] | CompactionResult | Awaitable[Sequence[Message] | CompactionResult | None] | None:
        """Returns the conversation with which the rollout of `c` goes on, or None to change nothing. It can be async."""
        return None
