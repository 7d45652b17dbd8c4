"""Scores runs with pictures again, with the model and the processor of transformers. It uses no code of focus.

    python rescore.py < LIST

Each line of LIST has a run, the checkpoint that played it, and that of its teacher if it has one, with tabs
between them. The name of a run is SERVER-SHAPE. The shape says what the run must contain.
"""

import functools
import json
import sys
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import torch
from drawing import draw
from PIL import Image, ImageOps
from transformers import AutoModelForImageTextToText, AutoProcessor

Row = dict[str, Any]

TOLERANCE = 2e-4
TOP_TOLERANCE = 1e-3  # the third best id can be very unlikely, and then rounding weighs more
PIXEL_TOLERANCE = 3  # decoders of JPEG round in different ways


@functools.cache
def load(checkpoint: str) -> tuple[Any, Any]:
    processor = AutoProcessor.from_pretrained(checkpoint)
    processor.image_processor.do_image_splitting = False  # as SmolVLM is served
    return AutoModelForImageTextToText.from_pretrained(checkpoint, dtype=torch.float32), processor


def require(holds: object, what: str) -> None:
    if not holds:
        raise ValueError(what)


def rows_of(run: Path) -> list[Row]:
    return [
        row
        for shard in sorted(run.glob("shards/samples-*.arrows"))
        for row in pa.ipc.open_stream(shard).read_all().to_pylist()
    ]


def opened(run: Path, named: Row) -> Image.Image:
    return Image.open(run / "pictures" / named["sha256"]).convert("RGB")


def table(checkpoint: str, row: Row, pictures: list[Image.Image]) -> torch.Tensor:
    """Returns the logprobs of all ids in the place of each sampled one."""
    model, processor = load(checkpoint)
    ids = torch.tensor([row["token_ids"]])
    inputs = {"input_ids": ids}
    if pictures:
        # Qwen's template writes a token before and after the one that its processor expands.
        mark = (
            getattr(processor, "vision_start_token", "")
            + str(processor.image_token)
            + getattr(processor, "vision_end_token", "")
        )
        made = dict(
            processor(text=mark * len(pictures), images=[pictures], add_special_tokens=False, return_tensors="pt")
        )
        spans = [token for p in row["pictures"] for token in row["token_ids"][p["start"] : p["start"] + p["length"]]]
        require(made["input_ids"][0].tolist() == spans, "the processor makes other ids of the pictures")
        del made["attention_mask"]
        inputs = made | inputs
        if "mm_token_type_ids" in made:
            inputs["mm_token_type_ids"] = (ids == processor.image_token_id).int()
    logits: torch.Tensor = model(**inputs).logits[0, :-1]
    return logits[torch.tensor(row["sampled_mask"][1:]).bool()].log_softmax(-1)


def sampled(row: Row, values: Any) -> torch.Tensor:
    return torch.tensor(values)[torch.tensor(row["sampled_mask"]).bool()]


def gap(row: Row, logprobs: torch.Tensor, column: str = "logprobs") -> float:
    want = logprobs.gather(1, sampled(row, row["token_ids"])[:, None])[:, 0]
    return float((want - sampled(row, row[column])).abs().max())


def swapped(pictures: list[Image.Image], others: list[Image.Image]) -> list[Image.Image]:
    """Swaps the last picture with another one of its size: from the same row if it has one, or else from the run."""
    last = pictures[-1]
    for i, p in enumerate(pictures):
        if p.size == last.size and p != last:
            return [*pictures[:i], last, *pictures[i + 1 : -1], p]
    return [*pictures[:-1], next((p for p in others if p.size == last.size and p != last), ImageOps.invert(last))]


def check_teacher(row: Row, logprobs: torch.Tensor) -> float:
    top = next(a for a in row["arrays"] if a["name"] == "teacher_top_logprobs")
    got = sampled(row, np.frombuffer(top["data"], "<f4").reshape(len(row["token_ids"]), -1))
    require(
        (got - logprobs.topk(got.shape[1]).values).abs().max() <= TOP_TOLERANCE,
        "the teacher's most likely ids have other logprobs",
    )
    require(gap(row, logprobs) > 10 * TOLERANCE, "the teacher cannot be told from the policy")
    return gap(row, logprobs, "teacher_logprobs")


def check_origins(run: Path, row: Row) -> None:
    """Checks that each message has the picture of its text. Logprobs cannot show a picture that is wrong in the row too."""
    named = [(m["content"], p) for m in json.loads(row["messages"]) for p in m.get("pictures", [])]
    for text, p in named:
        require(opened(run, p).tobytes() == draw(text).tobytes(), f"the message {text!r} has another picture")
    # The row ends with a reply, and its messages can end with the result of that.
    hashes = [p["sha256"] for p in row["pictures"]]
    require(
        hashes and hashes == [p["sha256"] for _, p in named][: len(hashes)],
        "the row has other pictures than its messages",
    )


def check_ambiguous(run: Path, rows: list[Row]) -> None:
    """Checks the stored pictures against Pillow, and the greedy replies against those of vLLM."""
    on_vllm = {row["task_id"]: row for row in rows_of(run.with_name("vllm-ambiguous"))}
    require(len(rows) == 2, "a task is missing")
    for row in rows:
        upright = ImageOps.exif_transpose(Image.open(run.parent / row["task_id"])).convert("RGBA")
        want = np.asarray(Image.alpha_composite(Image.new("RGBA", upright.size, "white"), upright).convert("RGB"), int)
        got = np.asarray(opened(run, row["pictures"][0]), int)
        require(
            got.shape == want.shape and np.abs(got - want).max() <= PIXEL_TOLERANCE,
            f"{row['task_id']} is not upright on white",
        )
        other = on_vllm[row["task_id"]]
        require(other["token_ids"] == row["token_ids"], "the servers give other ids")
        require(
            (sampled(row, row["logprobs"]) - sampled(other, other["logprobs"])).abs().max() <= TOLERANCE,
            "the servers give other logprobs",
        )


def check_shape(run: Path, rows: list[Row]) -> None:
    shape = run.name.partition("-")[2]
    if shape == "ambiguous":
        check_ambiguous(run, rows)
    elif shape == "colours":
        require(all(row["reward"] == 1 for row in rows), "the model has not named a colour")
    elif shape == "fold":
        require(any(row["kind"] == "fold" and row["pictures"] for row in rows), "no fold has a picture")
    else:
        for row in rows:
            check_origins(run, row)
        later = [p for row in rows for p in row["pictures"] if any(row["sampled_mask"][: p["start"]])]
        require(shape == "groups" or later, "no picture comes after a reply")
    if shape == "trained":
        before, after = (
            {row["pictures"][0]["sha256"] for row in rows if ("v3" in row["span_version"]) == new}
            for new in (False, True)
        )
        require(before & after, "no picture was shown to both weights")
    if shape == "tree":
        require(any(row["sampled_mask"] != row["loss_mask"] for row in rows), "no rows share a reply")


def player(run: Path, row: Row, checkpoint: str) -> str:
    """Returns the checkpoint that played a row. In the run of trainer.py, that changes."""
    return str(run.with_name("v3")) if "v3" in row["span_version"] else checkpoint


def confirm(run: Path, checkpoint: str, teacher: str = "") -> str:
    rows = [row for row in rows_of(run) if any(row["sampled_mask"])]
    require(
        rows and all(row["valid"] or row["stop_reason"] == "picture_token" for row in rows),
        "a rollout is not trainable",
    )
    rows = [row for row in rows if row["valid"]]
    check_shape(run, rows)
    everything = [opened(run, p) for row in rows for p in row["pictures"]]
    largest = 0.0
    for row in rows:
        pictures = [opened(run, p) for p in row["pictures"]]
        largest = max(largest, gap(row, table(player(run, row, checkpoint), row, pictures)))
        if teacher:
            largest = max(largest, check_teacher(row, table(teacher, row, pictures)))
    require(largest <= TOLERANCE, f"the logprobs differ by {largest:.1e}")
    most = max(rows, key=lambda row: len(row["pictures"]))
    wrong = gap(
        most,
        table(player(run, most, checkpoint), most, swapped([opened(run, p) for p in most["pictures"]], everything)),
    )
    require(wrong > 10 * TOLERANCE, f"swapped pictures of one size would pass, with a difference of {wrong:.1e}")
    return f"{len(rows)} rows, {len(everything)} pictures; largest difference {largest:.1e}, with swapped pictures {wrong:.1e}"


def main() -> int:
    lines = sys.stdin.read().splitlines()
    confirmed = 0
    for line in lines:
        run, *checkpoints = line.split("\t")
        try:
            print(f"{Path(run).name}: {confirm(Path(run), *checkpoints)}")
            confirmed += 1
        except ValueError as e:
            print(f"{Path(run).name}: WRONG: {e}")
    return 0 if confirmed == len(lines) > 0 else 1


with torch.inference_mode():
    sys.exit(main())
