"""The tokenizer and the chat template of the mock model. A token is a byte or a mark."""

import json
import re
import struct
from collections.abc import Iterable, Iterator
from functools import lru_cache
from pathlib import Path

START = "<|im_start|>"
END = "<|im_end|>"
REPLY = START + "assistant\n"
SPECIAL = ["<|endoftext|>", START, END, "<|vision_start|>", "<|image_pad|>", "<|vision_end|>"]
MARKS = [*SPECIAL, "<tool_call>", "</tool_call>", "<think>", "</think>"]
TEXTS = [chr(byte) for byte in range(256)] + MARKS
END_ID = TEXTS.index(END)
PICTURE_ID = TEXTS.index("<|vision_start|>")
PAD_ID = TEXTS.index("<|image_pad|>")
BLOCK = 64  # tokens
CACHED_BLOCKS = 4096
ANY_MARK = re.compile("(" + "|".join(map(re.escape, MARKS)) + ")")

# The lines are joined without their indentation. As in Qwen3's template, reasoning goes after the next user message.
# With the feature `rows`, the policy sets `given` to false, so a prompt without the variables of its task has UNSET.
TEMPLATE = r"""
{% set ns = namespace(user=0) %}
{% for m in messages %}{% if m.role == 'user' %}{% set ns.user = loop.index0 %}{% endif %}{% endfor %}
{% if tools %}
    {{ '<|im_start|>system\nTools:' }}{% for t in tools %}{{ '\n' + (t|tojson) }}{% endfor %}{{ '<|im_end|>\n' }}
{% endif %}
{% for m in messages %}
    {% if given is false and m.role != 'assistant' %}UNSET{% endif %}
    {{ '<|im_start|>' + m.role + '\n' }}
    REASONING
    CONTENT
    {% for c in m.tool_calls or [] %}
        {{ '<tool_call>\n{"name": ' + (c.function.name|tojson) + ', "arguments": ' + (c.function.arguments|tojson) + '}\n</tool_call>' }}
    {% endfor %}
    {{ '<|im_end|>\n' }}
{% endfor %}
{% if add_generation_prompt %}{{ '<|im_start|>assistant\n' }}{% if given is not false %}{{ 'OPENING' }}{% endif %}{% endif %}
"""
REASONING = r"{% if m.reasoning_content and loop.index0 > ns.user %}{{ '<think>\n' + m.reasoning_content + '\n</think>\n\n' }}{% endif %}"
CONTENT_WITH_PICTURES = """
{% if m.content is string %}{{ m.content }}{% else %}
    {% for p in m.content or [] %}
        {% if p.type == 'image' %}<|vision_start|><|image_pad|><|vision_end|>{% elif p.type == 'text' %}{{ p.text }}{% endif %}
    {% endfor %}
{% endif %}
"""


def encode(text: str) -> list[int]:
    ids: list[int] = []
    for piece in ANY_MARK.split(text):
        ids += [TEXTS.index(piece)] if piece in MARKS else piece.encode("latin1")
    return ids


def blocks(ids: Iterable[int]) -> Iterator[tuple[int, ...]]:
    """Splits ids for the caches below. The prompts and rows of a job share most of their blocks."""
    whole = tuple(ids)
    return (whole[start : start + BLOCK] for start in range(0, len(whole), BLOCK))


@lru_cache(CACHED_BLOCKS)
def text_of_block(block: tuple[int, ...]) -> str:
    return "".join([TEXTS[token] for token in block])


def decode(ids: Iterable[int]) -> str:
    return "".join(map(text_of_block, blocks(ids)))


def without_special(text: str) -> str:
    return re.sub(r"<\|\w+\|>", "", text)


def without_calls(text: str) -> str:
    return re.sub(r"(?s)<tool_call>.*?(</tool_call>|$)", "", text).strip()


def answer(reply: str) -> str:
    """Returns the text of a reply without its reasoning and calls."""
    return without_calls(re.sub(r"(?s)<think>.*?(</think>|$)", "", reply.removesuffix(END)))


def cut_call(reply: str) -> str:
    """Returns a call at the end of a reply whose JSON a limit has cut. It stays in the text."""
    _, tag, rest = reply.rpartition("<tool_call>")
    return (tag + rest).rstrip() if tag and "}}" not in rest and "</tool_call>" not in rest else ""


def reasoning(reply: str) -> str:
    return reply.partition("<think>")[2].partition("</think>")[0].strip()


def call(name: str, arguments: str) -> str:
    return f'<tool_call>\n{{"name": "{name}", "arguments": {arguments}}}\n</tool_call>'


def pads(png: bytes) -> int:
    """Returns how many ids stand for a picture."""
    width: int = struct.unpack(">I", png[16:20])[0]
    return 2 + width // 16


def next_hash(before: int, token: int, picture: str = "0") -> int:
    """Extends a hash by one token. picture is the SHA-256 of the picture that begins there."""
    return hash((before, int(picture[:12], 16) if token == PICTURE_ID else token))


@lru_cache(CACHED_BLOCKS)
def hashes_of_block(before: int, block: tuple[int, ...], pictures: tuple[str, ...]) -> tuple[int, ...]:
    remaining = iter(pictures)
    out = []
    for token in block:
        before = next_hash(before, token, next(remaining, "0") if token == PICTURE_ID else "0")
        out.append(before)
    return tuple(out)


def hashes(ids: Iterable[int], pictures: Iterable[str] = (), before: int = 1) -> list[int]:
    """Returns, for each token, a hash of all tokens and pictures up to and with it. pictures has their SHA-256."""
    remaining = tuple(pictures)
    out: list[int] = []
    for block in blocks(ids):
        shown = block.count(PICTURE_ID) if remaining else 0
        out += hashes_of_block(before, block, remaining[:shown])
        before, remaining = out[-1], remaining[shown:]
    return out


def response_template(think: str) -> dict[str, object]:
    thought = {} if think == "none" else {"reasoning_content": {"open": "<think>", "close": "</think>"}}
    call = {"open": "<tool_call>", "close": "</tool_call>", "repeats": True, "content": "json"}
    content = {"repeats": True, "join": "\n"}
    return {"start_anchor": REPLY, "fields": {**thought, "content": content, "tool_calls": call}}


def write_tokenizer(folder: Path, think: str, *, pictures: bool) -> None:
    template = TEMPLATE.replace("REASONING", "" if think == "none" else REASONING)
    template = template.replace("CONTENT", CONTENT_WITH_PICTURES if pictures else "{{ m.content or '' }}")
    template = template.replace("OPENING", r"<think>\n" if think == "open" else "")
    template = "".join(line.strip() for line in template.splitlines())

    printable = [*range(33, 127), *range(161, 173), *range(174, 256)]
    others = [byte for byte in range(256) if byte not in printable]
    vocabulary = {chr(byte if byte in printable else 256 + others.index(byte)): byte for byte in range(256)}
    byte_level = {"type": "ByteLevel", "add_prefix_space": False, "trim_offsets": True, "use_regex": False}
    flags = dict.fromkeys(["single_word", "lstrip", "rstrip", "normalized"], False)
    marks = [mark for mark in MARKS if think != "none" or "think" not in mark]
    tokenizer = {
        "version": "1.0",
        "added_tokens": [
            {"id": TEXTS.index(mark), "content": mark, "special": mark in SPECIAL, **flags} for mark in marks
        ],
        "normalizer": None,
        "pre_tokenizer": byte_level,
        "post_processor": None,
        "decoder": byte_level,
        "model": {"type": "BPE", "vocab": vocabulary, "merges": []},
    }
    folder.mkdir()
    (folder / "tokenizer.json").write_text(json.dumps(tokenizer))
    (folder / "tokenizer_config.json").write_text(json.dumps({"eos_token": END, "chat_template": template}))
