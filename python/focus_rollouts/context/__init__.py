"""The types of a context manager in Python; see `focus help folds`.

    from focus_rollouts.context import Compaction, Message

    async def compact(c: Compaction) -> list[Message]:
        notes = await c.ask(c.messages + [{"role": "user", "content": "Write your notes."}])
        return c.seed + [{"role": "user", "content": notes}] + c.last_turns(2)

In a job, this import works without the package.
"""

from ._built_in import AppendOnly, ContextTools, Segments, Summarize
from .base import (
    Agent,
    AnyOf,
    BranchPoints,
    Compaction,
    CompactionResult,
    ContextError,
    ContextManager,
    EveryDecision,
    IncompleteCompactionError,
    Message,
    PolicyTraits,
    PromptTokens,
    Reply,
    SparseCheckpoints,
    StateCounter,
    Trigger,
    Turns,
    Workspace,
)

__all__ = [
    "Agent",
    "AnyOf",
    "AppendOnly",
    "BranchPoints",
    "Compaction",
    "CompactionResult",
    "ContextError",
    "ContextManager",
    "ContextTools",
    "EveryDecision",
    "IncompleteCompactionError",
    "Message",
    "PolicyTraits",
    "PromptTokens",
    "Reply",
    "Segments",
    "SparseCheckpoints",
    "StateCounter",
    "Summarize",
    "Trigger",
    "Turns",
    "Workspace",
]
