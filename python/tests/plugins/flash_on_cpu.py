"""Stands in for the flash kernels of a GPU, below the code of torch and transformers that calls them."""

import contextlib
import itertools
import weakref
from typing import NamedTuple
from unittest import mock

import torch
from focus_rollouts._models._tree import attention
from transformers import modeling_flash_attention_utils


class Call(NamedTuple):
    kernel: str
    keys: int
    memory_of_keys: weakref.ref


def _weights(query, key, bounds, scale, causal, window, cap=0.0):
    """Returns all weights of attention, by the rules of FlashAttention: each run is aligned at the bottom right."""
    assert all(x.dtype == torch.int32 and x.is_contiguous() for x in bounds[:2])
    assert all(x.diff().max() <= longest for x, longest in zip(bounds[:2], bounds[2:]))
    left, right = (len(key) if side in (None, -1) else side for side in window)
    sees = torch.zeros(len(query), len(key), dtype=torch.bool)
    for (first_q, first_k), (end_q, end_k) in itertools.pairwise(zip(bounds[0].tolist(), bounds[1].tolist())):
        run = sees[first_q:end_q, first_k:end_k].fill_(True)
        shift = run.size(1) - run.size(0)
        run.tril_(shift + (0 if causal else right)).triu_(shift - left)
    scores = torch.einsum("qhd,khd->hqk", query.float(), _for_each_head(key, query)) * scale
    scores = (scores / cap).tanh() * cap if cap else scores
    return scores.masked_fill(~sees, -torch.inf).softmax(-1)


def _for_each_head(x, query):
    return x.float().repeat_interleave(query.size(1) // x.size(1), 1)


def _out(weights, query, value):
    return torch.einsum("hqk,khd->qhd", weights, _for_each_head(value, query)).to(query.dtype).contiguous()


def _torch_backward(grad, query, key, value, out, _, *more, scale, window_size_left=None, window_size_right=None):
    weights = _weights(query, key, more[:4], scale, more[5], (window_size_left, window_size_right))
    of_weights = torch.einsum("qhd,khd->hqk", grad.float(), _for_each_head(value, query))
    of_scores = weights * (of_weights - (grad.float() * out.float()).sum(-1).T[..., None]) * scale
    of_keys = (
        torch.einsum("hqk,qhd->khd", a, b.float()).unflatten(1, (key.size(1), -1)).sum(2).to(key.dtype)
        for a, b in ((of_scores, query), (weights, grad))
    )
    return _out(of_scores, query, key), *of_keys


@contextlib.contextmanager
def kernels():
    """Gives the CPU both kinds of flash attention, in any precision. Yields the list of their calls."""
    calls = []

    def of_torch(query, key, value, *more, scale, window_size_left=None, window_size_right=None, **_):
        assert query.size(2) % 8 == 0
        assert more[0] is not more[1] and not torch.backends.cuda.cudnn_sdp_enabled(), "cuDNN aligns at the top left"
        calls.append(Call("torch", len(key), weakref.ref(key.untyped_storage())))
        weights = _weights(query, key, more[:4], scale, more[5], (window_size_left, window_size_right))
        return _out(weights, query, value), torch.zeros(query.size(1), len(query)), *(torch.empty(0) for _ in range(3))

    def of_model(
        q, k, v, cu_seqlens_q, cu_seqlens_k, max_seqlen_q, max_seqlen_k, dropout_p=0.0, softmax_scale=None,
        causal=False, window_size=(-1, -1), softcap=0.0, deterministic=False,
    ):  # fmt: skip
        calls.append(Call("model", len(k), weakref.ref(k.untyped_storage())))
        bounds = cu_seqlens_q, cu_seqlens_k, max_seqlen_q, max_seqlen_k
        return _out(_weights(q, k, bounds, softmax_scale, causal, window_size, softcap), q, v)

    def of_batch(q, k, v, **more):
        bounds = (torch.arange(len(x) + 1, dtype=torch.int32) * x.size(1) for x in (q, k))
        out = of_model(*(x.flatten(0, 1) for x in (q, k, v)), *bounds, q.size(1), k.size(1), **more)
        return out.unflatten(0, q.shape[:2])

    def imported(*_, **__):
        utils = modeling_flash_attention_utils
        return of_batch, of_model, None, utils._pad_input, utils._unpad_input

    with (
        torch.library._scoped_library("aten", "IMPL") as library,
        mock.patch.object(attention, "_runs_flash_attention", lambda *_: True),
        mock.patch.object(attention, "_torch_has_flash_attention", lambda: True),
        # The module keeps the kernel that it has loaded, so all its names are put back.
        mock.patch.dict(vars(modeling_flash_attention_utils), _lazy_imports=imported),
    ):
        library.impl("_flash_attention_forward", of_torch, "CPU")
        library.impl("_flash_attention_backward", _torch_backward, "CPU")
        yield calls
