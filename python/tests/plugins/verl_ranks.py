"""verl's real FSDP workers in processes of their own. Pipes stand for Ray."""

import functools
import multiprocessing
import multiprocessing.connection
import os
import pathlib
import pickle
import sys
from collections.abc import Sequence

import torch
from contract import REFERENCE, Update, key
from plugged import without
from test_verl_plugin import KVBatchMeta, Queue

with without("ray", "transfer_queue", "uvicorn", "fastapi"):
    import cloudpickle
    from omegaconf import DictConfig
    from tensordict import TensorDict
    from verl.utils import tensordict_utils, transferqueue_utils
    from verl.workers import engine_workers
    from verl.workers.engine.fsdp import transformer_impl

RANKS = 2


class Worker(engine_workers.ActorRolloutRefWorker):
    """Records the rows and the gradient of each step of the optimizer."""

    def watch(self) -> None:
        self.batches: list[TensorDict] = []
        self.updates: list[Update] = []
        self.before_updates: list[dict[str, torch.Tensor]] = []
        self.kept: dict[int, list[torch.Tensor]] = {}
        train_batch = self.actor.train_batch

        def record_and_train(data: TensorDict) -> TensorDict:
            self.batches.append(data)
            return train_batch(data)

        self.actor.train_batch = record_and_train
        self.actor.engine.optimizer.register_step_pre_hook(self.record)

    def record(self, *_: object) -> None:
        data = self.batches[-1]
        gradient = torch.cat([one.grad.full_tensor().flatten() for one in self.actor.engine.module.parameters()])
        self.updates.append(Update(list(map(key, data["input_ids"].unbind(), data["loss_mask"].unbind())), gradient))
        self.before_updates.append(self.weights(None))

    def weights(self, _: None) -> dict[str, torch.Tensor]:
        return {name: one.full_tensor().detach().clone() for name, one in self.actor.engine.module.named_parameters()}

    def weights_before_updates(self, _: None) -> list[dict[str, torch.Tensor]]:
        return self.before_updates

    def keep_weights(self, number: int) -> None:
        """This method and the next stand for those of DetachActorWorker, which need a GPU."""
        self.kept[number] = [one.detach().clone() for one in self.actor.engine.module.parameters()]

    def restore_weights(self, number: int) -> None:
        with torch.no_grad():
            for one, kept in zip(self.actor.engine.module.parameters(), self.kept[number], strict=True):
                one.copy_(kept)

    def recorded(self, _: None) -> list[Update]:
        return self.updates


def serve(rank: int, config: DictConfig, store: pathlib.Path, pipe: multiprocessing.connection.Connection) -> None:
    os.environ.update(
        RANK=str(rank), WORLD_SIZE=str(RANKS), MASTER_ADDR="127.0.0.1", MASTER_PORT="0", GLOO_SOCKET_IFNAME="lo"
    )
    torch.distributed.init_process_group("gloo", store.as_uri(), rank=rank, world_size=RANKS)
    sys.modules["trl"] = None  # verl would import a class that the TRL of the other tests lacks
    transferqueue_utils.BatchMeta = KVBatchMeta
    # These three need a GPU.
    engine_workers.set_numa_affinity = lambda: None
    transformer_impl.load_fsdp_model_to_gpu = lambda *_, **__: None
    transformer_impl.CPUOffloadPolicy = lambda **_: None
    worker = Worker(config, "actor")
    if config.actor.use_kl_loss:
        worker.role = "actor_ref"  # verl's own role with both models also starts an inference engine
    worker.init_model()
    if config.actor.use_kl_loss:
        # This multiplies the logits. A hook on lm_head would not, because the fused kernels read only its weights.
        worker.ref.engine.module.model.norm.register_forward_hook(lambda _, __, hidden: REFERENCE * hidden)
    worker.watch()
    # A machine that only trains need not have focus.
    sys.modules.update({name: None for name in sys.modules if name.startswith("focus_rollouts")})
    while True:
        method, argument = pickle.loads(pipe.recv_bytes())
        pipe.send_bytes(pickle.dumps(getattr(worker, method)(argument)))


class Ranks:
    """Stands for verl's group of workers, which gives each rank an equal part of a batch."""

    def __init__(self, config: DictConfig, queue: Queue, folder: pathlib.Path) -> None:
        self._dispatch_info: dict[str, list[object]] = {}
        self.queue = queue
        self.processes = {}
        self.compute_log_prob = functools.partial(self.infer, "compute_log_prob")
        self.compute_ref_log_prob = functools.partial(self.infer, "compute_ref_log_prob")
        fork = multiprocessing.get_context("fork")  # it saves each rank the imports
        for rank in range(RANKS):
            near, far = fork.Pipe()
            self.processes[near] = fork.Process(target=serve, args=(rank, config, folder / "store", far), daemon=True)
            self.processes[near].start()
            far.close()

    def close(self) -> None:
        for process in self.processes.values():
            process.kill()
            process.join()

    def call(self, method: str, arguments: Sequence[object]) -> list:
        for pipe, argument in zip(self.processes, arguments, strict=True):
            pipe.send_bytes(cloudpickle.dumps((method, argument)))
        return [pickle.loads(pipe.recv_bytes()) for pipe in self.processes]

    def _query_dispatch_info(self, role: str) -> list[object]:
        return self.call("_query_dispatch_info", [role] * RANKS)

    def shares(self, batch: KVBatchMeta) -> list[TensorDict]:
        first = self.queue.fields[batch.keys[0]]
        names = [name for name, value in first.items() if torch.is_tensor(value) and value.dim()]
        if batch.fields is not None:  # the workers do not get a field that was put after the batch was made
            names = [name for name in names if name in batch.fields]
        shares = [self.queue.kv_batch_get(keys, "train", names) for keys in keys_of_ranks(batch)]
        for share in shares:
            for name, value in batch.extra_info.items():
                tensordict_utils.assign_non_tensor_data(share, name, value)
        return shares

    def infer(self, method: str, batch: KVBatchMeta) -> KVBatchMeta:
        for keys, output in zip(keys_of_ranks(batch), self.call(method, self.shares(batch))):
            self.queue.kv_batch_put(keys, "train", output.select("log_probs", "entropy", strict=False))
        return batch

    def set_loss_fn(self, loss: object) -> None:
        self.call("set_loss_fn", [loss] * RANKS)

    def update_actor(self, batch: KVBatchMeta) -> TensorDict:
        return self.call("update_actor", self.shares(batch))[0]

    def weights(self) -> dict[str, torch.Tensor]:
        return self.call("weights", [None] * RANKS)[0]

    def weights_before_updates(self) -> list[dict[str, torch.Tensor]]:
        return self.call("weights_before_updates", [None] * RANKS)[0]

    def save_model_to_cpu(self, number: int) -> None:
        self.call("keep_weights", [number] * RANKS)

    def restore_model_from_cpu(self, number: int) -> None:
        self.call("restore_weights", [number] * RANKS)

    def clear_cpu_model(self, number: int) -> None:
        pass

    def save_checkpoint(self, *_: object, **__: object) -> None:
        """The ranks outlive a restart of the trainer, so they need no checkpoint."""

    load_checkpoint = save_checkpoint

    def updates(self) -> list[Update]:
        steps = zip(*self.call("recorded", [None] * RANKS), strict=True)
        return [Update([one for rank in ranks for one in rank.sequences], ranks[0].gradient) for ranks in steps]


def keys_of_ranks(batch: KVBatchMeta) -> list[list[str]]:
    size = len(batch) // RANKS
    return [batch.keys[start : start + size] for start in range(0, len(batch), size)]
