"""Writes a random Qwen3.5, with a vision tower and linear attention, and the embedded model's tokenizer: tiny_qwen35.py FOLDER"""

import pathlib
import sys

import torch
import transformers as tf

TOKENS = {
    "image_token": "<|image_pad|>",
    "video_token": "<|video_pad|>",
    "vision_start_token": "<|vision_start|>",
    "vision_end_token": "<|vision_end|>",
}


def write(folder: str) -> None:
    tokenizer = tf.AutoTokenizer.from_pretrained(
        pathlib.Path(__file__).parents[4] / "policy/tinylm/model", extra_special_tokens=TOKENS
    )
    ids = {f"{name}_id": tokenizer.convert_tokens_to_ids(token) for name, token in TOKENS.items()}
    text = {
        "vocab_size": len(tokenizer),
        "eos_token_id": tokenizer.eos_token_id,
        "hidden_size": 64,
        "intermediate_size": 128,
        "initializer_range": 0.1,
        "num_hidden_layers": 2,
        "layer_types": ["linear_attention", "full_attention"],
        "linear_num_key_heads": 1,
        "linear_num_value_heads": 2,
        "num_attention_heads": 2,
        "num_key_value_heads": 1,
        "head_dim": 64,
        "tie_word_embeddings": True,
        "rope_parameters": {
            "rope_type": "default",
            "rope_theta": 10000.0,
            "mrope_section": [3, 3, 2],
            "mrope_interleaved": True,
            "partial_rotary_factor": 0.25,
        },
    }
    vision = {
        "depth": 1,
        "hidden_size": 64,
        "intermediate_size": 64,
        "num_heads": 2,
        "out_hidden_size": 64,
        "num_position_embeddings": 16,
    }
    torch.manual_seed(1)
    config = tf.Qwen3_5Config(text_config=text, vision_config=vision, tie_word_embeddings=True, **ids)
    tf.Qwen3_5ForConditionalGeneration(config).bfloat16().save_pretrained(folder)
    scaling = {"patch_size": 16, "size": {"shortest_edge": 4096, "longest_edge": 16384}}
    parts = {
        "image_processor": tf.Qwen2VLImageProcessor(**scaling),
        "video_processor": tf.Qwen3VLVideoProcessor(**scaling),
    }
    tf.Qwen3VLProcessor(tokenizer=tokenizer, chat_template=tokenizer.chat_template, **parts).save_pretrained(folder)


if __name__ == "__main__":
    write(sys.argv[1])
