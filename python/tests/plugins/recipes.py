"""Reads recipes.yaml, and holds the rules of a plug-in to the verdicts there."""

import contextlib
import dataclasses
import json
import pathlib

import runs
import yaml
from focus_rollouts.plugins._jobfile import JobFile
from focus_rollouts.plugins._settings import flat

EXAMPLES = runs.REPOSITORY / "examples"


@dataclasses.dataclass(frozen=True)
class Change:
    text: str
    refused: str
    drop: list = dataclasses.field(default_factory=list)
    set: dict = dataclasses.field(default_factory=dict)


@dataclasses.dataclass(frozen=True)
class Blocker:
    text: str
    refused: str | None = None


@dataclasses.dataclass(frozen=True)
class Recipe:
    name: str
    trainer: str
    settings: dict
    job: dict
    source: dict | None = None
    rests_on: str | None = None
    asynchronous: bool = False
    moved: dict = dataclasses.field(default_factory=dict)
    change: Change | None = None
    blocked: Blocker | None = None

    def changed(self):
        """Returns the settings after the recipe's change, if it needs one."""
        if not self.change:
            return self.settings
        kept = dict(self.settings)
        for name in self.change.drop:
            del kept[name]
        return kept | flat(self.change.set)

    def job_file(self):
        """Returns a new job of the recipe's shape. The rules change the one that they get."""
        settings = [f"{key}={json.dumps(value)}" for key, value in self.job.items()]
        if "player" in self.job:
            settings.append("env=null")
        with contextlib.chdir(EXAMPLES):
            return JobFile("search/group.yaml", settings)


def _recipe(entry):
    kinds = {"settings": flat, "moved": flat, "change": lambda of: Change(**of), "blocked": lambda of: Blocker(**of)}
    return Recipe(**{key: kinds[key](value) if key in kinds else value for key, value in entry.items()})


RECIPES = [_recipe(entry) for entry in yaml.safe_load(pathlib.Path(__file__).with_suffix(".yaml").read_bytes())]


class Verdicts:
    """The tests of one trainer's recipes. A test case inherits them, names the trainer and implements `follow`."""

    trainer = None

    def follow(self, recipe, settings):
        """Returns what the plug-in's `follow` returns for these settings and the recipe's job."""
        raise NotImplementedError

    def recipes(self):
        found = [recipe for recipe in RECIPES if recipe.trainer == self.trainer]
        self.assertTrue(found, f"no recipe has the trainer {self.trainer}")
        return found

    def problems(self, recipe, settings):
        return [text for text, holds in self.follow(recipe, settings).items() if holds]

    def assert_only_problem(self, recipe, refused):
        problems = self.problems(recipe, recipe.settings)
        self.assertEqual(len(problems), 1, problems)
        self.assertIn(refused, problems[0])

    def test_each_recipe_has_its_verdict(self):
        for recipe in self.recipes():
            with self.subTest(recipe.name):
                if obstacle := recipe.change or recipe.blocked:
                    self.assert_only_problem(recipe, obstacle.refused)
                if not recipe.blocked:
                    self.assertEqual(self.problems(recipe, recipe.changed()), [])

    def test_what_moves_into_the_job_is_refused_in_the_trainer(self):
        for recipe in self.recipes():
            if not recipe.moved:
                continue
            with self.subTest(recipe.name):
                problems = "\n".join(self.problems(recipe, recipe.changed() | recipe.moved))
                self.assertEqual([name for name in recipe.moved if name.lstrip("+") not in problems], [], problems)
