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
    reset = copy.deepcopy(config)
    found = []
    for key, default in written.items():
        # One reference can be the default of a whole section, as that of rollout.mtp is.
        if within := [name for name in names if name == key or name.startswith(f"{key}.")]:
            OmegaConf.update(reset, key, default, merge=False)
            found += within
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
