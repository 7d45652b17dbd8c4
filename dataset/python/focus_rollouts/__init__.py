"""Reads the runs of focus for a trainer.

    from focus_rollouts import Run, trainable, weighted

    for group in Run("runs/quickstart", follow=True).groups():
        for row in filter(trainable, group):
            row["token_ids"], row["logprobs"], weighted(row)
"""

from . import trainers
from .credit import CreditWarning
from .groups import complete, filled
from .row import Row, importance, info, old_logprobs, trainable, weighted, whitened
from .run import Run, RunError

__all__ = ["CreditWarning", "Row", "Run", "RunError", "complete", "filled", "importance", "info", "old_logprobs", "trainable", "trainers", "weighted", "whitened"]
