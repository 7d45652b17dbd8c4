"""What each recipe says about a machine. Its real script gives the arguments, and nvidia-smi and PyTorch's view of the GPUs are stand-ins."""

import os
import pathlib
import runpy
import subprocess
import tempfile
import unittest
from unittest import mock

from transformers import Qwen2Config

RECIPES = pathlib.Path(__file__).parents[4] / "examples/gpu"
check = runpy.run_path(str(RECIPES / "check_gpus.py"))
# The shapes of Qwen2.5.
SMALL = {
    "hidden_size": 1536,
    "intermediate_size": 8960,
    "num_attention_heads": 12,
    "num_key_value_heads": 2,
    "vocab_size": 151936,
    "tie_word_embeddings": True,
}
LARGE = {
    "hidden_size": 3584,
    "intermediate_size": 18944,
    "num_attention_heads": 28,
    "num_key_value_heads": 4,
    "vocab_size": 152064,
}
IDLE = (79, 80)  # free and total GiB


class CheckGPUs(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.dict(os.environ, PATH=f"{self.dir}:{os.environ['PATH']}"))
        self.enterContext(mock.patch("builtins.print"))
        self.program("python3", 'printf "%s\\n" "$@"; exit 2')
        for name, shape in {"1.5B": SMALL, "7B": LARGE}.items():
            Qwen2Config(num_hidden_layers=28, **shape).save_pretrained(self.dir / name)

    def program(self, name, text):
        (self.dir / name).write_text(f"#!/bin/sh\n{text}\n")
        (self.dir / name).chmod(0o755)

    def said(self, command, gpus, model="1.5B"):
        variables = {"PATH": os.environ["PATH"], "MODEL": str(self.dir / model), "OUT": str(self.dir / "out")}
        done = subprocess.run(
            ["env", *command.split()], cwd=RECIPES, env=variables, capture_output=True, text=True, check=False
        )
        self.assertEqual(done.returncode, 2, done.stderr)
        script, *words = done.stdout.splitlines()
        self.assertTrue((RECIPES / "check_gpus.py").samefile(script))
        with mock.patch.multiple(
            "torch.cuda",
            is_available=lambda: bool(gpus),
            device_count=lambda: len(gpus),
            get_device_name=lambda _: "NVIDIA",
            mem_get_info=lambda gpu: [gib << 30 for gib in gpus[gpu]],
        ):
            return "\n".join(check["problems"](check["arguments"](words)))

    def test_number_and_memory(self):
        for command, gpus, model, want in [
            ("loop/run.sh", [IDLE], "1.5B", "^$"),
            ("loop/run.sh", [(31, 32)], "1.5B", "needs 33.3 while vLLM runs"),
            ("VLLM_MEMORY=0.3 loop/run.sh", [(31, 32)], "1.5B", "^$"),
            ("loop/run.sh", [IDLE], "7B", "trainer needs over 113.5"),
            ("loop/run.sh", [IDLE], "unknown", "^$"),
            ("trl/run.sh", [IDLE], "1.5B", "needs 2 GPUs, and PyTorch finds 1"),
            ("trl/run.sh", [(15, 16), (30, 80)], "1.5B", "^$"),
            ("trl/run.sh", [(30, 80), IDLE], "1.5B", "^visible GPU 0 .*needs 64.0 .*$"),
            ("trl/run.sh", [IDLE, IDLE], "7B", "^visible GPU 1 .*trainer needs.*$"),
            ("trl/run.sh --lora 8", [(15, 16), IDLE], "7B", "^.*cannot hold 14.2 of weights.*$"),
            ("SERVER_GPUS=0,2 trl/run.sh --lora=8", [(15, 16), (15, 16), IDLE], "7B", "^$"),
            ("GPUS=4 verl/run.sh", [IDLE] * 4, "7B", "^$"),
            ("GPUS=1 verl/run.sh", [IDLE], "7B", "trainer needs"),
            ("GPUS=1 verl/run.sh actor_rollout_ref.model.lora_rank=8", [IDLE], "7B", "^$"),
        ]:
            with self.subTest(command, gpus=gpus, model=model):
                self.assertRegex(self.said(command, gpus, model), want)

    def test_driver(self):
        old = "echo 535.161.08; echo 535.161.08"
        for cuda, smi, gpus, want in [
            ("13.0", old, [], "needs driver 580 or later, and this machine has 535.*cuda-compat-13-0"),
            ("13.0", old, [IDLE], "^$"),  # the compatibility package
            ("12.8", old, [], "nvidia-smi -L"),
            ("13.0", "echo 580.65.06", [], "nvidia-smi -L"),
            (
                "13.0",
                "echo Failed to initialize NVML: Driver/library version mismatch; exit 18",
                [],
                "says: Failed to initialize NVML",
            ),
            (None, old, [], "built without CUDA"),
        ]:
            self.program("nvidia-smi", smi)
            with self.subTest(smi, cuda=cuda), mock.patch("torch.version.cuda", cuda):
                self.assertRegex(self.said("loop/run.sh", gpus), want)
        self.assertFalse((self.dir / "out").exists(), "the next try would be refused")

    def test_verl_refuses_gpus_that_do_not_divide_a_mini_batch(self):
        done = subprocess.run(
            ["env", "GPUS=3", RECIPES / "verl/run.sh"], cwd=self.dir, capture_output=True, text=True, check=False
        )
        self.assertIn("3 GPUs do not divide", done.stderr)
