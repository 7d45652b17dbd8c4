"""Gives the user's code the pictures that focus has sent, as PIL images."""

from __future__ import annotations

import base64
import io
from typing import TYPE_CHECKING, Any

from ..runtime.blame import JobError
from ..runtime.calls import Unsupported
from .pictures import EXIF_ORIENTATION

if TYPE_CHECKING:
    from ..runtime.frames import Frame

# A picture in a text starts as a data URL, or with the first bytes of PNG, JPEG, GIF or WebP in base64.
STARTS = ("data:image", "iVBORw0KGg", "/9j/4", "/9j/2", "R0lGOD", "UklGR")
SHORTEST = 32  # a shorter text only begins like a picture


def file_of(text: str) -> bytes:
    """Returns the bytes of a data URL or of bare base64."""
    return base64.b64decode(text.rpartition(",")[2] + "==")


def open_picture(text: str) -> Any:
    """Returns the RGB image of a picture that focus has checked."""
    try:
        from PIL import Image
    except ImportError:
        raise JobError(
            "the parameter pictures needs Pillow. Install it, or set python.interpreter to a Python that has it"
        ) from None
    image = Image.open(io.BytesIO(file_of(text)))  # it decodes the pixels when they are read
    return image if image.mode == "RGB" else image.convert("RGB")


def task_pictures(frame: Frame) -> list[Any]:
    """Returns the pictures in the messages of a task, in order."""
    parts = frame.get("parts") or {}
    return [
        open_picture(part["image_url"]["url"])
        for index in sorted(parts, key=int)
        for part in parts[index] or ()
        if "image_url" in part
    ]


def with_images(name: str, value: Any, *, texts: bool) -> Any:
    """Returns the value of a column with an image in place of each picture, as `datasets` gives it.

    Hugging Face's {bytes, path} is always a picture. A text in base64 is one only with `texts`: code for a task
    without pictures has always got such a text as it is.
    """
    if not has_images(value, texts=texts):
        return value
    if isinstance(value, (list, tuple)):
        return [with_images(name, item, texts=texts) for item in value]
    text = value["bytes"] if isinstance(value, dict) else value
    try:
        return column_image(file_of(text))
    except (OSError, ValueError, SyntaxError) as error:
        # Any other exception would count as an error of the user's code, which `on_error: zero` turns into a score.
        raise Unsupported(f"the image in the column {name} cannot be read: {error}. Correct the row") from None


def has_images(value: object, *, texts: bool) -> bool:
    """Says whether with_images changes a value."""
    if isinstance(value, (list, tuple)):
        return any(has_images(item, texts=texts) for item in value)
    if isinstance(value, dict):
        return value.keys() <= {"bytes", "path"} and is_picture_text(value.get("bytes"))
    return texts and is_picture_text(value)


def is_picture_text(text: object) -> bool:
    return isinstance(text, str) and len(text) >= SHORTEST and text.startswith(STARTS)


def column_image(file: bytes) -> Any:
    """Returns an upright image in the mode of its file, which matters for a mask. Without Pillow it returns the bytes."""
    try:
        from PIL import Image, ImageOps
    except ImportError:
        return file
    image = Image.open(io.BytesIO(file))
    image.load()
    return ImageOps.exif_transpose(image) if image.getexif().get(EXIF_ORIENTATION, 1) != 1 else image
