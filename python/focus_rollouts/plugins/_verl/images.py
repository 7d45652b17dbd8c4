"""Finds images in verl's datasets that its servers cannot take. The job sees a task only in the step that trains it."""

from __future__ import annotations

import importlib.metadata
import re
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from .._jobfile import JobFile

if TYPE_CHECKING:
    from verl.trainer.ppo.v1.trainer_base import PPOTrainer

# Servers up to these releases take no images from focus. vLLM's route lacks `content_parts`, and SGLang cannot return
# the ids of its prompt.
_TOO_OLD = {"vllm": (0, 24, 0), "sglang": (0, 5, 12)}


def image_problems(trainer: PPOTrainer, file: JobFile) -> dict[str, object]:
    """Returns a problem for `refuse` for each dataset with images that the installed server is too old for.

    Uncertain cases are left to the job, which asks the servers.
    """
    server = _server_without_images(trainer.config.actor_rollout_ref.rollout.get("name", ""))
    if not server or file.ignores_media:
        return {}
    plan = trainer.config.trainer
    datasets = {}  # With data.custom_dataloader, the trainer has none.
    if not (plan.val_before_train and plan.val_only):
        datasets["data.train_files"] = getattr(trainer, "train_dataset", None)
    if plan.val_before_train or plan.test_freq > 0:
        datasets["data.val_files"] = getattr(trainer, "val_dataset", None)
    advice = "remove those rows, set `tasks.ignore_media: true` in the job to use only their text, or train with TRL's FocusTrainer"
    return {
        f"{key} has images, and the installed {server} is too old for them: {advice}": _has_images(dataset)
        for key, dataset in datasets.items()
    }


def _server_without_images(name: str) -> str | None:
    """Returns the name and the version of the installed server, if that release takes no images from focus."""
    if name not in _TOO_OLD:
        return None
    try:
        version = importlib.metadata.version(name)
    except importlib.metadata.PackageNotFoundError:
        return None
    # A build from source, such as 0.1.dev5, can be of any age.
    release = re.fullmatch(r"(\d+)\.(\d+)\.(\d+)(?:\.post\d+)?(?:\+.*)?", version)
    if release and tuple(map(int, release.groups())) <= _TOO_OLD[name]:
        return f"{name} {version}"
    return None


def _has_images(dataset: Any) -> bool:
    if type(dataset).__module__ != "verl.utils.dataset.rl_dataset":
        return False  # the class of data.custom_cls may make any prompt from a row
    table = dataset.dataframe
    columns = [name for name in (dataset.image_key, dataset.prompt_key) if name in table.column_names]
    return any(
        row.get(dataset.image_key) or any(map(_shows_image, row[dataset.prompt_key]))
        for row in table.select_columns(columns)
    )


def _shows_image(message: object) -> bool:
    content = message.get("content") if isinstance(message, Mapping) else None
    parts = content if isinstance(content, list) else ()
    return any(isinstance(part, Mapping) and part.get("type") in ("image", "image_url") for part in parts)
