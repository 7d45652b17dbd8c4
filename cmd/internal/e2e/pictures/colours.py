"""Lets `datasets` write FOLDER/colours.parquet in the form of geometry3k, from the patches of prepare.py.

python colours.py FOLDER
"""

import sys
from pathlib import Path

import datasets

folder = Path(sys.argv[1])
colours = ["red", "blue"]
rows = {
    "images": [[{"bytes": (folder / f"{colour}.png").read_bytes(), "path": None}] for colour in colours],
    "problem": ["<image>What colour is this? Answer with one word."] * len(colours),
    "answer": colours,
}
datasets.disable_progress_bars()
datasets.Dataset.from_dict(rows).cast_column("images", datasets.List(datasets.Image())).to_parquet(
    folder / "colours.parquet"
)
