"""Loads a saved training on SkyRL's server.

SkyRL 0.5.0 wants the request that older releases of the SDK sent, and refuses that of tinker 0.43.0 with status 422.
"""

import os

import httpx
import tinker


def load(trainer: tinker.TrainingClient, path: str) -> None:
    """Gives a new training client the weights and the optimizer state that `save_state` has stored at path."""
    with httpx.Client(base_url=os.environ["TINKER_BASE_URL"], timeout=None) as server:
        answer = server.post(
            "api/v1/load_weights", json={"model_id": trainer.model_id, "path": path, "optimizer": True}
        )
        if answer.is_success:
            request = {"request_id": answer.json()["request_id"]}
            answer = server.post("api/v1/retrieve_future", json=request)
            while answer.status_code == httpx.codes.REQUEST_TIMEOUT:  # the server is still busy
                answer = server.post("api/v1/retrieve_future", json=request)
        if not answer.is_success:
            raise RuntimeError(f"SkyRL's server has not loaded {path}: {answer.text}")
