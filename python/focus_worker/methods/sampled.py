"""Reads the notes and the logprobs of a node, as focus sends them."""

from __future__ import annotations

import binascii
import struct
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .messages import NodeNotes

NO_NOTES: NodeNotes = {"text": "", "logprobs": ""}


def unpacked(logprobs: str) -> list[float]:
    """Decodes logprobs that are little-endian float32 in base64."""
    packed = binascii.a2b_base64(logprobs)
    return list(struct.unpack(f"<{len(packed) // 4}f", packed))
