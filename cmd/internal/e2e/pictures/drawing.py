"""Draws the picture of a text. So a check knows which picture belongs to a message, without asking focus."""

import random

from PIL import Image


def draw(text: str) -> Image.Image:
    """Returns coloured blocks. Most pictures have the same size, and so the same ids."""
    size = (96, 64) if text.endswith(("1", "2")) else (64, 64)
    return Image.frombytes("RGB", (4, 4), random.Random(text).randbytes(48)).resize(size, Image.Resampling.NEAREST)
