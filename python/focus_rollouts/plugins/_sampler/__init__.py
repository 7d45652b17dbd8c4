"""An inference server inside the trainer's process. It samples from the model that is being trained.

Only the plug-in for TRL uses it, through `_trl.sampler`.
"""
