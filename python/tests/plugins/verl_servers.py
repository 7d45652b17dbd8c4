"""Stand-ins for verl's inference servers and for its sending of weights, around `focus serve`."""

import pathlib
from collections.abc import Callable

from async_servers import Server
from off_policy import Weights


class Sender(Server):
    """Stands for verl's CheckpointEngineManager and its replicas, with their order of abort, load and resume.

    With separate servers, `update_weights` only publishes the weights, as some of verl's backends do.
    """

    def __init__(self, address: str, folder: pathlib.Path, weights: Callable[[], Weights], *, separate: bool) -> None:
        super().__init__(address, folder)
        self.weights, self.separate = weights, separate
        self.replicas = [self]
        self.versions: dict[int, Weights] = {}
        self.published: int | None = None

    async def abort_all_requests(self, *, abort_only: bool) -> None:
        assert abort_only
        self.post("/abort_requests")

    def abort_replicas(self) -> None:
        self.post("/pause?mode=abort")

    def sleep_replicas(self) -> None:
        pass

    def resume_generation_replicas(self) -> None:
        self.post("/resume")

    def update_weights(self, step: int) -> None:
        self.load_published()
        self.versions[step] = self.weights()
        self.published = step
        if not self.separate:
            self.load_published()

    def wait_for_weight_update(self) -> None:
        self.load_published()

    def load_published(self) -> None:
        if self.published is None:
            return
        folder = self.save(self.published, self.versions[self.published])
        self.published = None
        if self.separate:
            self.abort_replicas()
        self.load(folder)
        if self.separate:
            self.resume_generation_replicas()
