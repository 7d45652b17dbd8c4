"""The notes and logprobs of a node, as focus sends them."""

from __future__ import annotations

import binascii
import struct

NO_NOTES = {"text": "", "logprobs": ""}


def unpacked(logprobs: str) -> list[float]:
    packed = binascii.a2b_base64(logprobs)
    return list(struct.unpack(f"<{len(packed) // 4}f", packed))
