"""Runs jobs of focus for a trainer (see `Job`), and reads their runs.

from focus_rollouts import Run, trainable, weighted

for group in Run("runs/quickstart", follow=True).groups():
    for row in filter(trainable, group):
        row["token_ids"], row["logprobs"], weighted(row)
"""

from . import context, scoring, search, trainers
from ._drift import check_logprobs
from ._play import play
from ._protocol._wire import JobError, NoScoreError, NoTasksLeft
from ._rows._group import Group
from ._rows._pictures import pictures
from ._rows._versions import token_versions
from .aio import AsyncJob
from .batch import Batch
from .context import AppendOnly, ContextTools, Segments, Summarize
from .credit import CreditWarning
from .critic import gae
from .evaluation import Evaluation
from .groups import complete, filled
from .job import Job
from .named import Sets, arrays
from .outside import Rollout
from .packing import Pack, pack
from .row import Row, importance, info, old_logprobs, trainable, weighted, whitened
from .run import Run, RunError
from .scoring import Episode

__version__ = "0.9.0"
__all__ = [
    "AppendOnly",
    "AsyncJob",
    "Batch",
    "ContextTools",
    "CreditWarning",
    "Episode",
    "Evaluation",
    "Group",
    "Job",
    "JobError",
    "NoScoreError",
    "NoTasksLeft",
    "Pack",
    "Rollout",
    "Row",
    "Run",
    "RunError",
    "Segments",
    "Sets",
    "Summarize",
    "arrays",
    "check_logprobs",
    "complete",
    "context",
    "filled",
    "gae",
    "importance",
    "info",
    "old_logprobs",
    "pack",
    "pictures",
    "play",
    "scoring",
    "search",
    "token_versions",
    "trainable",
    "trainers",
    "weighted",
    "whitened",
]
