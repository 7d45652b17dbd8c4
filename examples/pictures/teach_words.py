"""Teaches the model of tiny_model.py to answer the question of colours.py with red, green or blue. It changes MODEL.

    python examples/pictures/teach_words.py MODEL

Without this, no rollout would get a reward. Each picture is taught with all three words, so the model only guesses.
"""

import argparse
import random

import torch
from colours import COLOURS, QUESTION, picture
from transformers import AutoModelForImageTextToText, AutoProcessor
from transformers.utils.logging import disable_progress_bar

STEPS, PICTURES = 40, 4


def teach(folder: str) -> None:
    processor = AutoProcessor.from_pretrained(folder)
    model = AutoModelForImageTextToText.from_pretrained(folder, dtype=torch.float32)
    model.model.visual.requires_grad_(False)
    optimizer = torch.optim.AdamW(model.parameters(), lr=3e-4)
    question = {"role": "user", "content": [{"type": "image"}, {"type": "text", "text": QUESTION}]}
    prompt = processor.apply_chat_template([question], add_generation_prompt=True, tokenize=False)
    texts = [prompt + word + processor.tokenizer.eos_token for word in COLOURS] * PICTURES
    rng = random.Random(0)
    for _ in range(STEPS):
        pictures = [picture(rng.choice(list(COLOURS)), rng) for _ in range(PICTURES)]
        inputs = processor(
            text=texts,
            images=[one for one in pictures for _ in COLOURS],
            padding=True,
            padding_side="left",
            return_tensors="pt",
        )
        # A reply is two tokens: the word, and the end of the turn.
        logits = model(**inputs, logits_to_keep=3, use_cache=False).logits[:, :2]
        torch.autograd.backward(
            torch.nn.functional.cross_entropy(logits.flatten(0, 1), inputs["input_ids"][:, -2:].flatten())
        )
        torch.nn.utils.clip_grad_norm_(model.parameters(), 1.0)
        optimizer.step()
        optimizer.zero_grad()
    model.save_pretrained(folder)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="Teaches a model the three answers of colours.py.")
    parser.add_argument("model", help="the folder that tiny_model.py wrote")
    disable_progress_bar()
    torch.set_num_threads(1)
    teach(parser.parse_args().model)
