"""Starts inference servers for the checks, and reads their counters. The runner ends them with the check."""

import importlib.metadata
import json
import os
import pathlib
import re
import socket
import subprocess
import sys
import time
import urllib.request
from typing import Any

from packaging.version import Version
from transformers import AutoConfig
from trial import Trial

FOCUS = os.environ.get("FOCUS", "focus")
VLLM = [sys.executable, "-m", "vllm.entrypoints.cli.main"]
WINDOW = 32_768


def prepare(trial: Trial) -> None:
    """Sets the variables with which vLLM stays on loopback, and compiles no kernel for sampling."""
    os.environ.update(GLOO_SOCKET_IFNAME="lo", NCCL_SOCKET_IFNAME="lo", VLLM_USE_FLASHINFER_SAMPLER="0")
    if trial.device == "cpu":
        # Without multiprocessing, the engine runs the model in its own process, as it does on one GPU.
        os.environ.update(VLLM_ENABLE_V1_MULTIPROCESSING="0", VLLM_CPU_OMP_THREADS_BIND="nobind")
        os.environ.update(TORCHDYNAMO_DISABLE="1")


def settings(trial: Trial, model: pathlib.Path, cache_tokens: int) -> dict[str, Any]:
    """Returns the arguments with which vLLM starts quickly, and beside other programs.

    With a cache of a given size, vLLM does not measure the free memory, which the other checks change all the time.
    """
    config = AutoConfig.from_pretrained(model)
    token_bytes = 2 * 2 * config.num_hidden_layers * config.num_key_value_heads * config.head_dim
    # vLLM still asks that its share of the memory is free when it starts.
    sized = {"kv_cache_memory_bytes": cache_tokens * token_bytes, "gpu_memory_utilization": 0.05, "max_num_seqs": 128}
    if trial.device == "cpu":
        # There vLLM crashes on a seeded prompt that it computes in parts, so one step must hold all prompts.
        return sized | {"enforce_eager": True, "max_num_batched_tokens": 16_384}
    return sized | {"compilation_config": {"mode": 0, "cudagraph_mode": "FULL_DECODE_ONLY"}}


def flags(arguments: dict[str, Any]) -> list[str]:
    return [
        f"--{name.replace('_', '-')}" + ("" if value is True else f"={json.dumps(value)}")
        for name, value in arguments.items()
    ]


def vllm(trial: Trial, model: pathlib.Path, cache_tokens: int) -> str:
    """Starts the server as the manual does, and returns its URL once it is ready."""
    prepare(trial)
    advised = ["--generation-config=vllm", "--logprobs-mode=processed_logprobs", "--enable-prompt-tokens-details"]
    if Version(importlib.metadata.version("vllm")) >= Version("0.30"):  # earlier releases do not know the flag
        advised.append("--enable-scale-out")
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    own = settings(trial, model, cache_tokens) | {"port": port, "max_model_len": min(WINDOW, cache_tokens // 2)}
    server = subprocess.Popen(
        [*VLLM, "serve", str(model), "--host=127.0.0.1", "--disable-uvicorn-access-log", *advised, *flags(own)],
        env=os.environ | {"VLLM_SERVER_DEV_MODE": "1", "TORCHDYNAMO_DISABLE": "1"},
    )
    url = f"http://127.0.0.1:{port}"
    while server.poll() is None:
        try:
            get(f"{url}/health")
        except OSError:
            time.sleep(0.5)
        else:
            return url
    raise RuntimeError(f"vLLM has ended with status {server.returncode} before it was ready; the log says why")


def simulated(model: pathlib.Path, cache_tokens: int, reply_tokens: int, speed: float) -> str:
    """Starts the simulated GPU of `focus bench`, and returns its URL."""
    own = {"gpu": speed, "cache": cache_tokens, "window": WINDOW}
    command = [FOCUS, "fake-server", f"--tokenizer={model}", f"--reply=chain:{reply_tokens}", *flags(own)]
    server = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
    if not server.stdout or not (url := server.stdout.readline().strip()):
        raise RuntimeError("the simulated server has not started; the log says why")
    return url


def get(url: str) -> str:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=30) as answer:
        return str(answer.read().decode())


def counters(url: str, *names: str) -> list[int]:
    metrics = get(f"{url}/metrics")
    found = [re.findall(rf"^vllm:{name}_total\{{.*\}} (\S+)", metrics, re.MULTILINE) for name in names]
    if not all(found):
        raise RuntimeError(f"the server lacks one of the counters {', '.join(names)}")
    return [round(sum(map(float, values))) for values in found]
