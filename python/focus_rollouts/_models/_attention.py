"""The kind of attention of a model, which transformers keeps in a private attribute of its config."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from transformers import PreTrainedConfig

SETTING = "_attn_implementation"


def of(config: PreTrainedConfig) -> str:
    """Returns a name such as sdpa."""
    return str(getattr(config, SETTING, "an unknown kind of attention"))


@contextlib.contextmanager
def replaced(config: PreTrainedConfig, name: str) -> Iterator[None]:
    usual = getattr(config, SETTING)
    try:
        setattr(config, SETTING, name)
        yield
    finally:
        setattr(config, SETTING, usual)
