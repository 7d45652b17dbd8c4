"""Reads and writes the part of vLLM's two token-ID routes that focus uses. policy/internal/dialect is the other side."""

from __future__ import annotations

import base64
import math
import secrets
from collections.abc import Mapping, Sequence
from typing import Any

from .requests import Distribution, Limits, Refused, Request, Token

type Json = dict[str, Any]
_NEUTRAL = {"n": 1, "repetition_penalty": 1, "presence_penalty": 0, "frequency_penalty": 0}


def read_completion(body: Json, engine: Limits) -> Request:
    """Reads a request to /v1/completions."""
    request = _read(body["prompt"], body, engine)
    request.name = f"cmpl-{body.get('request_id')}-0"
    request.scores = bool(body.get("echo"))
    return request


def read_generate(body: Json, engine: Limits) -> Request:
    """Reads a request to /inference/v1/generate."""
    request = _read(body["token_ids"], body["sampling_params"], engine)
    request.name = f"generate-tokens-{body.get('request_id')}"
    request.scores = "prompt_logprobs" in body["sampling_params"]
    request.pictures = [
        base64.b64decode(part["url"].partition(";base64,")[2], validate=True) for part in body.get("content_parts", ())
    ]
    return request


def _read(prompt: list[int], params: Mapping[str, Any], engine: Limits) -> Request:
    how = Distribution(
        float(params["temperature"]), int(params["top_k"]), float(params["top_p"]), float(params["min_p"])
    )
    seed = int(params.get("seed", secrets.randbits(63)))  # policy.omit_seeds sends none
    request = Request(
        prompt,
        int(params["max_tokens"]),
        seed,
        how,
        list(params["stop_token_ids"]),
        list(params.get("stop", ())),
        int(params["logprobs"]),
    )
    # On a GPU, an id without an embedding would break the device for the whole process.
    if set(map(type, prompt)) != {int} or min(prompt) < 0 or max(prompt) >= engine.vocabulary:
        raise Refused(f"the prompt must be a list of ids below {engine.vocabulary}, the size of the model's vocabulary")
    if not (0 <= how.temperature < math.inf and how.top_k >= 0 and 0 < how.top_p <= 1 and 0 <= how.min_p <= 1):
        raise Refused(f"a parameter of {how} is out of range")
    if request.max_tokens < (0 if params.get("echo") else 1) or not 0 <= request.top <= engine.vocabulary:
        raise Refused("max_tokens or logprobs is out of range")
    for name, neutral in _NEUTRAL.items():
        if params.get(name, neutral) != neutral:
            raise Refused(f"{name} must be {neutral}")
    # The job's probe of a server recognises a vLLM that returns sampling masks by this refusal.
    if engine.masks and not (how.temperature and how.top_k):
        raise Refused("a sampling mask needs a temperature and top_k")
    request.check_window(engine.window)
    return request


def write_completion(request: Request, weights: str) -> Json:
    """Returns the answer of /v1/completions. weights: the name of the weights' version."""
    tokens = list(request.tokens)
    unscored = request.prompt[:1] if request.scores else []
    logprobs = {
        "tokens": [f"token_id:{one}" for one in [*unscored, *(token.id for token in tokens)]],
        "token_logprobs": [None] * len(unscored) + [token.logprob for token in tokens],
        "top_logprobs": [None] * len(unscored)
        + [{f"token_id:{one}": value for one, value in token.top.items()} for token in tokens],
    }
    return _answer_with(request, [] if request.scores else tokens, weights, logprobs)


def write_reply(request: Request, ids: list[int], logprobs: list[float], weights: str) -> Json:
    """Returns the answer of /v1/completions for a reply that has come whole. It makes no object for each token."""
    return _answer(request, ids, weights, {"token_logprobs": logprobs})


def write_generate(request: Request, weights: str) -> Json:
    """Returns the answer of /inference/v1/generate. weights: the name of the weights' version."""
    tokens = list(request.tokens)  # The tokens are copied, because the engine may add one more after an abort.
    if not request.scores:
        content: list[Json] = [{"logprob": token.logprob} for token in tokens]
        if request.top:
            for entry, token in zip(content, tokens, strict=True):
                entry["top_logprobs"] = [{"token_id": one, "logprob": value} for one, value in token.top.items()]
        return _answer_with(request, tokens, weights, {"content": content})
    scores = [
        {one: {"logprob": value} for one, value in (token.top | {token.id: token.logprob}).items()} for token in tokens
    ]
    return _answer(request, [], weights, {"content": []}) | {"prompt_logprobs": [None, *scores]}


def _answer_with(request: Request, sampled: Sequence[Token], weights: str, logprobs: Json) -> Json:
    masks = [token.kept for token in sampled if token.kept]
    return _answer(request, [token.id for token in sampled], weights, logprobs, masks)


def _answer(
    request: Request, ids: list[int], weights: str, logprobs: Json, masks: Sequence[Sequence[int]] = ()
) -> Json:
    choice = {
        "token_ids": ids,
        "logprobs": logprobs,
        "sampling_mask": masks or None,
        "finish_reason": request.finish,
        "stop_reason": request.detail,
        "weight_versions": [{"version": weights, "start": 0, "end": len(ids)}],
    }
    return {
        "choices": [choice],
        "prompt_token_ids": request.prompt,
        "usage": {"prompt_tokens": len(request.prompt), "completion_tokens": len(ids)},
    }
