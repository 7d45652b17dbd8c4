"""The published recipes for verl, on the config that verl's own files compose."""

import copy
import functools
import unittest

import hydra
from plugged import without
from recipes import Verdicts

with without("ray"):
    import verl.trainer.config
    from focus_rollouts.plugins import _releases
    from focus_rollouts.plugins._settings import flat
    from focus_rollouts.plugins._verl import settings as rules
    from focus_rollouts.plugins._verl.defaults import defaults_of
    from omegaconf import OmegaConf

PLUG_IN = {
    "+actor_rollout_ref.rollout.agent.agent_loop_manager_class": "focus_rollouts.plugins.verl.FocusManager",
    "algorithm.adv_estimator": "focus",
    "+focus.job": "job.yaml",
}


@functools.cache
def composed(engine):
    with hydra.initialize_config_dir(verl.trainer.config.__path__[0], version_base=None):
        return hydra.compose("ppo_trainer", [f"model_engine={engine}"])


class VerlRecipesTest(Verdicts, unittest.TestCase):
    trainer = "verl"

    def follow(self, recipe, settings):
        settings = PLUG_IN | settings
        config = copy.deepcopy(composed(settings.pop("model_engine", "dp")))
        # As on verl's command line, a key that the config lacks is an error unless it has a plus.
        for name, value in settings.items():
            OmegaConf.update(config, name.lstrip("+"), value, force_add=name.startswith("+"))
        resolved = flat(OmegaConf.to_container(config, resolve=True))
        return rules.follow(resolved, recipe.job_file(), functools.partial(defaults_of, config))

    def recipes(self):
        found = super().recipes()
        if _releases.is_at_least(_releases.VERL[0], (0, 10)):
            return found
        return [
            recipe for recipe in found if "actor_rollout_ref.rollout.topk_log_probs" not in recipe.settings
        ]  # 0.9 has no such key

    def problems(self, recipe, settings):
        problems = super().problems(recipe, settings)
        if recipe.asynchronous and not _releases.is_at_least(_releases.VERL[0], (0, 10)):
            # The verdicts are for verl 0.10. An older one must have this one problem more.
            [upgrade] = [text for text in problems if "upgrade verl" in text]
            problems.remove(upgrade)
        return problems
