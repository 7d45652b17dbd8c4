"""Tries the ways to train with vLLM: `focus doctor`, the recipe `loop`, and TRL's colocated mode."""

import json
import os
import pathlib
import shlex
import subprocess
import sys
from typing import Any
from unittest import mock

import models
import servers
import steps
import torch
import words
from trial import CLONE, LeftOut, Trial

MODEL = "Qwen3-0.6B"
CACHE_TOKENS = 32_768
REWARD = "def compute_score(solution_str, **_):\n    return len(solution_str) % 2\n"


def write_tasks(trial: Trial) -> dict[str, str]:
    """Returns the keys of a job. A random model solves no task, so the length of its reply decides the reward."""
    tasks, reward = trial.folder / "tasks.jsonl", trial.folder / "reward.py"
    tasks.write_text("".join(json.dumps({"question": words.text(50, n), "answer": "1"}) + "\n" for n in range(16)))
    reward.write_text(REWARD)
    return {"tasks": str(tasks), "reward": str(reward)}


def doctor(trial: Trial) -> None:
    model = models.write(trial, MODEL, mean_tokens=trial.pick(tiny=8, small=50, large=50))
    policy = {"kind": "server", "url": servers.vllm(trial, model, CACHE_TOKENS), "tokenizer": str(model)}
    pathlib.Path("job.yaml").write_text(json.dumps(write_tasks(trial) | {"policy": policy}))
    done = subprocess.run([servers.FOCUS, "doctor", "job.yaml"], stdout=subprocess.PIPE, text=True, check=False)
    print(done.stdout)
    trial.note(report=done.stdout.splitlines())
    trial.require(not done.returncode, "focus doctor has found a problem; the log has its report")


def loop(trial: Trial) -> None:
    """Runs the recipe's own script, with its rehearsal, vLLM's sleep and two updates."""
    model = models.write(trial, MODEL, mean_tokens=trial.pick(tiny=8, small=100, large=100))
    servers.prepare(trial)
    command = trial.folder / "bin/vllm"
    command.parent.mkdir()
    quick = servers.flags(servers.settings(trial, model, CACHE_TOKENS))
    command.write_text(f'#!/bin/sh\nTORCHDYNAMO_DISABLE=1 exec {shlex.join(servers.VLLM)} "$@" {shlex.join(quick)}\n')
    command.chmod(0o755)
    variables = {"DEVICE": trial.device, "SERVER": "vllm", "DTYPE": "bfloat16", "MODEL": str(model), "STEPS": "2"}
    variables |= {"OUT": "out", "VLLM_MEMORY": "0.1"}
    variables["PATH"] = os.pathsep.join([str(command.parent), os.path.dirname(sys.executable), os.environ["PATH"]])
    job = write_tasks(trial)
    script = [str(CLONE / "examples/gpu/loop/run.sh"), "--groups=4", f"--held-out={job['tasks']}"]
    script += [f"--set=tasks.path={job['tasks']}", f"--set=reward={job['reward']}"]
    with trial.alone():  # vLLM fails to sleep if another program takes memory at that moment
        status = subprocess.call(script, env=os.environ | variables)
    log = "".join(file.read_text() for file in trial.folder.glob("out/server.log"))
    print(log)
    if "unrecognized arguments: --enable-scale-out" in log:
        raise LeftOut("the recipe needs vLLM 0.30 or later")
    if status:
        raise RuntimeError(f"the recipe has ended with status {status}")
    rows = [json.loads(line) for line in pathlib.Path("out/log.jsonl").read_text().splitlines()]
    trained = [row for row in rows if "drift" in row]
    trial.note(steps=trained)
    for row in trained:
        trial.show(f"step {row['step']}: {row['seconds']:.1f} s, drift {row['drift']:.4f}")
    trial.require(len(trained) == 2, "not both steps have trained")
    trial.require(all(row["drift"] < 0.05 for row in trained), "the drift is above 0.05")


def colocated(trial: Trial) -> None:
    """Times both trainers with one engine, which each of them gives its weights."""
    from vllm import LLM

    servers.prepare(trial)
    # Otherwise vLLM opens a store that listens on all interfaces.
    backend = "nccl" if trial.device == "cuda" else "gloo"
    torch.distributed.init_process_group(backend, f"file://{trial.folder}/ranks", rank=0, world_size=1)
    if trial.device == "cpu":  # there vLLM replaces each weight by a packed copy, into which TRL cannot load
        mock.patch("vllm.model_executor.layers.utils.dispatch_cpu_unquantized_gemm", _keep_unpacked).start()
    started: list[LLM] = []

    def engine(**given: Any) -> LLM:
        if not started:
            started.append(LLM(**given | servers.settings(trial, pathlib.Path(given["model"]), CACHE_TOKENS)))
        # TRL has set these for vLLM. With them, the next trainer would take itself for one of several ranks.
        for name in "RANK", "LOCAL_RANK", "WORLD_SIZE":
            del os.environ[name]
        return started[0]

    with mock.patch("trl.generation.vllm_generation.LLM", engine):
        steps.compare(trial, 1000, 1.0, use_vllm=True, vllm_mode="colocate", vllm_max_model_length=2048)


def _keep_unpacked(layer: Any, remove_weight: bool) -> None:
    layer.cpu_linear = torch.nn.functional.linear
