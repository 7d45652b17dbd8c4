"""Chooses the folder of a run."""

import contextlib
import itertools
import os

from ._keys import Keys


def new_folder(keys: Keys) -> str:
    """Makes a folder for a job that has no file and names none, so that it starts also after an edit."""
    if keys.file != os.devnull or any(
        setting.startswith(("name=", "output.dir=")) or setting.startswith("output=") and "dir" in setting
        for setting in keys.settings
    ):
        return ""
    for number in itertools.count(1):
        with contextlib.suppress(FileExistsError):
            os.makedirs(f"runs/job-{number}")
            break
    return f"runs/job-{number}"
