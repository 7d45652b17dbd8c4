"""The versions of the trainers, and what the package declares."""

import argparse
import ast
import dataclasses
import importlib
import re
import sys
import tomllib
import types
import unittest
import warnings
from typing import override
from unittest import mock

from focus_rollouts.plugins import _releases
from runs import REPOSITORY

PROJECTS = [
    tomllib.loads((REPOSITORY / folder / "pyproject.toml").read_text())["project"] for folder in (".", "python")
]
EXTRAS = PROJECTS[0]["optional-dependencies"]


def installed(**versions):
    return mock.patch.dict(
        sys.modules,
        {name: version and types.SimpleNamespace(__version__=version) for name, version in versions.items()},
    )


@dataclasses.dataclass
class Theirs:
    tokens: list = dataclasses.field(default_factory=list)

    def step(self, batch, metrics, *, last=False):
        pass

    @property
    def size(self):
        return 1


class RequireTest(unittest.TestCase):
    def lacks(self, *uses):
        with installed(verl="0.11.0"), self.assertRaisesRegex(ImportError, "(?s)verl 0.11.0.*pip install") as caught:
            _releases.require(_releases.VERL, *uses)
        return re.search(r"it lacks (.*)\. Run", str(caught.exception))[1]

    def test_missing_names_are_named_together(self):
        settings = argparse.Namespace(model={"path": None})
        got = self.lacks(
            _releases.Names("json.decoder", ["JSONDecoder.decode(s)", "JSONDecoder.decode(text)", "Gone.decode"]),
            _releases.Names(Theirs, "tokens step(batch, last) masks"),
            _releases.Names(settings, ["model.path", "model.name", "seed"]),
            _releases.Names("json.gone", ["f"]),
        )
        self.assertEqual(
            got,
            "the parameter text of json.decoder.JSONDecoder.decode, json.decoder.Gone.decode, Theirs.masks, "
            "Namespace.model.name, Namespace.seed, json.gone (module 'json' has no attribute 'gone')",
        )

    def test_an_override_needs_its_method_and_its_parameters(self):
        class Fitting(Theirs):
            @override
            def step(self, rows, /, metrics, **more):
                pass

            @property
            @override
            def size(self):
                return 2

            def added(self):
                pass

        class Stale(Theirs):
            @override
            def step(self, batch, timing, *, first=False):
                pass

            @property
            @override
            def length(self):
                return 2

        self.assertEqual(
            self.lacks(Fitting, Stale),
            "the method length, which Stale overrides, the parameter timing of step, as Stale overrides it, "
            "the parameter first of step, as Stale overrides it",
        )


class ReleasesTest(unittest.TestCase):
    def test_each_plug_in_refuses_an_old_release(self):
        old = {"trl": "1.20.3", "verl": "0.8.0", "skyrl": "0.4.0", "slime": "0.3.2", "miles": "0.1.3"}
        for name, version in (old | {"tinker": "0.38.0"}).items():
            with (
                self.subTest(name),
                installed(**{name: version}),
                self.assertRaisesRegex(ImportError, f"(?s){name} {version}.*too old.*pip install"),
            ):
                importlib.import_module(f"focus_rollouts.plugins.{name}")

    def test_a_missing_library(self):
        with (
            installed(trl=None),
            self.assertRaisesRegex(ModuleNotFoundError, 'pip install "trl>='),
            _releases.checked(_releases.TRL),
        ):
            importlib.import_module("trl")

    def test_an_untested_release_gives_one_warning(self):
        for trl, transformers, want in [
            ("1.21.0", "5.19.0", []),
            ("1.21.7", "5.27.1", []),
            ("1.22.0.dev0", "5.27.1", ["trl 1.22.0.dev0"]),
            ("1.21.0", "5.18.0", ["transformers 5.18.0"]),
            ("1.100.0", "6.0.0rc1", ["trl 1.100.0 and transformers 6.0.0rc1"]),
        ]:
            with (
                installed(trl=trl, transformers=transformers),
                warnings.catch_warnings(record=True, action="always") as caught,
                _releases.checked(_releases.TRL),
            ):
                pass
            self.assertEqual([re.search(r"tested with (.*)\. If", str(one.message))[1] for one in caught], want)

    def test_the_extras_have_the_tested_ranges(self):
        self.assertEqual(PROJECTS[1]["optional-dependencies"], EXTRAS)
        for name in "trl", "verl", "skyrl", "tinker":
            for library in getattr(_releases, name.upper()):
                self.assertIn(library.requirement, EXTRAS[name])
        for library in _releases.TRL:
            major, minor = library.newest
            pins = (REPOSITORY / "examples/train/requirements.txt").read_text()
            self.assertIn(f"{library.name}=={major}.{minor}.", pins)

    def test_the_manual_names_the_releases_that_ci_runs(self):
        manual = (REPOSITORY / "docs/reference/trainers.md").read_text()
        files = {
            "TRL": ("trl|transformers", "examples/train/requirements.txt", ".ci/pins/vllm.txt"),
            "verl": ("verl", ".ci/pins/trainer-sources.txt", ".ci/pins/verl-newest.txt"),
            "SkyRL": ("skyrl", ".ci/pins/trainer-sources.txt"),
        }
        for trainer, (packages, *names) in files.items():
            pins = "".join((REPOSITORY / name).read_text() for name in names)
            [tested] = re.findall(rf"(?m)^\| {trainer} \| `pip install.*\| (.*) \|$", manual)
            self.assertCountEqual(re.findall(r"\d[\d.]+\d", tested), re.findall(rf"(?m)^(?:{packages})==(\S+)", pins))

    def test_ci_has_the_oldest_pyarrow(self):
        [major] = re.findall(r"(?m)^pyarrow==(\d+)\.0\.0$", (REPOSITORY / ".ci/pins/pyarrow-oldest.txt").read_text())
        for project in PROJECTS:
            self.assertIn(f"pyarrow>={major}", project["dependencies"])

    def test_each_folder_of_the_package_is_installed(self):
        root = REPOSITORY / "python"
        folders = [".".join(path.parent.relative_to(root).parts) for path in root.glob("focus_rollouts/**/__init__.py")]
        settings = tomllib.loads((root / "pyproject.toml").read_text())
        self.assertCountEqual(settings["tool"]["setuptools"]["packages"], folders)

    def test_each_import_is_declared(self):
        imported = set()
        for path in (REPOSITORY / "python/focus_rollouts").rglob("*.py"):
            for node in ast.walk(ast.parse(path.read_text())):
                if isinstance(node, ast.Import):
                    imported.update(alias.name.partition(".")[0] for alias in node.names)
                elif isinstance(node, ast.ImportFrom) and not node.level:
                    imported.add(node.module.partition(".")[0])
        packages = {
            re.match(r"[\w-]+", line)[0] for lines in (PROJECTS[0]["dependencies"], *EXTRAS.values()) for line in lines
        }
        declared = {{"pillow": "PIL", "TransferQueue": "transfer_queue"}.get(name, name) for name in packages}
        standard = sys.stdlib_module_names | {"annotationlib"}  # since Python 3.14
        declared -= {"cachetools", "fastapi", "uvicorn"}  # verl imports these, but does not require them
        declared -= {"aiohttp", "jaxtyping", "loguru", "orjson", "pybase64", "skyrl-gym", "torchdata"}  # so does SkyRL
        # slime and miles are not on PyPI, and slime brings PyYAML.
        self.assertEqual(imported - standard - {"focus_rollouts"}, declared | {"slime", "miles", "yaml"})
