"""Ways to run the forward and backward pass over the same sequences. Each returns a function that does it."""

import functools
import inspect
from collections.abc import Callable
from typing import Any

import numpy as np
import torch
from focus_rollouts import Pack, Row, hf, pack
from torch.nn.attention import SDPBackend, sdpa_kernel
from torch.nn.attention.varlen import varlen_attn
from transformers import AttentionInterface, PreTrainedModel

PASS_TOKENS = 32_768  # the most tokens of a pack, and of a batch without padding

type Work = Callable[[], None]


def backward(model: PreTrainedModel, packs: list[Pack]) -> None:
    for packed in packs:
        advantages = torch.as_tensor(packed.advantages, device=model.device)
        _differentiate((hf.logprobs(model, packed, temperature=1.0) * advantages).sum())


def packed(model: PreTrainedModel, rows: list[Row]) -> Work:
    return functools.partial(backward, model, pack(rows, PASS_TOKENS))


def single(model: PreTrainedModel, rows: list[Row]) -> Work:
    """Gives each sequence its own pass, with the flash kernel of sdpa and the output layer of packs."""
    packs = [pack([row])[0] for row in rows]

    def work() -> None:
        with sdpa_kernel(SDPBackend.FLASH_ATTENTION):
            backward(model, packs)

    return work


def varlen(model: PreTrainedModel, rows: list[Row]) -> Work:
    """Lays the sequences end to end, for torch's flash varlen kernel and the output layer of packs."""
    batches: list[list[Pack]] = [[]]
    for row in rows:
        [one] = pack([row])
        if batches[-1] and sum(len(other.ids) for other in [one, *batches[-1]]) > PASS_TOKENS:
            batches.append([])
        batches[-1].append(one)
    joined = [(_end_to_end(batch), [len(one.ids) for one in batch]) for batch in batches]

    def work() -> None:
        for whole, lengths in joined:
            starts = torch.tensor(np.cumsum([0, *lengths]), dtype=torch.int32, device=model.device)
            AttentionInterface.register("end_to_end", functools.partial(_attend, starts, max(lengths)))
            usual, model.config._attn_implementation = model.config._attn_implementation, "end_to_end"
            backward(model, [whole])
            model.config._attn_implementation = usual

    return work


def own(model: PreTrainedModel, rows: list[Row]) -> Work:
    """Gives each sequence to the model's own forward pass. It uses no code of focus."""

    def work() -> None:
        for row in rows:
            ids = torch.tensor([row["token_ids"]], device=model.device)
            trained = sum(row["loss_mask"])  # they are the last tokens
            logits = model(input_ids=ids[:, :-1], logits_to_keep=trained, use_cache=False).logits[0]
            loss = torch.nn.functional.cross_entropy(logits.float(), ids[0, -trained:], reduction="sum")
            _differentiate(-loss * (row["advantages"] or [0])[-1])

    return work


def gradient(model: PreTrainedModel, work: Work) -> torch.Tensor:
    """Returns the gradient of the first layers, which all later layers pass on, in float32."""
    model.zero_grad()
    work()
    first = [weight for name, weight in model.named_parameters() if ".layers.0." in name or ".layers.1." in name]
    return torch.cat([weight.grad.float().flatten() for weight in first if weight.requires_grad])


def error(found: torch.Tensor, right: torch.Tensor) -> float:
    return float((found - right).norm() / right.norm())


def _differentiate(loss: torch.Tensor) -> None:
    with torch.autocast(loss.device.type, enabled=False):  # a trainer casts only the forward pass
        loss.backward()


def _end_to_end(packs: list[Pack]) -> Pack:
    """Returns a pack without branches, whose positions begin again with each sequence."""
    starts = np.cumsum([0, *(len(one.ids) for one in packs)])
    names = "ids", "positions", "targets", "old_logprobs", "advantages", "weights", "rows"
    joined: dict[str, Any] = {name: np.concatenate([getattr(one, name) for one in packs]) for name in names}
    return Pack(
        **joined,
        ends=np.full(starts[-1], starts[-1]),
        predictors=np.concatenate([one.predictors + start for one, start in zip(packs, starts, strict=False)]),
    )


def _attend(starts: torch.Tensor, longest: int, _: object, *states: Any, scaling: float, **__: object) -> Any:
    query, key, value = (state[0].transpose(0, 1) for state in states[:3])
    if query.is_cuda:
        # With one tensor for both bounds, newer versions of torch would choose cuDNN.
        out = varlen_attn(query, key, value, starts, starts[:], longest, longest, scale=scaling, **_CAUSAL)
        return out[None], None
    # A CPU has no such kernel.
    attend = functools.partial(torch.nn.functional.scaled_dot_product_attention, is_causal=True, enable_gqa=True)
    parts = zip(*(state.split(starts.diff().tolist(), 2) for state in states[:3]), strict=True)
    return torch.cat([attend(*part, scale=scaling) for part in parts], 2).transpose(1, 2), None


# Older versions of torch take fewer heads of keys than of queries without being told.
_CAUSAL: dict[str, Any] = {"window_size": (-1, 0)} | (
    {"enable_gqa": True} if "enable_gqa" in inspect.signature(varlen_attn).parameters else {}
)
