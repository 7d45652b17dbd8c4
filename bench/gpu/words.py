"""Generates a tokenizer of any size, in which each of many made-up words is one token."""

import itertools
import random
import string

import tokenizers
from transformers import PreTrainedTokenizerFast
from trial import CLONE

SPECIAL = ["<|endoftext|>", "<|im_start|>", "<|im_end|>"]
PAD, END = 0, 2
FIRST_WORD = len(SPECIAL) + 256  # the id after those of the bytes


def words(count: int) -> list[str]:
    """Returns a, b, ..., z, aa, ab and so on."""
    by_length = (itertools.product(string.ascii_lowercase, repeat=length) for length in itertools.count(1))
    return ["".join(letters) for letters in itertools.islice(itertools.chain.from_iterable(by_length), count)]


def text(tokens: int, seed: object) -> str:
    """Returns a random text that has so many tokens in each of these tokenizers."""
    return "".join(" " + word for word in random.Random(str(seed)).choices(words(702), k=tokens))


def tokenizer(size: int) -> PreTrainedTokenizerFast:
    """Returns a byte-level BPE with the chat template of the embedded model. Its size must be at least 1,024."""
    byte_level = tokenizers.pre_tokenizers.ByteLevel
    spaced = ["Ġ" + word for word in words(size - FIRST_WORD)]
    ids = {token: number for number, token in enumerate(SPECIAL + sorted(byte_level.alphabet()) + spaced)}
    core = tokenizers.Tokenizer(tokenizers.models.BPE(ids, [(word[:-1], word[-1]) for word in spaced]))
    core.pre_tokenizer = byte_level(add_prefix_space=False)
    core.decoder = tokenizers.decoders.ByteLevel()
    core.add_special_tokens(SPECIAL)
    template = (CLONE / "policy/tinylm/model/chat_template.jinja").read_text()
    return PreTrainedTokenizerFast(
        tokenizer_object=core, pad_token=SPECIAL[PAD], eos_token=SPECIAL[END], chat_template=template
    )
