"""Subclasses that pass the result of their built-in manager on. The oracle expects what the built-in one does."""

from typing import Any

from focus_rollouts.context import (
    Compaction,
    CompactionResult,
    ContextTools,
    PolicyTraits,
    PromptTokens,
    Summarize,
)


class Notes(Summarize):
    def __init__(self, trigger: dict[str, Any], reply_tokens: int | None = None, **keys: Any) -> None:
        super().__init__(trigger=PromptTokens(trigger["max"]), **keys)
        self.max_tokens = reply_tokens

    def check_policy(self, policy: PolicyTraits) -> None:
        if not policy.exact_tokens:
            raise ValueError("the mock server takes token ids")

    async def compact(self, c: Compaction) -> CompactionResult:
        return await super().compact(c)


class Tools(ContextTools):
    async def compact(self, c: Compaction) -> Any:
        return await super().compact(c)
