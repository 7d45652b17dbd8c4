"""verl's real FSDP workers in processes of their own. Pipes stand for Ray."""

import dataclasses
import functools
import multiprocessing
import multiprocessing.connection
import os
import pathlib
import pickle
import sys
from collections.abc import Callable, Sequence
from types import SimpleNamespace

import torch
from contract import REFERENCE, Update, key
from focus_rollouts.plugins import _costs
from plugged import without
from test_verl_plugin import KVBatchMeta, Queue
from torch.distributed import fsdp
from transformers import AutoModelForTokenClassification

with without("ray", "transfer_queue", "uvicorn", "fastapi"):
    import cloudpickle
    from omegaconf import DictConfig
    from tensordict import TensorDict
    from verl.utils import model as verl_model
    from verl.utils import tensordict_utils, transferqueue_utils
    from verl.utils.config import omega_conf_to_dataclass
    from verl.workers import engine_workers
    from verl.workers.config import TrainingWorkerConfig
    from verl.workers.engine.fsdp import transformer_impl
    from verl.workers.utils.losses import value_loss

RANKS = 2


def whole(tensor: torch.Tensor) -> torch.Tensor:
    """Joins the shards of all ranks. Those of FSDP1 are flat, and may end in padding."""
    if hasattr(tensor, "full_tensor"):
        return tensor.full_tensor()
    shards = [None] * RANKS
    torch.distributed.all_gather_object(shards, tensor.detach())
    return torch.cat(shards)


def always_pack(_: object) -> None:
    """Runs in a worker. With sequences as short as those of the tests, packs are rarely estimated to be faster."""
    _costs.ON_A_CPU = dataclasses.replace(_costs.ON_A_CPU, gain=0)


def assert_shared(test, logged: dict[str, float], *roles: str) -> None:
    """A right gradient says nothing about packs unless the workers have shared tokens."""
    for role in roles:
        computed, of_sequences = (logged[f"focus/packs/{role}/{name}_tokens"] for name in ("computed", "sequence"))
        test.assertLess(computed, of_sequences, role)


class Recording:
    """Records the rows and the gradient of each step of the optimizer."""

    def watch(self, watched: engine_workers.TrainingWorker) -> None:
        self.watched = watched
        self.batches: list[TensorDict] = []
        self.updates: list[Update] = []
        self.before_updates: list[dict[str, torch.Tensor]] = []
        train_batch = watched.train_batch

        def record_and_train(data: TensorDict) -> TensorDict:
            self.batches.append(data)
            return train_batch(data)

        watched.train_batch = record_and_train
        watched.engine.optimizer.register_step_pre_hook(self.record)

    def record(self, *_: object) -> None:
        data = self.batches[-1]
        trained = [one for one in self.watched.engine.module.parameters() if one.grad is not None]
        gradient = torch.cat([whole(one.grad).flatten() for one in trained])
        self.updates.append(Update(list(map(key, data["input_ids"].unbind(), data["loss_mask"].unbind())), gradient))
        self.before_updates.append(self.weights(None))

    def weights(self, _: None) -> dict[str, torch.Tensor]:
        return {name: whole(one).detach().clone() for name, one in self.watched.engine.module.named_parameters()}

    def weights_before_updates(self, _: None) -> list[dict[str, torch.Tensor]]:
        return self.before_updates

    def recorded(self, _: None) -> list[Update]:
        return self.updates


class Worker(Recording, engine_workers.ActorRolloutRefWorker):
    def __init__(self, config: DictConfig) -> None:
        super().__init__(config, "actor")
        self.kept: dict[int, list[torch.Tensor]] = {}
        has_reference = config.actor.use_kl_loss and not config.model.lora_rank
        if has_reference:
            self.role = "actor_ref"  # verl's own role with both models also starts an inference engine
        self.init_model()
        if has_reference:
            # This multiplies the logits. A hook on lm_head would not, because the fused kernels read only its weights.
            norm = self.ref.engine.module.get_decoder().norm
            norm.register_forward_hook(lambda _, __, hidden: REFERENCE * hidden)
        self.watch(self.actor)

    def keep_weights(self, number: int) -> None:
        """This method and the next stand for those of DetachActorWorker, which need a GPU."""
        self.kept[number] = [one.detach().clone() for one in self.actor.engine.module.parameters()]

    def restore_weights(self, number: int) -> None:
        with torch.no_grad():
            for one, kept in zip(self.actor.engine.module.parameters(), self.kept[number], strict=True):
                one.copy_(kept)


class CriticWorker(Recording, engine_workers.TrainingWorker):
    """Starts as verl's trainer starts a worker of its critic."""

    def __init__(self, config: DictConfig) -> None:
        verl_model.load_valuehead_model = load_without_flash_attention
        critic = omega_conf_to_dataclass(config)
        critic.engine.infer_max_token_len_per_gpu = critic.ppo_infer_max_token_len_per_gpu
        critic.engine.max_token_len_per_gpu = critic.ppo_infer_max_token_len_per_gpu
        super().__init__(
            TrainingWorkerConfig(
                model_type="value_model",
                model_config=critic.model,
                engine_config=critic.engine,
                optimizer_config=critic.optim,
                checkpoint_config=critic.checkpoint,
            )
        )
        self.reset()
        self.set_loss_fn(functools.partial(value_loss, config=critic))
        self.watch(self)


def load_without_flash_attention(local_path, torch_dtype, model_config, trust_remote_code):
    return AutoModelForTokenClassification.from_pretrained(
        local_path, dtype=torch_dtype, config=model_config, attn_implementation="sdpa"
    )


def serve(
    rank: int, start: Callable[[], Recording], store: pathlib.Path, pipe: multiprocessing.connection.Connection
) -> None:
    os.environ.update(
        RANK=str(rank), WORLD_SIZE=str(RANKS), MASTER_ADDR="127.0.0.1", MASTER_PORT="0", GLOO_SOCKET_IFNAME="lo"
    )
    torch.distributed.init_process_group("gloo", store.as_uri(), rank=rank, world_size=RANKS)
    sys.modules["trl"] = None  # verl would import a class that the TRL of the other tests lacks
    transferqueue_utils.BatchMeta = KVBatchMeta
    # These five need a GPU.
    engine_workers.set_numa_affinity = lambda: None
    transformer_impl.load_fsdp_model_to_gpu = lambda *_, **__: None
    transformer_impl.CPUOffloadPolicy = lambda **_: None
    fsdp.CPUOffload = lambda **_: None
    fsdp._init_utils._check_module_states_for_sync_module_states = lambda _: None
    worker = start()
    while True:
        method, argument = pickle.loads(pipe.recv_bytes())
        pipe.send_bytes(pickle.dumps(getattr(worker, method)(argument)))


class WorkerGroup:
    """Stands for verl's group of workers, which gives each rank an equal part of a batch."""

    def __init__(self, start: Callable[[], Recording], queue: Queue, store: pathlib.Path) -> None:
        self._dispatch_info: dict[str, list[object]] = {}
        self.queue = queue
        self.processes = {}
        fork = multiprocessing.get_context("fork")  # it saves each rank the imports
        for rank in range(RANKS):
            near, far = fork.Pipe()
            self.processes[near] = fork.Process(target=serve, args=(rank, start, store, far), daemon=True)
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

    def execute_all_sync(self, method: str, function: Callable[[object], object]) -> list:
        """In verl, each process has one object that holds its workers."""
        return self.call(method, [lambda worker: function(SimpleNamespace(worker_dict={"own": worker}))] * RANKS)

    def run(self, function: Callable[[Recording], object]) -> list:
        """Calls a function in each rank, with its worker."""
        return self.call("execute_with_func_generator", [function] * RANKS)

    def _query_dispatch_info(self, role: str) -> list[object]:
        return self.call("_query_dispatch_info", [role] * RANKS)

    def shares(self, batch: KVBatchMeta) -> list[TensorDict]:
        first = self.queue.fields[batch.keys[0]]
        names = [name for name, value in first.items() if torch.is_tensor(value) and value.dim()]
        names += ["multi_modal_inputs"] if "multi_modal_inputs" in first else []
        if batch.fields is not None:  # the workers do not get a field that was put after the batch was made
            names = [name for name in names if name in batch.fields]
        shares = [self.queue.kv_batch_get(keys, "train", names) for keys in keys_of_ranks(batch)]
        for share in shares:
            for name, value in batch.extra_info.items():
                tensordict_utils.assign_non_tensor_data(share, name, value)
        return shares

    def infer(self, method: str, batch: KVBatchMeta) -> KVBatchMeta:
        for keys, output in zip(keys_of_ranks(batch), self.call(method, self.shares(batch))):
            self.queue.kv_batch_put(keys, "train", output.select("log_probs", "entropy", "values", strict=False))
        return batch

    def weights(self) -> dict[str, torch.Tensor]:
        return self.call("weights", [None] * RANKS)[0]

    def weights_before_updates(self) -> list[dict[str, torch.Tensor]]:
        return self.call("weights_before_updates", [None] * RANKS)[0]

    def updates(self) -> list[Update]:
        steps = zip(*self.call("recorded", [None] * RANKS), strict=True)
        return [Update([one for rank in ranks for one in rank.sequences], ranks[0].gradient) for ranks in steps]


class Ranks(WorkerGroup):
    """The workers of the actor and the reference model."""

    def __init__(self, config: DictConfig, queue: Queue, folder: pathlib.Path) -> None:
        super().__init__(functools.partial(Worker, config), queue, folder / "store")
        self.compute_log_prob = functools.partial(self.infer, "compute_log_prob")
        self.compute_ref_log_prob = functools.partial(self.infer, "compute_ref_log_prob")

    def set_loss_fn(self, loss: object) -> None:
        self.call("set_loss_fn", [loss] * RANKS)

    def update_actor(self, batch: KVBatchMeta) -> TensorDict:
        return self.call("update_actor", self.shares(batch))[0]

    def save_model_to_cpu(self, number: int) -> None:
        self.call("keep_weights", [number] * RANKS)

    def restore_model_from_cpu(self, number: int) -> None:
        self.call("restore_weights", [number] * RANKS)

    def clear_cpu_model(self, number: int) -> None:
        pass

    def save_checkpoint(self, *_: object, **__: object) -> None:
        """The ranks outlive a restart of the trainer, so they need no checkpoint."""

    load_checkpoint = save_checkpoint


class CriticRanks(WorkerGroup):
    """The workers of the critic. They write and read verl's real checkpoints."""

    def __init__(self, config: DictConfig, queue: Queue, store: pathlib.Path) -> None:
        super().__init__(functools.partial(CriticWorker, config), queue, store)

    def infer_batch(self, batch: KVBatchMeta) -> SimpleNamespace:
        self.infer("infer_batch", batch)
        return SimpleNamespace(futures=[])

    def train_mini_batch(self, batch: KVBatchMeta) -> SimpleNamespace:
        output = self.call("train_mini_batch", self.shares(batch))[0]
        return SimpleNamespace(get=lambda: output)

    def save_checkpoint(self, local_path: str, *_: object, **__: object) -> None:
        self.call("save_checkpoint", [local_path] * RANKS)

    def load_checkpoint(self, local_path: str, **_: object) -> None:
        self.call("load_checkpoint", [local_path] * RANKS)


def keys_of_ranks(batch: KVBatchMeta) -> list[list[str]]:
    size = len(batch) // RANKS
    return [batch.keys[start : start + size] for start in range(0, len(batch), size)]
