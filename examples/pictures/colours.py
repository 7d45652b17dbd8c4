"""Writes tasks that can be solved only by looking: name the colour of a patch. It needs Pillow and pyarrow.

    python examples/pictures/colours.py OUT

OUT gets train.parquet and test.parquet. Their column `image` has the form of Hugging Face's Image.
"""

import argparse
import io
import pathlib
import random

import pyarrow as pa
import pyarrow.parquet as pq
from PIL import Image

QUESTION = "Which colour?"
COLOURS = {"red": (215, 45, 45), "green": (45, 175, 65), "blue": (45, 75, 215)}
PATCH = 44  # pixels


def picture(colour: str, rng: random.Random) -> Image.Image:
    """Returns a patch on grey. Only its shade depends on the colour, so the ids of a prompt do not tell the answer."""
    canvas = Image.new("RGB", (rng.choice([64, 96]), 64), "grey")
    left, top = (rng.randrange(side - PATCH) for side in canvas.size)
    shade = tuple(channel + rng.randint(-30, 30) for channel in COLOURS[colour])
    canvas.paste(shade, (left, top, left + PATCH, top + PATCH))
    return canvas


def png(image: Image.Image) -> bytes:
    file = io.BytesIO()
    image.save(file, "PNG")
    return file.getvalue()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="Writes tasks that ask for the colour of a patch.")
    parser.add_argument("out", type=pathlib.Path, help="the folder for the tasks")
    parser.add_argument(
        "--swap",
        action="store_true",
        help="give each task the picture of another one, so that no model can beat chance",
    )
    args = parser.parse_args()
    args.out.mkdir(parents=True, exist_ok=True)
    for split, count in {"train": 1200, "test": 150}.items():
        rng = random.Random(split)
        answers = list(COLOURS) * (count // len(COLOURS))
        rng.shuffle(answers)
        images = [{"bytes": png(picture(answer, rng)), "path": f"{i}.png"} for i, answer in enumerate(answers)]
        if args.swap:
            rng.shuffle(images)
        pq.write_table(
            pa.table({"question": [QUESTION] * count, "image": images, "answer": answers}),
            args.out / f"{split}.parquet",
        )
