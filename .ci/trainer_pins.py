"""Holds CI's pins against the requirements of a trainer, as in `trainer_pins.py SITE_PACKAGES verl[vllm] PINS...`.

It compares transformers and the inference servers. A later file of pins wins, as an earlier folder on the path does.
"""

import importlib.metadata
import pathlib
import sys

from packaging.requirements import Requirement

COMPARED = ("transformers", "vllm", "sglang")


def read_pins(files: list[str]) -> dict[str, str]:
    lines = [line for file in files for line in pathlib.Path(file).read_text().splitlines()]
    pins = [line.split("==") for line in lines if line and not line.startswith("#")]
    return {name.removesuffix("-cpu"): version for name, version in pins}


def requirements(folder: str, trainer: Requirement) -> list[Requirement]:
    [package] = importlib.metadata.distributions(name=trainer.name, path=[folder])
    return [
        one
        for one in map(Requirement, package.requires or ())
        if not one.marker or any(one.marker.evaluate({"extra": extra}) for extra in {"", *trainer.extras})
    ]


def main(folder: str, trainer: str, *files: str) -> str | None:
    pins = read_pins(list(files))
    wanted = [one for one in requirements(folder, Requirement(trainer)) if one.name in COMPARED]
    if not wanted:
        return f"{trainer} requires none of {', '.join(COMPARED)}, so nothing was compared"
    problems = [
        f"{trainer} requires {one.name}{one.specifier}, and CI pins {pins.get(one.name, 'none')}: change {' or '.join(files)}"
        for one in wanted
        if one.name not in pins or pins[one.name] not in one.specifier
    ]
    return "\n".join(problems) or None


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
