"""One request to `focus job`."""

from __future__ import annotations

import base64
import contextlib
import contextvars
import datetime
import http.client
import io
import json
import os
import re
import socket
import sys
import urllib.parse
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import pyarrow as pa

if TYPE_CHECKING:
    from PIL.Image import Image

_PICTURE_HEADS = {
    "png": rb"\x89PNG",
    "jpeg": rb"\xff\xd8\xff",
    "gif": rb"GIF8[79]a",
    "webp": rb"RIFF....WEBP",
    "bmp": rb"BM....\0{4}",
    "tiff": rb"II\*\0|MM\0\*",
}


class JobError(Exception):
    """The job cannot do what was asked. The text is the message of the program."""


class NoTasksLeft(JobError):
    """The job has fewer tasks left than the batch needs. A smaller batch gets the rest."""


class NoScoreError(JobError):
    """The job has stopped, because your reward or environment gave no score. A restart would stop again.

    A script under a supervisor should end with `exit_code`, as `focus run` does.
    """

    exit_code = 5
    """The exit code of this stop."""


class Hangup:
    """Lets another thread end the requests of a call."""

    def __init__(self) -> None:
        self.socket: socket.socket | None = None
        self.wanted = False

    def __call__(self) -> None:
        self.wanted = True
        if self.socket:
            with contextlib.suppress(OSError):  # the answer has come already
                self.socket.shutdown(socket.SHUT_RDWR)


hangup: contextvars.ContextVar[Hangup] = contextvars.ContextVar("hangup")


def plain(value: object) -> Any:
    """Turns the paths, dates, arrays, tensors and pictures in a trainer's rows into JSON values."""
    pillow = sys.modules.get("PIL.Image")  # whoever has an image has imported it
    if pillow and isinstance(value, pillow.Image):
        return _data_url(_png(value))
    if isinstance(value, (bytes, bytearray)):
        return _data_url(value)
    if type(value).__name__ in ("NAType", "NaTType"):  # the missing values of pandas
        return None
    if isinstance(value, (datetime.date, datetime.time)):
        return value.isoformat()
    if hasattr(value, "tolist"):
        return value.tolist()
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    raise TypeError(
        f"a {type(value).__name__} cannot be sent to the job: use texts, numbers, lists, dictionaries and images"
    )


def _data_url(content: bytes | bytearray) -> str:
    for kind, head in _PICTURE_HEADS.items():
        if re.match(head, content, re.DOTALL):
            return f"data:image/{kind};base64,{base64.b64encode(content).decode()}"
    raise TypeError(
        f"bytes that begin with {bytes(content[:12])!r} cannot be sent to the job: they are no PNG, JPEG, GIF, WebP, BMP or TIFF. Pass a PIL image, or a text"
    )


def _png(image: Image) -> bytes:
    """Keeps transparency, which the job puts on white as it does for a file."""
    from PIL import ImageOps

    upright: Any = ImageOps.exif_transpose(image)  # the PNG gets no EXIF
    if upright.mode not in ("1", "L", "LA", "I;16", "P", "RGB", "RGBA"):
        upright = upright.convert("RGBA" if upright.mode in ("PA", "RGBa") else "RGB")
    file = io.BytesIO()
    upright.save(file, "PNG", compress_level=1, icc_profile=None)
    return file.getvalue()


def request(
    url: str,
    key: str,
    route: str,
    body: object = None,
    timeout: float | None = None,
    wait: Callable[[socket.socket, float | None], bool] | None = None,
) -> pa.Buffer:
    """Sends a request such as `POST /v1/batch`. The job ends a call whose connection is closed.

    wait: does other work until the socket has the answer, and returns False after the timeout.
    """
    verb, path = route.split()
    try:
        text = json.dumps(body, default=plain, allow_nan=False)
    except ValueError:  # pandas has NaN for a missing value
        text = _without_constants(body)
    try:
        with contextlib.closing(
            http.client.HTTPConnection(urllib.parse.urlsplit(url).netloc, timeout=timeout)
        ) as connection:
            connection.connect()
            connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            line = hangup.get(Hangup())
            line.socket = connection.sock
            if line.wanted:
                line()
            headers = {"Authorization": f"Bearer {key}", "Focus-Large-Columns": "once"}
            connection.request(verb, path, None if body is None else text, headers)
            if wait and not wait(connection.sock, timeout):
                raise TimeoutError
            return _read(connection.getresponse())
    except TimeoutError:
        raise TimeoutError(f"the job did not answer {route} within {timeout} seconds") from None
    except (OSError, http.client.HTTPException) as err:
        raise JobError(f"the job at {url} is gone: {err}") from err


def _read(answer: http.client.HTTPResponse) -> pa.Buffer:
    if answer.status != 200 or answer.length is None:
        message = answer.read().decode(errors="replace")
        kind = NoTasksLeft if answer.status == 410 else JobError
        with contextlib.suppress(ValueError, KeyError):
            reply = json.loads(message)
            message = reply["error"]
            kind = NoScoreError if reply.get("no_score") else kind
        raise kind(message)
    body = pa.allocate_buffer(answer.length)  # Arrow's pool uses the pages of earlier batches again
    if answer.readinto(body) != body.size:
        raise ConnectionError("the answer is not complete")
    return body


def _without_constants(body: object) -> str:
    """Writes NaN as null. Infinity is null too, except in rows: their code reads the JSON number 1e999 as infinity."""
    has_rows = isinstance(body, dict) and "rows" in body
    constants = {"NaN": "null", "Infinity": "1e999" if has_rows else "null"}
    constants["-Infinity"] = "-1e999" if has_rows else "null"
    text = json.dumps(body, default=plain)
    return re.sub(r'"(?:[^"\\]|\\.)*+"|NaN|-?Infinity', lambda found: constants.get(found[0], found[0]), text)
