"""Converts the images in the prompts of verl and slime, which have the form that qwen-vl-utils reads."""

from __future__ import annotations

from collections.abc import Mapping

from ._jobfile import refuse

_RESIZING = ("min_pixels", "max_pixels", "resized_height", "resized_width")


def task_prompt(trainer: str, prompt: object) -> object:
    """Returns a trainer's prompt as the prompt of a task.

    An image that has its bytes is passed as those bytes, and a setting that would resize an image is refused.
    """
    if not isinstance(prompt, list):
        return prompt
    return [_message(trainer, message) for message in prompt]


def _message(trainer: str, message: object) -> object:
    if not isinstance(message, Mapping) or not isinstance(message.get("content"), list):
        return message
    return {**message, "content": [_part(trainer, part) for part in message["content"]]}


def _part(trainer: str, part: object) -> object:
    if not isinstance(part, Mapping) or part.get("type") != "image":
        return part
    advice = "would have no effect: resize the image, or give the setting to the servers and the processor"
    refuse(trainer, {f"{name} of an image in the data {advice}": part.get(name) for name in _RESIZING})
    # verl adds the decoded image to Hugging Face's fields `bytes` and `path`. The task takes the bytes, which need not
    # be encoded again.
    return {"type": "image", "image": part["bytes"]} if part.get("bytes") else part
