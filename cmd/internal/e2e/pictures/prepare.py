"""Makes the files of the stage.

    focus tasks examples/quickstart.yaml --jsonl | python prepare.py MODEL OUT

OUT/tasks.jsonl      the first tasks, each with the picture of its question
OUT/ambiguous.jsonl  a task with a transparent picture, and one with a picture that its EXIF data turns
OUT/COLOUR.png       a red and a blue patch
OUT/v2               MODEL with noise on all weights, also those of the vision tower. Its head is tied
OUT/v3               v2 with the vision tower of MODEL
"""

import json
import shutil
import sys
from pathlib import Path

import torch
from drawing import draw
from PIL import ExifTags, Image
from safetensors.torch import load_file, save_file

model, out = map(Path, sys.argv[1:])
tasks = [json.loads(line) for line in sys.stdin][:4]


def write(name: str, files: list[str]) -> None:
    rows = [
        {"id": file, "prompt": task["prompt"], "truth": task["truth"], "image": str(out / file)}
        for task, file in zip(tasks, files, strict=False)
    ]
    (out / name).write_text("".join(json.dumps(row) + "\n" for row in rows))


for number, task in enumerate(tasks):
    draw(task["expression"]).save(out / f"{number}.png")
write("tasks.jsonl", [f"{number}.png" for number in range(len(tasks))])

transparent = draw("transparent")
transparent.putalpha(Image.linear_gradient("L").resize(transparent.size))
transparent.save(out / "transparent.png")
exif = Image.Exif()
exif[ExifTags.Base.Orientation] = 6
draw("turned 1").save(out / "turned.jpg", exif=exif, subsampling=0)
write("ambiguous.jsonl", ["transparent.png", "turned.jpg"])

for colour in ("red", "blue"):
    Image.new("RGB", (120, 80), colour).save(out / f"{colour}.png")

torch.manual_seed(0)
weights = load_file(model / "model.safetensors")
assert not any("lm_head" in name for name in weights)
noisy = {name: w + 0.1 * w.std() * torch.randn_like(w) for name, w in sorted(weights.items())}
tower = {name: w for name, w in weights.items() if ".visual." in name}
for version, tensors in {"v2": noisy, "v3": noisy | tower}.items():
    shutil.copytree(model, out / version)
    save_file(tensors, out / version / "model.safetensors", {"format": "pt"})
