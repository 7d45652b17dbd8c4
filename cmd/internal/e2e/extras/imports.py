"""Imports what the given extras are for, as in `imports.py verl,hf`. An import that tries to start Ray fails."""

import importlib
import importlib.util
import sys
from unittest import mock

MODULES = {
    "hf": ["focus_rollouts.hf", "PIL.Image", "transformers.models.qwen2.modeling_qwen2"],
    "peft": ["peft"],
    "skyrl": ["focus_rollouts.plugins.skyrl"],
    "tinker": ["focus_rollouts.trainers", "focus_rollouts.plugins.tinker"],
    "trl": ["focus_rollouts.plugins.trl"],
    "verl": ["focus_rollouts.plugins.verl", "verl.trainer.main_ppo"],
    "vllm": ["vllm.sampling_params"],
}

if importlib.util.find_spec("ray"):
    # Ray's own functions call this too, when they need a cluster.
    mock.patch("ray.init", side_effect=SystemExit("an import has tried to start Ray")).start()
for extra in sys.argv[1].split(","):
    for module in ["focus_rollouts", *MODULES[extra]]:
        importlib.import_module(module)
