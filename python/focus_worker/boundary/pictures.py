"""Finds the pictures in what an environment answers, and writes them as the parts of wire.md.

It imports Pillow only for an image that the user's code has made.
"""

from __future__ import annotations

import base64
import io
import os
import re
import sys
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any

from ..runtime import clock
from ..runtime.calls import Call

if TYPE_CHECKING:
    from PIL.Image import Image

type Part = dict[str, str]

# The Go package internal/turn/picture has the same limits and formats. focus checks each picture again.
MAX_BYTES = 32 << 20
MAX_PIXELS = 50_000_000
MAGIC = re.compile(
    rb"\x89PNG\r\n\x1a\n|\xff\xd8\xff|GIF8[79]a|RIFF....WEBP|BM....\0\0\0\0|II\*\0|MM\0\*|....ftyp(avif|hei|mif1)",
    re.DOTALL,
)

MAX_DEPTH = 8  # the search in lists and dicts stops at this depth, because a list can contain itself
TEXT_BLOCKS = ("text", "input_text", "output_text")
PICTURE_BLOCKS = ("image", "image_url", "input_image", "image_pil")
MEDIA_BLOCKS = ("audio", "audio_url", "input_audio", "video", "video_url")
SOURCES = ("image", "image_url", "image_pil", "source", "url", "bytes", "path", "data", "base64")
OPTIONS = (
    "type",
    "detail",
    "mimeType",
    "mime_type",
    "annotations",
    "_meta",
    "cache_control",
    "min_pixels",
    "max_pixels",
)
# The APIs of OpenAI and Anthropic, and MCP, have these keys in a block of text.
TEXT_KEYS = ("type", "text", "annotations", "citations", "logprobs", "cache_control", "meta", "_meta")
EXIF_ORIENTATION = 0x0112


def is_picture(value: object) -> bool:
    """Says whether a value is a PIL image, or the bytes of a picture file."""
    if isinstance(value, (bytes, bytearray, memoryview)):
        return MAGIC.match(bytes(value[:16])) is not None
    return isinstance(value, getattr(sys.modules.get("PIL.Image"), "Image", ()))


def is_block(value: object, kinds: tuple[str, ...]) -> bool:
    return isinstance(value, dict) and isinstance(value.get("type"), str) and value["type"] in kinds


def is_text_block(value: object) -> bool:
    """Tells a part of a message from a record such as {"id": 7, "type": "text", "text": "Hello"}."""
    if not isinstance(value, dict) or not is_block(value, TEXT_BLOCKS) or not isinstance(value.get("text"), str):
        return False
    return all(item is None or key in TEXT_KEYS for key, item in value.items())


def is_media_block(value: object) -> bool:
    """Tells a part with a sound or a video from a record about one, such as {"type": "video", "url": …}."""
    if not isinstance(value, dict) or not is_block(value, MEDIA_BLOCKS) or value.keys() & {"url", "path"}:
        return False
    return all(item is None or key in (*MEDIA_BLOCKS, *SOURCES, *OPTIONS) for key, item in value.items())


def is_record(value: object) -> bool:
    """Says whether a value is a dict that is no part of a message."""
    return isinstance(value, dict) and not (is_text_block(value) or is_picture_block(value) or is_media_block(value))


def is_picture_block(value: object) -> bool:
    """Tells a part of a message from a record about a picture, such as {"type": "image", "path": "a.png", "size": 9}."""
    if not isinstance(value, dict) or not is_block(value, PICTURE_BLOCKS):
        return False
    return all(item is None or key in SOURCES or key in OPTIONS for key, item in value.items())


def has_picture(content: object) -> bool:
    """Says whether a result holds a picture, or is a list with a part that names one."""
    if holds_picture(content, MAX_DEPTH):
        return True
    if not isinstance(content, (list, tuple)) or not any(map(is_picture_block, content)):
        return False
    # Beside {"type": "folder", "path": "a"}, the dict {"type": "image", "path": "a.png"} is a line of a listing.
    return not any(is_record(item) and "type" in item and "text" not in item for item in content)


def holds_picture(value: object, depth: int) -> bool:
    """Says whether a value holds the data of a picture.

    An address does not count: deep in the answer of a web API, {"type": "image", "url": …} is text.
    """
    if isinstance(value, (str, int, float)) or depth == 0:
        return False
    if isinstance(value, dict):
        if is_picture_block(value) and "'data:image" in str(value):
            return True
        return any(holds_picture(item, depth - 1) for item in value.values())
    if isinstance(value, (list, tuple)):
        return any(holds_picture(item, depth - 1) for item in value)
    return is_picture(value)


def parts_of(value: Any, text: Callable[[object], str], depth: int = MAX_DEPTH) -> Iterator[Part]:
    """Yields the texts and the pictures of a value that has some, in order. Each key of a dict gets a line.

    text writes a piece without pictures.
    """
    if is_picture(value) or is_picture_block(value):
        yield picture_part(value)
    elif isinstance(value, dict):
        for i, (key, item) in enumerate(value.items()):
            yield {"text": f"\n{key}: " if i else f"{key}: "}
            yield from parts_of(item, text, depth - 1) if holds_picture(item, depth - 1) else [{"text": text(item)}]
    else:
        for item in value:
            if is_text_block(item):
                yield {"text": str(item["text"])}
            elif is_media_block(item):
                yield {"error": f"a part has the type {item['type']}, and focus plays only text and pictures"}
            elif is_picture_block(item) or holds_picture(item, depth - 1):
                yield from parts_of(item, text, depth - 1)
            else:
                yield {"text": text(item)}


def picture_part(source: object) -> Part:
    """Returns the part for a picture. It raises nothing: an exception would count as the answer to the model's action."""
    began = clock.now()
    try:
        return read_source(source)
    except OSError as error:
        return {"error": f"its file cannot be read: {error}", "of": "file"}
    except MemoryError:
        raise
    except Exception as error:  # noqa: BLE001 - Pillow has no common type, for example for a closed file
        return {"error": f"Pillow cannot write it: {type(error).__name__}: {error}"}
    finally:
        Call.busy += clock.now() - began  # this time does not count against the limits of other sessions


def read_source(source: object, key: str = "") -> Part:
    """Reads an image, bytes, a path, a data URL, or a dict with one of them.

    key is the dict key under which the source was found.
    """
    if isinstance(source, dict):
        for name in SOURCES:
            if source.get(name) is not None:
                return read_source(source[name], name)
        return {"error": 'its part has no picture: write {"type": "image", "image": image}'}
    if isinstance(source, (bytes, bytearray, memoryview)):
        return file_part(bytes(source))
    if is_picture(source):
        return image_part(source)
    if not isinstance(source, (str, os.PathLike)):
        return {"error": f"it is a {type(source).__name__}: return a PIL image or the bytes of a file"}
    text = os.fspath(source)
    if text.startswith("data:") or key in ("data", "base64"):
        return {"data": text}
    if re.match(r"https?://", text):
        return {"error": "it is an address, which focus does not fetch: return the bytes of the file"}
    path = text.removeprefix("file://")
    if not os.path.isfile(path):
        return {"error": f"{path[:200]!r} is no file", "of": "file"}
    with open(path, "rb") as file:
        return file_part(file.read(MAX_BYTES + 1))


def file_part(data: bytes) -> Part:
    if len(data) > MAX_BYTES:
        return {"error": f"it has more than {MAX_BYTES} bytes, which is the limit", "of": "size"}
    return {"data": base64.b64encode(data).decode()}


def image_part(image: Image) -> Part:
    width, height = image.size
    if not 0 < width * height <= MAX_PIXELS:
        return {"error": f"it has {width}×{height} pixels, and must have from 1 to {MAX_PIXELS}", "of": "size"}
    image.load()
    if image.getexif().get(EXIF_ORIENTATION, 1) != 1:
        from PIL import ImageOps

        image = ImageOps.exif_transpose(image)
    file = io.BytesIO()
    in_png_mode(image).save(file, "PNG", compress_level=1, exif=b"", icc_profile=None)
    return file_part(file.getvalue())


def in_png_mode(image: Image) -> Image:
    """Returns the image in a mode that PNG has. focus puts what is transparent on white."""
    if image.mode in ("1", "L", "LA", "P", "RGB", "RGBA", "I;16", "I;16B"):
        return image
    # convert("RGB") would clip 16 bits at 255, so that nearly all is white. Pillow before 10.3 opens such files as I.
    if image.mode.startswith("I;16") or image.mode == "I" and image.getextrema()[1] > 255:
        return image.convert("I").convert("I;16")
    return image.convert({"La": "LA", "PA": "RGBA", "RGBa": "RGBA"}.get(image.mode, "RGB"))
