"""Stand-ins for what SkyRL's `WorkerDispatch.save_weights_for_sampler` calls, around `focus serve`."""

import json
import pathlib
import shutil
from collections.abc import Callable

import safetensors.torch
from async_servers import Server
from off_policy import Weights
from plugged import MODEL


def untied_model(folder: pathlib.Path) -> str:
    """Returns a copy of the model with an output layer of its own. SkyRL's workers untie it on a CPU."""
    shutil.copytree(MODEL, folder)
    config = json.loads((folder / "config.json").read_text())
    (folder / "config.json").write_text(json.dumps(config | {"tie_word_embeddings": False}))
    weights = safetensors.torch.load_file(f"{MODEL}/model.safetensors")
    weights["lm_head.weight"] = weights["model.embed_tokens.weight"].clone()
    safetensors.torch.save_file(weights, folder / "model.safetensors", {"format": "pt"})
    return str(folder)


class Sender(Server):
    """Stands for SkyRL's client of the servers, and for its group of workers when they send their weights.

    weights: returns the version and the weights of the workers.
    """

    def __init__(self, address: str, folder: pathlib.Path, model: str, weights: Callable[[], tuple[int, Weights]]):
        super().__init__(address, folder, model)
        self.weights = weights
        self.versions: dict[int, Weights] = {}

    async def pause_generation(self) -> None:
        self.post("/pause?mode=keep&clear_cache=false")

    async def resume_generation(self) -> None:
        self.post("/resume")

    def increment_weight_version(self) -> None:
        pass

    def async_run_ray_method(self, _: str, method: str, *__: object, **___: object) -> list[object]:
        assert method == "broadcast_to_inference_engines"
        version, self.versions[version] = self.weights()
        self.send(version)
        return []

    def send(self, version: int) -> None:
        self.load(self.save(version, self.versions[version]))
