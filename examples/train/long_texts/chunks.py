"""Divides a document into chunks that a model can read one at a time."""

import re
from collections.abc import Callable, Iterable

Size = Callable[[str], int]
"""Returns the number of tokens of a text that follows a space."""

SENTENCE_END = re.compile(r"""(?:(?<=[.!?])|(?<=[.!?]["'”’]))(?<!Mr\.)(?<!Mrs\.)(?<!Dr\.)(?<!St\.) """)


def sentences(text: str) -> list[str]:
    return SENTENCE_END.split(" ".join(text.split()))


def pieces_of(document: str, limit: int, size: Size) -> list[str]:
    """Returns the sentences, and the words in place of a sentence that has more than `limit` tokens."""
    pieces = []
    for sentence in sentences(document):
        pieces += [sentence] if size(sentence) <= limit else sentence.split()
    for piece in pieces:
        if size(piece) > limit:
            raise ValueError(f"{piece[:40]!r} goes on for more than {limit} tokens without a space: use larger chunks")
    return pieces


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
    return fill(pieces_of(document, limit, size), limit, size)


def tail(document: str, limit: int, size: Size) -> str:
    """Returns as many of the last sentences as fit into `limit` tokens."""
    kept = []
    for piece in reversed(pieces_of(document, limit, size)):
        limit -= size(piece)
        if limit < 0:
            break
        kept.append(piece)
    return " ".join(reversed(kept))
