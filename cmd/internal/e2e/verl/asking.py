"""Asks two workers on Ray what keeps them from packs, through a worker group as verl's trainer makes it.

The workers have an engine of an unknown kind, because the real ones need a GPU. It prints their answers as JSON.
"""

import json
from types import SimpleNamespace

import ray
from focus_rollouts.plugins._verl import packs
from loopback import require_loopback
from verl.single_controller.base import Worker
from verl.single_controller.ray import RayClassWithInitArgs, RayResourcePool, RayWorkerGroup
from verl.single_controller.ray.base import create_colocated_worker_cls


class WithEngine(Worker):  # type: ignore[misc, unused-ignore]
    def __init__(self) -> None:
        super().__init__()
        self.actor = SimpleNamespace(engine=object())


if __name__ == "__main__":
    require_loopback()
    ray.init(num_cpus=8, include_dashboard=False, object_store_memory=200_000_000, _node_ip_address="127.0.0.1")
    colocated = create_colocated_worker_cls({"actor_rollout": RayClassWithInitArgs(ray.remote(WithEngine))})
    whole = RayWorkerGroup(RayResourcePool([2], use_gpu=False, max_colocate_count=1), colocated)
    print("answers:", json.dumps(packs._ask(list(whole.spawn({"actor_rollout"}).values()), "obstacles")))
