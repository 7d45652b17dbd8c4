"""Asks the service what a sampling client samples from. The SDK's private names are read only here (tinker 0.43.0)."""

from __future__ import annotations

import json
import os
import pathlib
from typing import NamedTuple

import tinker

_NO_PATH = (
    "the service names no saved checkpoint for this sampling client. Make the client with "
    "create_sampling_client(model_path=trainer.save_weights_for_sampler(NAME).result().path). "
    "For a base model or an unnamed snapshot, name the weights with version=. "
    "A client of the kind 'inflight' cannot be used, because its weights change during a reply"
)


class Checkpoint(NamedTuple):
    """Weights that never change, with the client that samples from them."""

    name: str
    client: tinker.SamplingClient


def checkpoint_of(client: tinker.SamplingClient | tinker.APIFuture[tinker.SamplingClient], version: str) -> Checkpoint:
    """Names the weights of a client by their path, unless the user has given a version."""
    ready = client.result() if isinstance(client, tinker.APIFuture) else client
    if not isinstance(ready, tinker.SamplingClient):
        raise TypeError(f"client: this is a {type(ready).__name__}. Pass what create_sampling_client returns")
    name = version or ready._get_sampler_submit().result().model_path
    if not name:
        raise ValueError(_NO_PATH)
    return Checkpoint(name, ready)


def served_models(client: tinker.SamplingClient) -> list[tinker.types.SupportedModel]:
    """Returns the service's models. It raises an error if there is only one, and the client names another."""
    try:
        served = list(tinker.RestClient(client.holder).get_server_capabilities().result().supported_models)
    except tinker.APIStatusError:  # With `window`, sampling needs no such list.
        return []
    model = client.get_base_model()
    # SkyRL's server accepts any name, and samples from its one model. A longer list may omit variants of a model.
    if len(served) == 1 and (only := served[0].model_name) and only != model:
        raise ValueError(f"client: its base model is {model}, but the server has only {only}. Use that name")
    return served


def window_of(model: str, served: list[tinker.types.SupportedModel]) -> int:
    """Returns the context length that the service allows, which can be less than the model's own."""
    for one in served:
        if one.model_name == model and one.max_context_length:
            return int(one.max_context_length)
    raise ValueError(f"window: the service does not tell the context length of {model}. Pass it, as in window=32768")


def tokenizer_of(model: str, given: str | os.PathLike[str] | None) -> str:
    """Returns the given tokenizer, or else the folder of the base model or its name on Hugging Face."""
    if given:
        files = [pathlib.Path(folder, "tokenizer.json") for folder in (model, given)]
        if all(map(os.path.isfile, files)) and _vocabulary(files[0]) != _vocabulary(files[1]):
            raise ValueError(f"tokenizer: {given} has other token ids than the base model {model}. Remove it")
        return os.fspath(given)
    if os.path.isdir(model):
        return model
    # The service has variants of a model, such as ORG/MODEL:peft:131072 and ORG/MODEL/VARIANT.
    return "/".join(model.partition(":")[0].split("/")[:2])


def _vocabulary(file: pathlib.Path) -> object:
    return json.loads(file.read_bytes()).get("model", {}).get("vocab")
