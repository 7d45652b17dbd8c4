"""Writes the folder `model`: a Qwen3 with 2 layers of width 48 that imitates reasoning-gym's solutions of other puzzles.

    pip install reasoning-gym==0.1.25 torch transformers
    python imitate.py

A turn has seven tokens: five of the view, the move and the end.
"""

import itertools
import json
import pathlib
import random
from typing import Any

import torch
from puzzle import MOVES, SIDE, board_of, moved, puzzles, view
from tokenizers import Tokenizer, decoders, models, pre_tokenizers
from transformers import Qwen3Config, Qwen3ForCausalLM

# compare.py has lower seeds; by chance, one of its 150 puzzles is also among these.
FIRST_SEED, PUZZLES = 1_000_000, 3000
STEPS, BATCH = 900, 16
END = "<|end|>"
TEMPLATE = "{% for m in messages %}{{ m.content }}{% if m.role == 'assistant' %}" + END + "{% endif %}{% endfor %}"


def new_tokenizer() -> Tokenizer:
    tokenizer = Tokenizer(
        models.BPE({byte: n for n, byte in enumerate(sorted(pre_tokenizers.ByteLevel.alphabet()))}, [])
    )
    tokenizer.pre_tokenizer = pre_tokenizers.ByteLevel(add_prefix_space=False)
    tokenizer.decoder = decoders.ByteLevel()
    offsets = range(3 - SIDE, SIDE - 2)
    tokenizer.add_tokens([f"({sign} {down} {right})" for sign in "X@" for down in offsets for right in offsets])
    tokenizer.add_tokens(
        [f"({''.join(free)})" for count in range(1, 5) for free in itertools.combinations(MOVES, count)]
    )
    tokenizer.add_special_tokens([END])
    return tokenizer


def demonstration(entry: dict[str, Any]) -> str:
    board, text = board_of(entry), ""
    for move in entry["answer"]:
        text += view(board) + move + END
        board = moved(board, move)
    return text


def main() -> None:
    torch.manual_seed(0)
    chance, tokenizer = random.Random(0), new_tokenizer()
    shown = sorted(
        (torch.tensor(tokenizer.encode(demonstration(entry)).ids) for entry in puzzles(FIRST_SEED, PUZZLES)), key=len
    )
    shape = {
        "hidden_size": 48,
        "intermediate_size": 128,
        "num_hidden_layers": 2,
        "num_attention_heads": 3,
        "num_key_value_heads": 3,
        "head_dim": 16,
    }
    config = Qwen3Config(
        **shape,
        vocab_size=tokenizer.get_vocab_size(),
        eos_token_id=tokenizer.token_to_id(END),
        max_position_embeddings=512,
        tie_word_embeddings=True,
    )
    model = Qwen3ForCausalLM(config)
    optimizer = torch.optim.AdamW(model.parameters(), betas=(0.9, 0.95), weight_decay=0.1, fused=True)
    schedule = torch.optim.lr_scheduler.OneCycleLR(
        optimizer, 6e-3, total_steps=STEPS, pct_start=0.1, cycle_momentum=False
    )
    for _ in range(STEPS):
        # Neighbours have about the same length, so a batch needs little padding.
        first = chance.randrange(PUZZLES - BATCH + 1)
        ids = torch.nn.utils.rnn.pad_sequence(shown[first : first + BATCH], batch_first=True, padding_value=-100)
        replies = torch.tensor([n for n in range(ids.shape[1]) if n % 7 >= 5])
        logits = model(ids.clamp(min=0), logits_to_keep=replies - 1, use_cache=False).logits
        torch.autograd.backward(torch.nn.functional.cross_entropy(logits.flatten(0, 1), ids[:, replies].flatten()))
        torch.nn.utils.clip_grad_norm_(model.parameters(), 1.0)
        optimizer.step()
        optimizer.zero_grad()
        schedule.step()
    folder = pathlib.Path(__file__).parent / "model"
    model.to(torch.bfloat16).save_pretrained(folder)
    tokenizer.save(str(folder / "tokenizer.json"), pretty=False)
    (folder / "tokenizer_config.json").write_text(json.dumps({"eos_token": END, "chat_template": TEMPLATE}))


if __name__ == "__main__":
    main()
