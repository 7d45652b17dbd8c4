"""The data of the published recipes, and the manual's page about them. The tests of each trainer check the verdicts."""

import collections
import importlib.util
import unittest

import runs
from recipes import RECIPES

PAGE = (runs.REPOSITORY / "docs/reference/recipes.md").read_text(encoding="utf-8")
ACCEPTED = [recipe for recipe in RECIPES if not recipe.change and not recipe.blocked]
CHANGED = [recipe for recipe in RECIPES if recipe.change]
BLOCKED = [recipe for recipe in RECIPES if recipe.blocked]


def table(heading):
    """Returns the rows of the table under a heading of the page, without its head."""
    section = PAGE.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    rows = [line.strip("| ").split(" | ") for line in section.splitlines() if line.startswith("|")]
    return rows[2:]


def rows_by(key, recipes):
    names = collections.defaultdict(list)
    for recipe in recipes:
        names[key(recipe)].append(recipe.name)
    return [[value, ", ".join(of_value)] for value, of_value in names.items()]


class RecipesTest(unittest.TestCase):
    def test_the_manual_has_the_verdicts_of_the_data(self):
        self.assertCountEqual(table("Accepted"), rows_by(lambda recipe: recipe.trainer, ACCEPTED))
        self.assertCountEqual(table("Need a change"), [[recipe.name, recipe.change.text] for recipe in CHANGED])
        self.assertCountEqual(table("Blocked"), rows_by(lambda recipe: recipe.blocked.text, BLOCKED))
        counts = f"Of {len(RECIPES)} published recipes, the plug-ins accept {len(ACCEPTED)}, and {len(CHANGED)} more"
        self.assertIn(counts, PAGE)

    def test_each_recipe_names_its_source_or_what_it_rests_on(self):
        for recipe in RECIPES:
            with self.subTest(recipe.name):
                if not recipe.rests_on:
                    self.assertCountEqual(recipe.source, ["repository", "path", "commit"])
                    self.assertRegex(recipe.source["commit"], "^[0-9a-f]{40}$")

    def test_a_recipe_is_blocked_by_its_trainer_only_if_that_has_no_plug_in(self):
        for recipe in RECIPES:
            with self.subTest(recipe.name):
                module = recipe.trainer.lower().replace("-", "_")
                has_plug_in = importlib.util.find_spec(f"focus_rollouts.plugins.{module}") is not None
                says_none = recipe in BLOCKED and recipe.blocked.text == f"no plug-in for {recipe.trainer}"
                self.assertEqual(says_none, not has_plug_in)

    def test_each_job_has_the_shape_on_which_the_rules_depend(self):
        for recipe in RECIPES:
            with self.subTest(recipe.name):
                file = recipe.job_file()
                self.assertEqual(file.tree, "search" in recipe.job)
                self.assertEqual(file.split, bool(recipe.job.keys() & {"search", "context", "player"}))
                self.assertEqual(file.credits_in_python, str(recipe.job.get("credit")).endswith(".py"))
