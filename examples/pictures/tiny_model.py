"""Makes a Qwen3-VL that is small enough for a CPU. vLLM and SGLang serve it. Nothing is downloaded.

    python examples/pictures/tiny_model.py OUT

The language model and the tokenizer are those of the embedded model, so it talks and calls tools. The vision tower is
random, and the same in each call. It needs torch, torchvision, transformers and Pillow.
"""

import argparse
import json
import pathlib

import torch
import transformers
from safetensors.torch import load_file
from transformers.utils.logging import disable_progress_bar

EMBEDDED = pathlib.Path(__file__).resolve().parents[2] / "policy/tinylm/model"
TOKENS = {
    "vision_start_token": "<|vision_start|>",
    "vision_end_token": "<|vision_end|>",
    "image_token": "<|image_pad|>",
    "video_token": "<|video_pad|>",
}
PATCH = 16  # pixels; a token stands for 2 × 2 patches
FEWEST_TOKENS, MOST_TOKENS = 4, 64  # of a picture, which is scaled to fit

WRITE_CONTENT = """\
{%- macro write_content(content) -%}
{%- if content is string -%}{{- content -}}{%- else -%}
{%- for part in content or [] -%}
{%- if part.type == 'text' -%}{{- part.text -}}
{%- elif part.type == 'video' -%}{{- '<|vision_start|><|video_pad|><|vision_end|>' -}}
{%- else -%}{{- '<|vision_start|><|image_pad|><|vision_end|>' -}}{%- endif -%}
{%- endfor -%}
{%- endif -%}
{%- endmacro -%}
"""


def chat_template() -> str:
    """Returns the template of the embedded model, changed so that the content of a message may be a list of parts."""
    text = (EMBEDDED / "chat_template.jinja").read_text()
    text = text.replace("message.content or ''", "write_content(message.content)")
    return WRITE_CONTENT + text.replace("messages[0].content", "write_content(messages[0].content)")


def make_processor() -> transformers.Qwen3VLProcessor:
    tokenizer = transformers.AutoTokenizer.from_pretrained(EMBEDDED, extra_special_tokens=TOKENS)
    tokenizer.chat_template = chat_template()
    area = (2 * PATCH) ** 2
    scaling = {"patch_size": PATCH, "size": {"shortest_edge": FEWEST_TOKENS * area, "longest_edge": MOST_TOKENS * area}}
    return transformers.Qwen3VLProcessor(
        image_processor=transformers.Qwen2VLImageProcessor(image_mean=[0.5] * 3, image_std=[0.5] * 3, **scaling),
        video_processor=transformers.Qwen3VLVideoProcessor(**scaling),
        tokenizer=tokenizer,
        chat_template=tokenizer.chat_template,
    )


def make_config(processor: transformers.Qwen3VLProcessor) -> transformers.Qwen3VLConfig:
    embedded = json.loads((EMBEDDED / "config.json").read_text())
    kept = (
        "vocab_size",
        "hidden_size",
        "intermediate_size",
        "num_hidden_layers",
        "num_attention_heads",
        "num_key_value_heads",
        "head_dim",
        "max_position_embeddings",
        "rms_norm_eps",
        "tie_word_embeddings",
        "bos_token_id",
        "eos_token_id",
        "pad_token_id",
    )
    # The sections divide the 16 frequencies of a head among time, height and width.
    rope = {
        "rope_type": "default",
        "rope_theta": embedded["rope_theta"],
        "mrope_section": [6, 5, 5],
        "mrope_interleaved": True,
    }
    vision = {
        "depth": 2,
        "hidden_size": 64,
        "intermediate_size": 128,
        "num_heads": 2,
        "out_hidden_size": embedded["hidden_size"],
        "patch_size": PATCH,
        "num_position_embeddings": 64,
        "deepstack_visual_indexes": [0],
    }
    return transformers.Qwen3VLConfig(
        text_config={key: embedded[key] for key in kept} | {"rope_parameters": rope},
        vision_config=vision,
        tie_word_embeddings=True,
        **{f"{name}_id": processor.tokenizer.convert_tokens_to_ids(token) for name, token in TOKENS.items()},
    )


def make_model(processor: transformers.Qwen3VLProcessor) -> transformers.Qwen3VLForConditionalGeneration:
    model = transformers.Qwen3VLForConditionalGeneration(make_config(processor))
    text = load_file(EMBEDDED / "model.safetensors")
    model.model.language_model.load_state_dict({name.removeprefix("model."): weight for name, weight in text.items()})
    generator = torch.Generator().manual_seed(0)
    for name, weight in sorted(model.model.visual.named_parameters()):
        if weight.ndim == 1:
            torch.nn.init.constant_(weight, 0 if name.endswith("bias") else 1)
            continue
        # Each layer keeps the size of its input. With the small weights that transformers starts from, a wrong
        # picture or position would hardly change a logprob. The last layers scale down to the size of an embedding.
        scale = 0.2 if "merger" in name and "fc2" in name else 1
        torch.nn.init.normal_(weight, std=scale / weight[0].numel() ** 0.5, generator=generator)
    model.generation_config = transformers.GenerationConfig.from_pretrained(EMBEDDED)
    return model


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="Makes a Qwen3-VL that is small enough for a CPU.")
    parser.add_argument("out", type=pathlib.Path, help="the folder for the model")
    out = parser.parse_args().out
    disable_progress_bar()
    processor = make_processor()
    model = make_model(processor)
    model.save_pretrained(out)
    processor.save_pretrained(out)
    print(f"{out}: {model.num_parameters():,} parameters")
