"""Reads the defaults of verl's settings from the files in which verl lists them all, one for each training engine."""

from __future__ import annotations

import copy
import pathlib
from collections.abc import Sequence

import verl.trainer.config
from omegaconf import DictConfig, OmegaConf

from .._settings import flat

_ENGINE = "actor_rollout_ref.actor._target_"


def defaults_of(config: DictConfig, names: Sequence[str]) -> dict[str, object]:
    """Returns the values that these settings would have if the user had left them out.

    A default can refer to other settings, so it is resolved among the user's.
    """
    written = _written_defaults(OmegaConf.select(config, _ENGINE))
    found = [name for name in names if name in written]
    reset = copy.deepcopy(config)
    for name in found:
        OmegaConf.update(reset, name, written[name], merge=False)
    resolved = flat(OmegaConf.to_container(reset, resolve=True))
    return {name: resolved[name] for name in found if name in resolved}


def _written_defaults(engine: object) -> dict[str, object]:
    """Returns the unresolved defaults for a class of the actor's config, or none if verl does not list that class."""
    folder = pathlib.Path(verl.trainer.config.__file__).parent
    for file in sorted(folder.glob("_generated_ppo*_trainer.yaml")):
        defaults = OmegaConf.load(file)
        if OmegaConf.select(defaults, _ENGINE) == engine:
            return flat(OmegaConf.to_container(defaults))
    return {}
