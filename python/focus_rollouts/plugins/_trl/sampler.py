"""Decides whether the trainer's own model samples, and serves it to the job."""

from __future__ import annotations

import contextlib
import os
import resource
import shlex
import socket
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from accelerate.utils import gather_object

from .._jobfile import _OF_ANY_KIND, JobFile
from .._sampler.requests import Engine
from .._sampler.server import Server
from .._sampler.transformers import TransformersEngine
from .._sampler.vllm import VllmEngine
from . import internals
from .peers import Peers

if TYPE_CHECKING:
    from peft import PeftModel
    from transformers import PreTrainedModel
    from trl import GRPOConfig, GRPOTrainer

_USUAL_CONNECTIONS = 512
_USE_A_SERVER = (
    "Set use_vllm=True and vllm_mode='server', and start the server on a GPU that the trainer does not use (`focus new trl` writes a recipe):\n"
    "    CUDA_VISIBLE_DEVICES=0 VLLM_SERVER_DEV_MODE=1 vllm serve {model} --host 127.0.0.1 --port 8000 --gpu-memory-utilization 0.8 "
    """--weight-transfer-config '{{"backend": "nccl"}}' --logprobs-mode processed_logprobs --generation-config vllm --enable-scale-out"""
)
_USE_THE_CPU = "Or sample on the CPU, with set={'policy.kind': 'local'}"


def names_policy(file: JobFile) -> bool:
    """Says whether the job chooses its own policy.

    Keys that apply to any policy, such as the context length and the chat template, do not count as a choice.
    """
    return bool(file.section("policy").keys() - {*_OF_ANY_KIND})


def samples_itself(args: GRPOConfig, file: JobFile, workers: object) -> bool:
    return _is_default(args, file) and not any(_obstacles("", args, file, workers).values())


def sampler_problems(
    model: str | PreTrainedModel | PeftModel, args: GRPOConfig, file: JobFile, workers: object
) -> dict[str, object]:
    """Returns why nothing can sample, for `refuse`. A job file without vLLM can always use the local engine."""
    if not _is_default(args, file) or not args.use_vllm and file.path != os.devnull:
        return {}
    name = os.fspath(model) if isinstance(model, (str, os.PathLike)) else getattr(model, "name_or_path", "")
    return _obstacles(name or "MODEL", args, file, workers)


def _is_default(args: GRPOConfig, file: JobFile) -> bool:
    return bool(args.vllm_mode == "colocate") if args.use_vllm else not names_policy(file)


def _obstacles(model: str, args: GRPOConfig, file: JobFile, workers: object) -> dict[str, object]:
    server = _USE_A_SERVER.format(model=shlex.quote(model))
    found = {
        f"the trainer's own model samples only on one machine, and this training has several. {server}": has_several_machines(
            args
        ),
        f"workers cannot reach the trainer's own model. {server}\n    Change --host to an address that they can reach": workers,
    }
    if args.use_vllm:
        divided = args.vllm_tensor_parallel_size > 1
        return found | {
            f"each rank needs a whole colocated vLLM: set vllm_tensor_parallel_size=1, or use a server. {server}": divided
        }
    sharded = (
        args.fsdp
        or os.environ.get("ACCELERATE_USE_FSDP") == "true"
        or getattr(args.deepspeed_plugin, "zero_stage", 0) == 3
    )
    return found | {
        f"the transformers model cannot sample under FSDP or ZeRO-3: set use_vllm=True, or use a server. {server}": sharded,
        # The limits on the temperature and on top_k come from vLLM's API, which the trainer's own model imitates.
        f"the trainer's own model needs a temperature from 0.01 to 2. {_USE_THE_CPU}": args.temperature
        and not 0.01 <= args.temperature <= 2,
        f"the trainer's own model records a sampling mask only with top_k: set it. {_USE_THE_CPU}": "sampling_mask"
        in file.arrays
        and (args.top_k or 0) < 1,
    }


def has_several_machines(args: GRPOConfig) -> bool:
    if local := os.environ.get("LOCAL_WORLD_SIZE"):  # accelerate and torchrun set it
        return bool(int(local) < args.world_size)
    return args.world_size > 1 and len(set(gather_object([socket.gethostname()]))) > 1


class Sampler:
    """Serves the model of a `GRPOTrainer`, or its colocated vLLM. Each rank is one replica, which starts when it is first needed."""

    def __init__(self, trainer: GRPOTrainer, file: JobFile) -> None:
        self._trainer = trainer
        self._file = file
        self._server: Server | None = None
        self._other_urls: list[str] = []

    @contextlib.contextmanager
    def serving_with(self, peers: Peers) -> Iterator[None]:
        """Lets the model on each rank sample for the job of the main process, within a block.

        All ranks must call it.
        """
        server = self._started()
        server.key = peers.exchange(server.key)[0]  # A job has one API key for all replicas.
        with self.serving():
            self._other_urls = peers.exchange(server.url)[1:]
            yield

    def keys(self, tokenizer: str) -> dict[str, Any]:
        """Returns the job keys that make the servers of all ranks the policy.

        tokenizer: the folder of the tokenizer.
        """
        args = self._trainer.args
        keys = self._file.served([self._started().url, *self._other_urls], tokenizer, args.chat_template_kwargs)
        connections = max(_USUAL_CONNECTIONS, args.generation_batch_size)
        files, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
        # The jobs for training and for evaluation each keep their connections open, so each gets a third of the limit.
        if files != resource.RLIM_INFINITY:
            connections = min(connections, files // 3)
        # Requests get no timeout, because one may wait for any time, such as while a reward is stopped at a breakpoint.
        keys["policy"] |= {
            "api_key_env": self._variable(),
            "admin_key_env": "",
            "connections": connections,
            "cache_tokens": "off",
            "generate_timeout": "0s",
        }
        return keys

    @contextlib.contextmanager
    def serving(self) -> Iterator[None]:
        """Lets the model sample within a block.

        A job that starts within the block gets the server's API key from the environment.
        """
        server = self._started()
        with contextlib.ExitStack() as stack:
            if self._trainer.use_vllm and self._trainer.vllm_generation.enable_sleep_mode:
                internals.wake(self._trainer.vllm_generation)
                stack.callback(internals.sleep, self._trainer.vllm_generation)
            os.environ[self._variable()] = server.key
            stack.callback(os.environ.pop, self._variable(), None)
            stack.enter_context(server.serving())
            yield

    def close(self) -> None:
        if self._server:
            self._server.close()
        self._server = None

    def _variable(self) -> str:
        return f"FOCUS_SAMPLER_{self._started().port}_KEY"

    def _started(self) -> Server:
        if not self._server:
            tokenizer = internals.Internals(self._trainer).tokenizer
            self._server = Server(self._engine(), tokenizer, self._trainer.model.name_or_path or "model")
        return self._server

    def _engine(self) -> Engine:
        trainer = self._trainer
        if trainer.use_vllm:
            return VllmEngine(trainer.vllm_generation)
        size = max(
            trainer.args.generation_batch_size,
            trainer.args.per_device_eval_batch_size if trainer.eval_dataset is not None else 0,
        )
        model = trainer.accelerator.unwrap_model(trainer.model)
        engine = TransformersEngine(
            model,
            trainer.processing_class,
            size,
            masks="sampling_mask" in self._file.arrays,
            autocast=trainer.accelerator.autocast,
        )
        engine.warm_up()
        return engine
