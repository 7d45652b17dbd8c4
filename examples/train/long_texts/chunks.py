"""Divides a document into chunks that a model can read one at a time."""

import re
from collections.abc import Callable, Iterable

Size = Callable[[str], int]
"""Returns the number of tokens of a text that follows a space."""

SENTENCE_END = re.compile(r"""(?:(?<=[.!?])|(?<=[.!?]["'”’]))(?<!Mr\.)(?<!Mrs\.)(?<!Dr\.)(?<!St\.) """)


def sentences(text: str) -> list[str]:
    return SENTENCE_END.split(" ".join(text.split()))


def fill(pieces: Iterable[str], limit: int, size: Size) -> list[str]:
    """Joins neighbouring pieces as long as they have at most `limit` tokens together."""
    chunks: list[list[str]] = []
    used = 0
    for piece in pieces:
        if not chunks or used + size(piece) > limit:
            chunks.append([])
            used = 0
        chunks[-1].append(piece)
        used += size(piece)
    return [" ".join(chunk) for chunk in chunks]


def split(document: str, limit: int, size: Size) -> list[str]:
    """Returns chunks of whole sentences, with at most `limit` tokens. Only a longer sentence is divided, at its spaces."""
    pieces = []
    for sentence in sentences(document):
        pieces += [sentence] if size(sentence) <= limit else sentence.split()
    return fill(pieces, limit, size)


def tail(document: str, limit: int, size: Size) -> str:
    """Returns as many of the last sentences as fit into `limit` tokens."""
    kept = []
    for sentence in reversed(sentences(document)):
        limit -= size(sentence)
        if limit < 0:
            break
        kept.append(sentence)
    return " ".join(reversed(kept))
