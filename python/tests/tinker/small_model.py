"""A checkpoint of Qwen3 in numpy, without code of focus. What it learns is a bias of its logits."""

from __future__ import annotations

import json
import pathlib
from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np
import tokenizers
from numpy.typing import NDArray

Array = NDArray[Any]
Cache = dict[int, tuple[Array, Array]]


def log_softmax(logits: Array) -> Array:
    shifted = logits - logits.max(-1, keepdims=True)
    logprobs: Array = shifted - np.log(np.exp(shifted).sum(-1, keepdims=True))
    return logprobs


class SmallModel:
    def __init__(self, folder: str) -> None:
        path = pathlib.Path(folder)
        self._config = json.loads((path / "config.json").read_text())
        self._weights = _read_weights((path / "model.safetensors").read_bytes())
        self._tokenizer = tokenizers.Tokenizer.from_file(str(path / "tokenizer.json"))
        self.vocabulary: int = self._config["vocab_size"]
        self.window: int = self._config["max_position_embeddings"]

    def text(self, ids: Sequence[int], *, skip_special: bool = False) -> str:
        return str(self._tokenizer.decode(ids, skip_special_tokens=skip_special))

    def logprobs(self, ids: Sequence[int], bias: Array) -> Array:
        """Returns the logprobs of all ids after each of these."""
        return log_softmax(self._logits(ids, {}) + bias)

    def sample(
        self, prompt: Sequence[int], bias: Array, params: dict[str, Any]
    ) -> Iterator[tuple[int, dict[str, float]]]:
        """Yields ids without end. Each comes with its raw, tempered and processed logprob."""
        random = np.random.default_rng(params.get("seed"))
        cache: Cache = {}
        new = prompt
        while True:
            raw = log_softmax(self._logits(new, cache)[-1].astype(np.float64) + bias)
            temperature = params.get("temperature", 1)
            tempered = log_softmax(raw / (temperature or 1))
            processed = _truncated(tempered, params.get("top_k", -1) if temperature else 1, params.get("top_p", 1))
            one = int(random.choice(self.vocabulary, p=np.exp(processed)))
            # SGLang, whose logprobs are tempered, takes top-k 1 as greedy sampling and then ignores the temperature.
            shown = raw if params.get("top_k") == 1 else tempered
            yield one, {"raw": raw[one], "tempered": shown[one], "processed": processed[one]}
            new = [one]

    def _logits(self, ids: Sequence[int], cache: Cache) -> Array:
        embeddings = self._weights["model.embed_tokens.weight"]
        x = embeddings[list(ids)]
        for layer in range(self._config["num_hidden_layers"]):
            name = f"model.layers.{layer}"
            x = x + self._attention(self._norm(x, f"{name}.input_layernorm"), layer, cache)
            normed = self._norm(x, f"{name}.post_attention_layernorm")
            gate = self._linear(normed, f"{name}.mlp.gate_proj")
            hidden = gate * (1 + np.tanh(gate / 2)) / 2 * self._linear(normed, f"{name}.mlp.up_proj")
            x = x + self._linear(hidden, f"{name}.mlp.down_proj")
        logits: Array = self._norm(x, "model.norm") @ embeddings.T
        return logits

    def _attention(self, x: Array, layer: int, cache: Cache) -> Array:
        name = f"model.layers.{layer}.self_attn"
        size = self._config["head_dim"]
        q, k, v = (self._linear(x, f"{name}.{one}_proj").reshape(len(x), -1, size).swapaxes(0, 1) for one in "qkv")
        keys, values = cache.get(layer, (k[:, :0], v[:, :0]))
        places = keys.shape[1] + np.arange(len(x))
        q = self._rotated(self._norm(q, f"{name}.q_norm"), places)
        k = self._rotated(self._norm(k, f"{name}.k_norm"), places)
        keys, values = cache[layer] = np.concatenate([keys, k], 1), np.concatenate([values, v], 1)
        scores = q.reshape(len(keys), -1, len(x), size) @ keys[:, None].swapaxes(2, 3) / size**0.5
        scores = np.where(np.arange(keys.shape[1]) <= places[:, None], scores, -np.inf)
        mixed = (np.exp(log_softmax(scores)) @ values[:, None]).reshape(-1, len(x), size)
        return self._linear(mixed.swapaxes(0, 1).reshape(len(x), -1), f"{name}.o_proj")

    def _rotated(self, x: Array, places: Array) -> Array:
        half = x.shape[-1] // 2
        angles = (places[:, None] * self._config["rope_theta"] ** (-np.arange(half) / half)).astype(np.float32)
        cos, sin = np.cos(angles), np.sin(angles)
        first, second = x[..., :half], x[..., half:]
        return np.concatenate([first * cos - second * sin, second * cos + first * sin], -1)

    def _norm(self, x: Array, name: str) -> Array:
        root = np.sqrt((x * x).mean(-1, keepdims=True) + self._config["rms_norm_eps"])
        normed: Array = x / root * self._weights[f"{name}.weight"]
        return normed

    def _linear(self, x: Array, name: str) -> Array:
        result: Array = x @ self._weights[f"{name}.weight"].T
        return result


def _truncated(logprobs: Array, top_k: int, top_p: float) -> Array:
    order = np.argsort(-logprobs)[: top_k if top_k > 0 else None]
    kept = order[: np.searchsorted(np.cumsum(np.exp(log_softmax(logprobs[order]))), top_p) + 1]
    masked = np.full_like(logprobs, -np.inf)
    masked[kept] = logprobs[kept]
    return log_softmax(masked)


def _read_weights(file: bytes) -> dict[str, Array]:
    """Reads safetensors in bfloat16, which numpy lacks."""
    start = 8 + int.from_bytes(file[:8], "little")
    weights = {}
    for name, entry in json.loads(file[8:start]).items():
        if name != "__metadata__":
            begin, end = entry["data_offsets"]
            halves = np.frombuffer(file[start + begin : start + end], np.uint16)
            weights[name] = (halves.astype(np.uint32) << 16).view(np.float32).reshape(entry["shape"])
    return weights
