"""A Qwen3 with 2 layers of width 32 for the game. A turn has three tokens: the symbol, the reply and the end."""

import json
import math
import pathlib
import random

import torch
from game import DECISIVE_TURNS, RIGHT, SYMBOLS, TURNS, demonstration, tasks
from tokenizers import Tokenizer, decoders, models, pre_tokenizers
from transformers import DynamicCache, Qwen3Config, Qwen3ForCausalLM

END = "<|end|>"
IDS = {token: n for n, token in enumerate([END, *sorted(pre_tokenizers.ByteLevel.alphabet()), *SYMBOLS])}
TEMPLATE = "{% for m in messages %}{{ m.content }}{% if m.role == 'assistant' %}" + END + "{% endif %}{% endfor %}"


def untrained() -> Qwen3ForCausalLM:
    shape = {
        "hidden_size": 32,
        "intermediate_size": 64,
        "num_hidden_layers": 2,
        "num_attention_heads": 2,
        "num_key_value_heads": 1,
        "head_dim": 16,
    }
    return Qwen3ForCausalLM(
        Qwen3Config(
            **shape, vocab_size=len(IDS), max_position_embeddings=512, eos_token_id=IDS[END], tie_word_embeddings=False
        )
    )


def save(model: Qwen3ForCausalLM, folder: pathlib.Path) -> None:
    """Writes a checkpoint with its tokenizer and chat template."""
    model.save_pretrained(folder)
    tokenizer = Tokenizer(models.BPE(IDS, [(symbol[0], symbol[1]) for symbol in SYMBOLS]))
    tokenizer.pre_tokenizer, tokenizer.decoder = pre_tokenizers.ByteLevel(add_prefix_space=False), decoders.ByteLevel()
    tokenizer.add_special_tokens([END])
    tokenizer.save(str(folder / "tokenizer.json"))
    (folder / "tokenizer_config.json").write_text(json.dumps({"eos_token": END, "chat_template": TEMPLATE}))


def imitate(
    model: Qwen3ForCausalLM, optimizer: torch.optim.Optimizer, shown: list[list[str]], replies: list[list[str]]
) -> float:
    """Makes one step of supervised training. Returns a rough estimate of the success before it."""
    ids = torch.tensor([[IDS[token] for turn in zip(*pair) for token in (*turn, END)] for pair in zip(shown, replies)])
    table = model(ids, logits_to_keep=torch.arange(0, 3 * TURNS, 3), use_cache=False).logits.log_softmax(-1)
    torch.autograd.backward(-table.gather(-1, ids[:, 1::3, None]).mean())
    torch.nn.utils.clip_grad_norm_(model.parameters(), 1.0)
    optimizer.step()
    optimizer.zero_grad()
    right = right_ids(shown)
    return float(table.detach().gather(-1, right.clamp(min=0)[..., None])[right >= 0].exp().mean() ** DECISIVE_TURNS)


def started(seed: int, success: float, noise: float) -> Qwen3ForCausalLM:
    """Trains a new model on noisy demonstrations of other tasks, until it has about this success."""
    torch.manual_seed(seed)
    model, chance = untrained(), random.Random(f"start {seed}")
    optimizer = torch.optim.AdamW(model.parameters(), lr=3e-3, betas=(0.9, 0.95), weight_decay=0, fused=True)
    for _ in range(2000):
        shown = tasks(chance, 8)
        if imitate(model, optimizer, shown, [demonstration(chance, symbols, noise) for symbols in shown]) >= success:
            return model
    raise ValueError(f"demonstrations with noise {noise} do not lead to a success of {success}: lower one of them")


@torch.no_grad()  # type: ignore[untyped-decorator, unused-ignore]
def log_success(model: Qwen3ForCausalLM, shown: list[list[str]]) -> float:
    """Returns log10 of the mean success from the first turn, also if it is too rare to be seen in rollouts.

    The success of a task is the product of the probabilities of its right replies. The other replies are sampled,
    because they are part of the context. So the estimate of the success is unbiased.
    """
    symbols, right = torch.tensor([[IDS[symbol] for symbol in task] for task in shown]), right_ids(shown)
    chance, cache = torch.Generator().manual_seed(0), DynamicCache()
    total, before = torch.zeros(len(shown)), symbols[:, :0]
    for turn in range(TURNS):
        table = (
            model(torch.cat([before, symbols[:, turn, None]], 1), past_key_values=cache, logits_to_keep=1)
            .logits[:, 0]
            .log_softmax(-1)
        )
        decisive = right[:, turn] >= 0
        sampled = torch.searchsorted(table.exp().cumsum(-1), torch.rand(len(shown), 1, generator=chance))[:, 0].clamp(
            max=len(IDS) - 1
        )
        reply = torch.where(decisive, right[:, turn], sampled)
        total += table.gather(-1, reply[:, None])[:, 0] * decisive
        before = torch.stack([reply, torch.full_like(reply, IDS[END])], 1)
    return float(total.logsumexp(0) - math.log(len(shown))) / math.log(10)


def right_ids(shown: list[list[str]]) -> torch.Tensor:
    """Returns the right reply of each turn, or -1 if any will do."""
    return torch.tensor([[IDS[RIGHT[symbol]] if symbol in RIGHT else -1 for symbol in task] for task in shown])
