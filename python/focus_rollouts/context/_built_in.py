"""The built-in managers. Each holds the keys of a kind, which the program then runs without Python."""

from __future__ import annotations

from collections.abc import Coroutine, Mapping, Sequence
from typing import Any, ClassVar, Literal

from .base import Agent, BranchPoints, Compaction, CompactionResult, ContextManager, EveryDecision, Trigger

EXTENSIONS = {
    "compact",
    "should_compact",
    "initialize",
    "check_policy",
    "branch_points",
    "max_tokens",
    "final_answer",
}


class BuiltIn(ContextManager):
    """Keeps each key of its kind as an attribute. None stands for the job's default."""

    _kind: ClassVar[str]

    def compact(self, c: Compaction, /) -> Any:
        """Changes nothing. The `compact` of a subclass can await it."""
        return _unchanged() if is_extended(type(self)) else None


async def _unchanged() -> None:
    return None


def added_names(kind: type) -> list[str]:
    """Returns the public names that a class has from the user's code."""
    own = [base for base in kind.__mro__ if not base.__module__.startswith("focus_rollouts.")]
    return [name for base in own for name in vars(base) if not name.startswith("_")]


def has_own_tools(kind: type) -> bool:
    """Says whether a class uses ContextTools only as the base of its own tools."""
    return issubclass(kind, ContextTools) and "operation" in added_names(kind)


def is_extended(kind: type) -> bool:
    """Says whether a class adds to a built-in manager what only Python can run or read."""
    return issubclass(kind, BuiltIn) and not has_own_tools(kind) and not EXTENSIONS.isdisjoint(added_names(kind))


class AppendOnly(BuiltIn):
    """Shows the whole conversation. `continuation` is the key of `context: append_only`."""

    _kind = "append_only"
    manages_context = False

    def __init__(self, *, continuation: bool | None = None) -> None:
        self.continuation = continuation


class Segments(AppendOnly):
    """Samples each reply in segments of at most `tokens`. `stop` and `no_step` are the keys of `context: segments`."""

    _kind = "segments"
    final_answer = False
    action = "token_chunk"

    def __init__(self, tokens: int, *, stop: Sequence[str] | None = None, no_step: bool | None = None) -> None:
        self.tokens = tokens
        self.stop = stop
        self.no_step = no_step

    @property
    def max_tokens(self) -> int:  # type: ignore[override]  # it follows `tokens`, so it cannot be set
        """Is `tokens`."""
        return self.tokens

    def branch_points(self) -> BranchPoints:
        """Lets a search continue after each segment."""
        return EveryDecision()


class Summarize(BuiltIn):
    """Lets the model write notes, which then replace the conversation.

    These are the keys of `context: summarize`, and None stands for the default: `trigger`, `max_interactions`,
    `max_prompt_tokens`, `max_reply_tokens`, `summary_target_tokens`, `require_complete_reply`, `structured_summary`,
    `sampling`, `instruction`, `fold_workspace`, `transcript_template`, `memory_role`, `render_counters`,
    `resume_instruction`, `include_folded_guidance`, `penalty_cap`, `in_place`, `keep_turns`, `max_folds`, `no_step`,
    `guided`, `replace_request`.

    sampling_params: Another name of `sampling`.
    state_renderer: Only Go can set it. Use `render_counters`.
    """

    _kind = "summarize"

    def __init__(
        self,
        *,
        trigger: Trigger | None = None,
        max_interactions: int | None = None,
        max_prompt_tokens: int | None = None,
        max_reply_tokens: int | None = None,
        summary_target_tokens: int | None = None,
        require_complete_reply: bool | None = None,
        structured_summary: bool | None = None,
        sampling: Mapping[str, Any] | None = None,
        instruction: str | None = None,
        fold_workspace: Literal["memory"] | None = None,
        transcript_template: str | None = None,
        memory_role: Literal["user", "assistant"] | None = None,
        render_counters: Sequence[str] | None = None,
        resume_instruction: str | None = None,
        include_folded_guidance: bool | None = None,
        penalty_cap: float | None = None,
        in_place: bool | None = None,
        guided: bool | None = None,
        keep_turns: int | None = None,
        replace_request: bool | None = None,
        max_folds: int | None = None,
        no_step: bool | None = None,
        sampling_params: Mapping[str, Any] | None = None,
        state_renderer: None = None,
    ) -> None:
        if state_renderer is not None:
            raise TypeError(
                "state_renderer: Summarize calls no Python. Name the environment's counters in render_counters, "
                "or write a ContextManager that uses c.ask"
            )
        if sampling is not None and sampling_params is not None:
            raise TypeError("sampling_params: is another name of sampling: remove one")
        self.trigger = trigger
        self.max_interactions = max_interactions
        self.max_prompt_tokens = max_prompt_tokens
        self.max_reply_tokens = max_reply_tokens
        self.summary_target_tokens = summary_target_tokens
        self.require_complete_reply = require_complete_reply
        self.structured_summary = structured_summary
        self.sampling = sampling_params if sampling is None else sampling
        self.instruction = instruction
        self.fold_workspace = fold_workspace
        self.transcript_template = transcript_template
        self.memory_role = memory_role
        self.render_counters = render_counters
        self.resume_instruction = resume_instruction
        self.include_folded_guidance = include_folded_guidance
        self.penalty_cap = penalty_cap
        self.in_place = in_place
        self.guided = guided
        self.keep_turns = keep_turns
        self.replace_request = replace_request
        self.max_folds = max_folds
        self.no_step = no_step

    def compact(self, c: Compaction, /) -> Coroutine[Any, Any, CompactionResult]:
        """Folds the messages of `c`, whatever the trigger says. Await it. The notes are always trained.

        The result is a `CompactionResult`. If there is nothing to fold, it has the same messages and no `turns`.
        Unusable notes raise `IncompleteCompactionError`.
        """
        return c._fold_by(self)


class ContextTools(BuiltIn):
    """Gives the model tools that change its context. `operations` is the key of `context: context_tools`.

    A subclass with `schemas` and `operation` has its own tools in their place.
    """

    _kind = "context_tools"

    def __init__(self, operations: Sequence[Literal["drop", "summarise"]] | None = None) -> None:
        self.operations = operations
        self._names_built_in_tools = operations is not None  # a subclass can give `operations` its own meaning

    async def operation(
        self, rs: Compaction, name: str, arguments: dict[str, Any], agent: Agent, /
    ) -> tuple[Compaction, str, str]:
        """Runs the tool `name` with the model's `arguments`. It can ask `agent`.

        It edits `rs`, and returns that, the text for the model, and a name for the change, such as `dropped`.
        """
        raise TypeError(f"Python cannot run `{name}` as a built-in tool: list ContextTools() beside your manager")
