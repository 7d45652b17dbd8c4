"""Begins or continues a training on SkyRL 0.5.0's server."""

import os
from collections.abc import Callable

import httpx
import tinker


def connect() -> tinker.ServiceClient:
    """Returns a client that has reached the server."""
    try:
        service = tinker.ServiceClient()
        service.get_server_capabilities()
    except tinker.NotFoundError as error:
        advice = "From 0.44 on, the SDK begins with a request that it lacks. Run: pip install tinker==0.43.0"
        raise SystemExit(f"tinker {tinker.__version__} cannot use this server ({error}). {advice}") from None
    return service


def clean_trainer(create: Callable[[], tinker.TrainingClient], path: str | None) -> tinker.TrainingClient:
    """Returns a client of `create` without a gradient. It has the weights and the optimizer state of path, if given.

    If a process dies before its `optim_step`, the server keeps the gradient, and adds it to the first step of the next
    client that gets this adapter. Only a step clears it. That step would change the optimizer's state, and the server
    loads a state only as a client's first request. So a client that is thrown away takes the step.
    """
    first = create()
    first.optim_step(tinker.AdamParams(learning_rate=0)).result()
    unload(first)
    trainer = create()  # gets the lowest free adapter: the same one, unless the server has freed another just now
    if path:
        # The server refuses the SDK's own request with status 422. It wants the one that older releases sent.
        _ask("load_weights", model_id=trainer.model_id, path=path, optimizer=True)
    return trainer


def unload(trainer: tinker.TrainingClient) -> None:
    """Frees a client's adapter, as the server does five minutes after its process has ended."""
    _ask("unload_model", model_id=trainer.model_id)


def _ask(route: str, **body: object) -> None:
    key = {"X-API-Key": os.environ["TINKER_API_KEY"]}
    with httpx.Client(base_url=os.environ["TINKER_BASE_URL"], headers=key, timeout=None) as server:
        answer = server.post(f"api/v1/{route}", json=body)
        if answer.is_success:
            request = {"request_id": answer.json()["request_id"]}
            answer = server.post("api/v1/retrieve_future", json=request)
            while answer.status_code == httpx.codes.REQUEST_TIMEOUT:  # the server is still busy
                answer = server.post("api/v1/retrieve_future", json=request)
        if not answer.is_success:
            raise RuntimeError(f"SkyRL's server has refused {route} with {body}: {answer.text}")
