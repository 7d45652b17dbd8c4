"""Makes and calls the reward classes of ms-swift as its GRPO trainer does."""

from __future__ import annotations

import re
from types import SimpleNamespace
from typing import Any

from ...boundary.signatures import Signature

# ms-swift puts this end of a prompt before each reply, so that its format rewards find the opening tag.
RESPONSE_PREFIX = re.compile(r"<think>\s*(</think>\s*)?\Z")


class Arguments(SimpleNamespace):
    """Stands in for the settings of the trainer."""

    def __getattr__(self, name: str) -> Any:
        raise AttributeError(f"the reward reads args.{name} of ms-swift: set reward.args.{name}")


def is_orm(reward: object) -> bool:
    """Says whether a reward has ms-swift's base class and form. A user's own outcome reward model can have that name too."""
    kind = reward if isinstance(reward, type) else type(reward)
    bases = [base for base in kind.__mro__[1:] if base.__name__ in ("ORM", "AsyncORM")]
    if any(base.__module__.startswith("swift.") for base in bases):
        return True
    return bool(bases) and Signature.of(kind.__call__).names[1:2] in (["completions"], ["infer_requests"])


def constructor_arguments(kind: object, options: dict[str, Any]) -> dict[str, Any]:
    """Returns the arguments of a class. Its parameter `args` gets all options, in place of the trainer's settings."""
    signature = Signature.of(kind)
    if "args" not in signature.names:
        return options
    named = {name: value for name, value in options.items() if signature.keywords or name in signature.names}
    return {"args": Arguments(**options), **named}


def columns_of(sample: dict[str, Any]) -> dict[str, Any]:
    """Returns what ms-swift adds to a row. Its messages have each reply as one text, with the reasoning and the calls."""
    prefix = RESPONSE_PREFIX.search(sample.get("rendered", [""])[0])
    replies = sample.get("replies", [])
    texts = [(prefix[0] if prefix else "") + reply["text"] for reply in replies]
    ids = [reply.get("ids", []) for reply in replies]
    unused = iter(texts)
    later = [
        {"role": m["role"], "content": next(unused) if m["role"] == "assistant" else m["content"]}
        for m in sample["completion"]
    ]
    return {
        "completions": sample.get("chosen", texts[-1] if texts else ""),
        "messages": sample["prompt"] + later,
        "response_token_ids": ids[0] if len(ids) == 1 else ids,
        "finish_reason": "length" if sample.get("truncated") else "stop",
        "is_truncated": bool(sample.get("truncated")),
        "rollout_infos": {},
    }
