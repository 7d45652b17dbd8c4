"""Replaces a file of module names by JSON that says which of them Python can import from outside the working folder.

It must work with Python 3.5.
"""

import importlib.util
import json
import os
import sys


def in_repository(path: str) -> bool:
    # A virtual environment can lie in the repository, and its packages still are not the repository's code.
    inside = (os.path.realpath(path) + "/").startswith(os.getcwd() + "/")
    return inside and "/site-packages" not in path


def is_outside_module(name: str) -> bool:
    try:
        spec = importlib.util.find_spec(name)
    except (ImportError, ValueError):
        return name in sys.modules
    # A folder without __init__.py has no code that could be hidden.
    if spec is None or spec.origin in (None, "namespace"):
        return False
    return not (spec.has_location and in_repository(str(spec.origin)))


def main() -> None:
    with open(sys.argv[1], encoding="ascii", errors="replace") as file:
        names = set(file.read().split())
    answer = {
        "modules": [name for name in names if is_outside_module(name)],
        "folders": [os.path.relpath(os.path.realpath(folder)) for folder in sys.path if in_repository(folder)],
    }
    with open(sys.argv[1], "w") as file:
        json.dump(answer, file)


main()
