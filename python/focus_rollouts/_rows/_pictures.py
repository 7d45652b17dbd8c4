"""The pictures of a row. Pillow is imported only when one is decoded."""

from __future__ import annotations

import hashlib
import io
import re
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, Self

from .._protocol._wire import JobError, request
from ..row import Row

if TYPE_CHECKING:
    from PIL.Image import Image

type Entries = Sequence[dict[str, Any]]
"""Entries of the column `pictures`."""


class File:
    """The bytes of one picture, which `read` gets when they are needed.

    A pickle has the bytes, and not the way to them: another machine may reach neither the folder nor the job.
    Rows share one File for a picture, so a pickle has it once.
    """

    def __init__(self, read: Callable[[], bytes]) -> None:
        self.read = read

    def __reduce__(self) -> tuple[Any, ...]:
        return _in_memory, (self.read(),)

    def __deepcopy__(self, _: object) -> Self:
        return self


def _in_memory(content: bytes) -> File:
    return File(lambda: content)


class _Entry(dict[str, Any]):
    """An entry that knows its file. It compares, prints and becomes JSON as a plain one does."""

    file: File


def _entry(fields: dict[str, Any], file: File) -> _Entry:
    entry = _Entry(fields)
    entry.file = file
    return entry


def with_files(row: Row, file_of: Callable[[str], File]) -> Row:
    """Returns a row whose pictures know their files. file_of: gets a hash."""
    if not row.get("pictures"):
        return row
    return {**row, "pictures": [_entry(entry, file_of(entry["sha256"])) for entry in row["pictures"]]}


def moved(entry: dict[str, Any], start: int) -> dict[str, Any]:
    """Returns the entry of the same picture at another position."""
    fields = {**entry, "start": start}
    return _entry(fields, entry.file) if isinstance(entry, _Entry) else fields


def is_hash(name: str) -> bool:
    return re.fullmatch("[0-9a-f]{64}", name) is not None


def has_hash(content: bytes, sha256: str) -> bool:
    return hashlib.sha256(content).hexdigest() == sha256


def fetch_picture(url: str, key: str, sha256: str) -> bytes:
    content: bytes = request(url, key, f"GET /v1/pictures/{sha256}").to_pybytes()
    if not has_hash(content, sha256):
        raise JobError(f"image {sha256} of the job at {url} is damaged: its bytes have another SHA-256")
    return content


def pictures(row: Row) -> list[Image]:
    """Returns the images that the model saw in a training sequence, as PIL images in RGB: one for each entry of `row["pictures"]`. It needs Pillow.

    The bytes come from the folder of the run or from the job, and are checked against their hash.
    A pickle of a `Row`, a `Batch` or a `Pack` has the bytes, so it can go to another machine.
    """
    return decoded(row.get("pictures") or ())


def decoded(entries: Entries) -> list[Image]:
    return [_decoded(entry) for entry in entries]


def _decoded(entry: dict[str, Any]) -> Image:
    if not isinstance(entry, _Entry):
        raise ValueError(  # noqa: TRY004
            f"the training sequence does not say where image {entry['sha256']} is: pass it through Run(folder).with_pictures(row)"
        )
    try:
        import PIL.Image
    except ImportError as error:
        raise ImportError("the training sequence has images, which need Pillow: pip install pillow") from error
    return PIL.Image.open(io.BytesIO(entry.file.read())).convert("RGB")


def for_verl(entries: Entries) -> dict[str, Any]:
    """Returns an argument of verl's `AgentLoopOutput`, or none without pictures. verl computes pixels and positions itself."""
    return {"multi_modal_data": {"images": decoded(entries)}} if entries else {}


def refuse_pictures(
    row: Row, trainer: str, advice: str = "use the plug-in for TRL, verl, SkyRL or slime, or hf.logprobs"
) -> None:
    """Raises an error for a trainer that would get the ids of a picture without its pixels."""
    if row.get("pictures"):
        raise ValueError(
            f"rollout {row['rollout_id']} has images, and {trainer} would train without them: {advice} (`focus help images`)"
        )
