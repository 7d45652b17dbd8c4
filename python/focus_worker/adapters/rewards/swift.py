"""Makes and calls the reward classes of ms-swift as its GRPO trainer does."""

from __future__ import annotations

import re
from types import SimpleNamespace
from typing import TYPE_CHECKING, NoReturn

from ...boundary.reward_texts import Named
from ...boundary.signatures import Signature
from .base import TEXT_PARTS, Convention

if TYPE_CHECKING:
    from ...runtime.messages import Sample

# ms-swift puts this end of a prompt before each reply, so that its format rewards find the opening tag.
RESPONSE_PREFIX = re.compile(r"<think>\s*(</think>\s*)?\Z")


class Arguments(SimpleNamespace):
    """Stands in for the settings of the trainer."""

    def __getattr__(self, name: str) -> NoReturn:
        raise AttributeError(f"the reward reads args.{name} of ms-swift: set reward.args.{name}")


class Swift(Convention):
    """ms-swift's convention: an object gets the last reply of each sample as a text, and a list for each column."""

    is_batch = True
    text = "replies"
    needs_rendered = True
    parts = (*TEXT_PARTS, "replies")

    @staticmethod
    def constructor_arguments(kind: type, options: Named) -> Named:
        """The parameter `args` of a class gets all of reward.args, in place of the trainer's settings."""
        signature = Signature.of(kind)
        if "args" not in signature.names:
            return options
        named = {name: value for name, value in options.items() if signature.keywords or name in signature.names}
        return {"args": Arguments(**options), **named}

    def column_parameters(self) -> set[str]:
        return self.unfilled_defaults()

    def adapt_batch(self, lists: Named, samples: list[Sample]) -> None:
        added = [columns_of(sample) for sample in samples]
        lists.update({name: [one[name] for one in added] for name in added[0]})
        if self.names and "completions" not in self.names:  # ms-swift passes the completions by position
            lists[self.names[0]] = lists.pop("completions")


def columns_of(sample: Sample) -> Named:
    """Returns the columns that ms-swift adds to a row.

    In `messages`, each reply is one text with its reasoning and calls.
    """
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
