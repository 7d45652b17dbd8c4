"""SkyRL's real FSDP policy workers in processes of their own. Pipes stand for Ray, and the CPU for CUDA."""

import multiprocessing
import multiprocessing.connection
import os
import pathlib
import pickle
from collections.abc import Sequence

import torch
from contract import Update
from plugged import without
from test_skyrl_updates import Workers, keys_of
from torch.distributed import device_mesh

with without("ray", "loguru", "jaxtyping", "flash_attn"):
    from skyrl.backends.skyrl_train.distributed import fsdp_utils
    from skyrl.backends.skyrl_train.distributed.dispatch import WorkerOutput
    from skyrl.backends.skyrl_train.workers.fsdp.fsdp_worker import FSDPPolicyWorkerBase

RANKS = 2
ON_THE_CPU = [
    "generator.sampling_params.temperature=1.0",
    "trainer.flash_attn=false",
    "trainer.remove_microbatch_padding=false",  # it needs flash-attn
    "trainer.gradient_checkpointing=false",
    "trainer.micro_forward_batch_size_per_gpu=4",
    "trainer.micro_train_batch_size_per_gpu=4",
    "trainer.algorithm.use_kl_loss=false",  # SkyRL averages it in its own way, of which the plug-in warns
    "trainer.policy.fsdp_config.mixed_precision.param_dtype=fp32",
    "trainer.policy.optimizer_config.max_grad_norm=1000000000.0",
]


class Worker(FSDPPolicyWorkerBase):
    def step(self) -> torch.Tensor:
        """Takes a step, and returns the gradient that the optimizer has got."""
        parts = []

        def record(*_: object) -> None:
            parts.extend(one.grad.full_tensor().flatten() for one in self.model.parameters())

        with self.optimizer.register_step_pre_hook(record):
            self.optim_step()
        return torch.cat(parts)

    def weights(self) -> dict[str, torch.Tensor]:
        return {name: one.full_tensor().detach().clone() for name, one in self.model.model.named_parameters()}


def use_the_cpu() -> None:
    """SkyRL has no setting for its device, and names CUDA in these places."""
    usual = device_mesh.init_device_mesh
    device_mesh.init_device_mesh = lambda _, **layout: usual("cpu", **layout)
    fsdp_utils.init_device_mesh = device_mesh.init_device_mesh
    torch.cuda.current_device = lambda: torch.device("cpu")
    torch.cuda.set_device = lambda _: None
    torch.Tensor.cuda = torch.Tensor.cpu
    empty = torch.empty
    torch.empty = lambda *size, device=None, **more: empty(*size, device="cpu" if device == "cuda" else device, **more)


def serve(rank: int, config: object, store: pathlib.Path, pipe: multiprocessing.connection.Connection) -> None:
    os.environ["GLOO_SOCKET_IFNAME"] = "lo"
    torch.distributed.init_process_group("gloo", store.as_uri(), rank=rank, world_size=RANKS)
    use_the_cpu()
    unused = {"master_addr": "127.0.0.1", "master_port": 1}  # the group of processes exists already
    worker = Worker(cfg=config, world_size=RANKS, rank=rank, local_rank=rank, sequence_parallel_size=1, **unused)
    worker.init_worker_process_group()
    worker.init_model(config.policy.model.path, num_training_steps=2)
    while True:
        method, *arguments = pickle.loads(pipe.recv_bytes())
        pipe.send_bytes(pickle.dumps(getattr(worker, method)(*arguments)))


class Ranks(Workers):
    """Stands for SkyRL's `WorkerDispatch`."""

    def __init__(self, config: object, folder: pathlib.Path) -> None:
        self.sequences, self.updates = [], []
        self.processes = {}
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

    def call(self, method: str, *arguments: Sequence[object]) -> list:
        """Each of the arguments has a value for each rank."""
        for pipe, *own in zip(self.processes, *arguments, strict=True):
            pipe.send_bytes(pickle.dumps((method, *own)))
        return [pickle.loads(pipe.recv_bytes()) for pipe in self.processes]

    def weights(self) -> dict[str, torch.Tensor]:
        return self.call("weights")[0]

    def get_lcm_dp_size(self) -> int:
        return RANKS

    def forward_from_staged(self, _: str, chunks: list) -> WorkerOutput:
        rows = [row for output in self.call("forward", chunks) for row in output.loss_fn_outputs]
        return WorkerOutput(loss_fn_outputs=rows, metrics={})

    def forward_backward_from_staged(self, _: str, chunks: list) -> WorkerOutput:
        self.sequences += [one for chunk in chunks for one in keys_of(chunk)]
        return self.call("forward_backward", chunks)[0]

    def optim_step(self, _: str) -> None:
        self.updates.append(Update(self.sequences, self.call("step")[0]))
        self.sequences = []
