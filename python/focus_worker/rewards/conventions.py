"""Lists the conventions of reward functions, and recognizes the convention of a function by its parameters."""

from __future__ import annotations

from importlib import import_module

from .. import PACKAGE
from ..adapters.rewards.base import Convention
from ..adapters.rewards.names import replies_of
from ..boundary.signatures import Signature

# Each value of the key reward.convention has a module in adapters/rewards, and a class there.
ADAPTERS = {
    "plain": "plain.Plain",
    "trl": "trl.Trl",
    "verl": "verl.Verl",
    "verl-batch": "verl.VerlBatch",
    "verifiers": "verifiers.Verifiers",
    "slime": "slime.Slime",
    "areal": "areal.AReaL",
    "openrlhf": "openrlhf.OpenRLHF",
    "rllm": "rllm.RLLM",
    "nemo-rl": "nemo_rl.NemoRL",
    "easyr1": "easyr1.EasyR1",
    "swift": "swift.Swift",
}

# If the job names no convention, the first line that fits the function decides. A group of names fits if the function
# has all of them. A group that ends with "..." must be its first parameters, in this order.
SIGNATURES = {
    "reward_inputs ...": "easyr1",
    "reward_input ...": "easyr1",
    "solution_strs ground_truths": "verl-batch",
    "solution_str": "verl",
    "prompt completions": "areal",
    "queries labels": "openrlhf",
    "completions": "trl",
    "environments": "trl",
    "predicts ground_truths": "verl-batch",  # the first versions of EasyR1
    "args sample ...": "slime",
    "args samples ...": "slime",
    "task_info action ...": "rllm",
    "ground_truth response ...": "nemo-rl",
}
# These parameters show a function for TRL, unless another parameter gets one reply.
BATCH_NAMES = {"completion_ids", "answers", "infos", "states", "tasks"}


def adapter_of(convention: str) -> type[Convention]:
    """Imports the adapter of a convention. A worker starts faster without the adapters that it does not use."""
    module, _, name = ADAPTERS[convention].partition(".")
    adapter: type[Convention] = getattr(import_module(f"{PACKAGE}.adapters.rewards.{module}"), name)
    return adapter


def convention_of(signature: Signature, *, wants_messages: bool) -> str | None:
    """Returns the convention that the parameters of a function belong to, or None."""
    for group, convention in SIGNATURES.items():
        if fits(signature.names, group.split()):
            return convention
    names = set(signature.names)
    replies = replies_of(signature)
    if names & BATCH_NAMES and (not replies or signature.names[0] in {"prompts", "completion_ids", "states"}):
        return "trl"
    if replies == signature.names[:1] and replies not in ([], ["completion"]):
        return "plain"
    if "state" in names or ("completion" in names and (signature.keywords or wants_messages)):
        return "verifiers"
    return "plain" if len(replies) == 1 or replies[1:] == ["output"] else None


def fits(names: list[str], group: list[str]) -> bool:
    """Says whether the names of a function's parameters fit a key of SIGNATURES."""
    if group[-1] == "...":
        return names[: len(group) - 1] == group[:-1]
    return set(names).issuperset(group)


def is_swift_orm(reward: object) -> bool:
    """Says whether a reward is a subclass of ms-swift's ORM. A base class of the user can have that name too."""
    kind = reward if isinstance(reward, type) else type(reward)
    bases = [base for base in kind.__mro__[1:] if base.__name__ in ("ORM", "AsyncORM")]
    if any(base.__module__.startswith("swift.") for base in bases):
        return True
    return bool(bases) and Signature.of(kind.__call__).names[1:2] in (["completions"], ["infer_requests"])
