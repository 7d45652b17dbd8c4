"""Turns the trainer's prompts into tasks."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from .._jobfile import JobFile
from .._prompts import task_prompt
from .trainer import TheirSample, Trainer


def for_training(trainer: Trainer, file: JobFile, places: Sequence[TheirSample]) -> dict[str, Any]:
    """Returns the task for the samples that the data source has given for one prompt."""
    first = places[0]
    return _task(trainer, file, first.prompt, first.label, first.metadata)


def for_evaluation(trainer: Trainer, file: JobFile, dataset: Any) -> list[dict[str, Any]]:
    """Returns the tasks of an `EvalDatasetConfig`."""
    media = getattr(dataset, "multimodal_keys", None) or trainer.args.multimodal_keys
    tasks = []
    for row in trainer.imported.read_file(dataset.path):
        key = dataset.input_key
        prompt = trainer.imported.build_messages(row, key, True, media) if media else row[key]
        tools = {"tools": row[dataset.tool_key]} if dataset.tool_key in row else {}
        metadata = dataset.inject_metadata(row.get(dataset.metadata_key)) | tools
        tasks.append(_task(trainer, file, prompt, row.get(dataset.label_key), metadata))
    return tasks


def _task(
    trainer: Trainer, file: JobFile, prompt: object, label: object, metadata: Mapping[str, object]
) -> dict[str, Any]:
    """Returns the task for one prompt.

    Each key of the metadata also becomes a column. A solved conversation for a reverse curriculum stays only in the
    place that the job names, because the job hides it only there.
    """
    solved = {str(start.get("column")) for start in file.starts}
    columns = {key: value for key, value in metadata.items() if f"metadata.{key}" not in solved}
    return {
        **columns,
        "prompt": task_prompt(trainer.name, prompt),
        "metadata": {key: value for key, value in metadata.items() if key not in solved},
    } | ({} if label is None else {"label": label})
