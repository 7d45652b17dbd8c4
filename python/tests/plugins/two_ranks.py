"""Runs a training of TRL in two processes, on real gloo."""

import multiprocessing
import os
import pathlib
from collections.abc import Callable

import torch
from accelerate.state import AcceleratorState

CONFIG = {"ddp_backend": "gloo", "ddp_find_unused_parameters": False}


def run(folder: pathlib.Path, train: Callable[[], object]) -> None:
    def rank(number: int) -> None:
        os.environ.update(
            RANK=str(number),
            LOCAL_RANK=str(number),
            WORLD_SIZE="2",
            LOCAL_WORLD_SIZE="2",
            MASTER_ADDR="127.0.0.1",
            GLOO_SOCKET_IFNAME="lo",
        )
        # After a fork, torch makes its pool anew, which is not safe from several threads.
        os.environ["HF_DEACTIVATE_ASYNC_LOAD"] = "1"
        torch.set_num_threads(1)
        AcceleratorState._reset_state(reset_partial_state=True)
        torch.distributed.init_process_group("gloo", f"file://{folder}/ranks", rank=number, world_size=2)
        train()

    fork = multiprocessing.get_context("fork")
    ranks = [fork.Process(target=rank, args=(number,), daemon=True) for number in range(2)]
    for process in ranks:
        process.start()
    for number, process in enumerate(ranks):
        process.join(300)
        assert process.exitcode == 0, f"rank {number} has the exit code {process.exitcode}"
