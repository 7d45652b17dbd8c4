"""Makes the tensors of pictures with a processor of transformers, and checks it against the ids of the server."""

from __future__ import annotations

import itertools
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np

from .._rows._pictures import Entries, decoded
from ..row import Row

if TYPE_CHECKING:
    from transformers import ProcessorMixin

FOR_EACH_TOKEN = ("mm_token_type_ids", "token_type_ids")
# Another tensor may depend on the text around a picture, which the processor does not get here.
FOR_PICTURES = ("pixel_values", "image_grid_thw", "pixel_attention_mask", "image_sizes", "image_position_ids")
_SIZE_SETTINGS = (
    "size",
    "min_pixels",
    "max_pixels",
    "patch_size",
    "merge_size",
    "do_resize",
    "do_image_splitting",
    "max_image_size",
    "max_soft_tokens",
)


class Shown(NamedTuple):
    """Token ids, and the pictures among them."""

    ids: Sequence[int]
    pictures: Entries


def shown(row: Row) -> Shown:
    return Shown(row["token_ids"], row.get("pictures") or ())


def tensors(
    processor: ProcessorMixin | None, rows: Sequence[Shown], settings: Mapping[str, object] | None = None
) -> dict[str, Any]:
    """Returns what the processor makes of the pictures of all rows, in their order. It is empty if there are none.

    A key of FOR_EACH_TOKEN has a list with one tensor for each row.
    settings: more arguments of the processor.
    """
    with_pictures = [row for row in rows if row.pictures]
    if not with_pictures:
        return {}
    if processor is None or not hasattr(processor, "image_processor") or not getattr(processor, "image_token", None):
        given = (
            "there is no processor" if processor is None else f"a {type(processor).__name__} cannot make their pixels"
        )
        raise ValueError(
            f"the training sequences have images, and {given}: pass processor=AutoProcessor.from_pretrained(model) (`focus help images`)"
        )
    for row in rows:
        _refuse_stray_tokens(processor, row)

    # The text of a row is never tokenized again. The processor gets only its pictures, with an end token after each.
    texts = [(processor.image_token + processor.tokenizer.eos_token) * len(row.pictures) for row in with_pictures]
    images = [decoded(row.pictures) for row in with_pictures]
    made = dict(
        processor(
            text=texts, images=images, add_special_tokens=False, padding=True, return_tensors="pt", **settings or {}
        )
    )
    ids, attended = made.pop("input_ids"), made.pop("attention_mask").bool()
    if unknown := made.keys() - {*FOR_EACH_TOKEN, *FOR_PICTURES}:
        raise ValueError(
            f"{type(processor).__name__} makes {', '.join(sorted(unknown))}, which focus cannot rebuild from a training sequence: use pictures(row) with your own code"
        )

    types = {name: [ids.new_zeros(len(row.ids)) for row in rows] for name in FOR_EACH_TOKEN if name in made}
    for i, number in enumerate(number for number, row in enumerate(rows) if row.pictures):
        row, expanded = rows[number], ids[i][attended[i]].tolist()
        ends = [at for at, token in enumerate(expanded) if token == processor.tokenizer.eos_token_id]
        for entry, (before, end) in zip(row.pictures, itertools.pairwise([-1, *ends]), strict=True):
            own = expanded[before + 1 : end]
            start = _place(own, row, entry)
            if start is None:
                raise ValueError(_mismatch(processor, settings or {}, own, row, entry))
            for name, of_rows in types.items():
                of_rows[number][start : start + len(own)] = made[name][i][attended[i]][before + 1 : end]
    return made | types


def pixels(
    processor: ProcessorMixin | None, row: Shown, settings: Mapping[str, object] | None = None
) -> dict[str, Any]:
    """Returns the tensors of one row without the keys in FOR_EACH_TOKEN, for a trainer that computes them itself."""
    return {name: tensor for name, tensor in tensors(processor, [row], settings).items() if name not in FOR_EACH_TOKEN}


def for_skyrl(
    processor: ProcessorMixin | None, rows: Sequence[Shown], settings: Mapping[str, object] | None = None
) -> dict[str, list[Any]]:
    """Returns columns of SkyRL's `GeneratorOutput`, or none if no row has a picture."""
    if not any(row.pictures for row in rows):
        return {}
    # With empty tensors, a micro-batch of such rows would crash the vision tower.
    if not all(row.pictures for row in rows):
        raise ValueError(
            "only some training sequences of the batch have images, and SkyRL takes them for all sequences or for none: give each prompt an image, or train with TRL or verl"
        )
    made = [pixels(processor, row, settings) for row in rows]
    if made[0].keys() != {"pixel_values", "image_grid_thw"}:
        raise ValueError(
            f"SkyRL takes only pixel_values with image_grid_thw, as Qwen's models have them, and {type(processor).__name__} makes {', '.join(made[0])}: train with TRL"
        )
    return {name: [one[name] for one in made] for name in made[0]}


def for_slime(processor: ProcessorMixin | None, row: Shown) -> dict[str, Any]:
    """Returns a field of slime's `Sample`, or none if the row has no picture."""
    return {"multimodal_train_inputs": pixels(processor, row)} if row.pictures else {}


def span(row: Shown, entry: Mapping[str, Any]) -> list[int]:
    """Returns the ids of a picture."""
    return list(row.ids[entry["start"] : entry["start"] + entry["length"]])


def _place(own: list[int], row: Shown, entry: Mapping[str, Any]) -> int | None:
    """Returns the position in the row of the ids to which the processor has expanded a picture. None: the server made others.

    The chat template can put more tokens around them, as Qwen's does with <|vision_start|>. The processor writes none of those.
    """
    stored, used = span(row, entry), set(own)
    inner = [at for at, token in enumerate(stored) if token in used]
    if not inner or stored[inner[0] : inner[-1] + 1] != own:
        return None
    return int(entry["start"]) + inner[0]


def _mismatch(
    processor: ProcessorMixin, settings: Mapping[str, object], own: list[int], row: Shown, entry: Mapping[str, Any]
) -> str:
    known = processor.image_processor.to_dict()
    has = {name: known[name] for name in _SIZE_SETTINGS if known.get(name) is not None} | dict(settings)
    token = _picture_token(processor)
    return (
        f"the server and the processor expand image {entry['sha256'][:12]} of {entry['width']}x{entry['height']} pixels to different ids: "
        f"the server to {span(row, entry).count(token)} image tokens, and {type(processor).__name__} to {own.count(token)}. "
        f"The processor has {', '.join(f'{name}={value}' for name, value in has.items())}. "
        "Give the server the same with --mm-processor-kwargs (vLLM) or --mm-process-config (SGLang), "
        "or pass the server's settings to AutoProcessor.from_pretrained (`focus help images`)"
    )


def _picture_token(processor: ProcessorMixin) -> int:
    return int(processor.tokenizer.convert_tokens_to_ids(str(processor.image_token)))


def _refuse_stray_tokens(processor: ProcessorMixin, row: Shown) -> None:
    """A model fills the picture tokens of a batch in order, so one too many would move all later pixels."""
    stray = np.asarray(row.ids) == _picture_token(processor)
    for entry in row.pictures:
        stray[entry["start"] : entry["start"] + entry["length"]] = False
    if stray.any():
        raise ValueError(
            f"token {stray.argmax()} of a training sequence is {processor.image_token}, and belongs to no image: leave out sequences that are not trainable()"
        )
