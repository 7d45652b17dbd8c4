"""An inference server inside the trainer's process. It samples from the model that is being trained.

The plug-in for TRL uses it through `_trl.sampler`. The one for Tinker uses its listener, requests and dialect.
"""
