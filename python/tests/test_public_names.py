"""A name without an underscore is a promise to users, so the reference must show it."""

import ast
import pathlib
import re
import unittest
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).parents[2]
# The reference of the job keys explains the types in `keys`, and `gradients` is a command.
SHOWN_ELSEWHERE = ("keys", "gradients")
# Only a trainer calls these, and its settings name them.
FOR_TRAINERS = {"FocusManager", "generate_rollout", "generate_rollout_fully_async", "main"}


def defined_names(path: pathlib.Path) -> Iterator[str]:
    for node in ast.parse(path.read_text()).body:
        match node:
            case ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name) | ast.ClassDef(name=name):
                yield name
            case ast.Assign(targets=[target]) | ast.AnnAssign(target=target) | ast.TypeAlias(name=target):
                yield from (one.id for one in ast.walk(target) if isinstance(one, ast.Name))


def is_public(path: pathlib.Path) -> bool:
    return not any(part in SHOWN_ELSEWHERE or part[0] == "_" and part != "__init__.py" for part in path.parts)


class PublicNamesTest(unittest.TestCase):
    def test_the_reference_has_a_heading_for_each(self) -> None:
        reference = (ROOT / "docs/reference/python.md").read_text()
        shown = set(re.findall(r"^### `(?:\w+\.)*(\w+)`$", reference, re.MULTILINE)) | FOR_TRAINERS
        source = ROOT / "python"
        paths = [path for package in ("focus_rollouts", "focus_sandbox") for path in (source / package).rglob("*.py")]
        hidden = [
            f"{path.relative_to(source)}: {name}"
            for path in paths
            if is_public(path.relative_to(source))
            for name in defined_names(path)
            if name[0] != "_" and name not in shown
        ]
        self.assertGreater(len(shown), 50)
        self.assertEqual(hidden, [], "give these an underscore, or add them to cmd/site/python_page.py")
