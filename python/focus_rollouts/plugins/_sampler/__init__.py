"""An inference server inside the trainer's process. It samples from the model that is being trained."""
