"""Checks the driver, and the number and memory of the visible GPUs. run.sh calls it before anything starts.

It refuses only what cannot work. Activations and the KV cache need memory beyond what it counts.
"""

import argparse
import subprocess
import sys

import torch
from transformers import AutoConfig, AutoModelForCausalLM

GIB = 2**30
OLDEST_DRIVERS = {"12": 525, "13": 580}  # for each major version of CUDA


def driver_problem() -> str:
    """Says why PyTorch has no GPU."""
    if torch.version.cuda is None:
        return "this PyTorch was built without CUDA: install the packages that README.md names"
    try:
        listed = subprocess.run(
            ["nvidia-smi", "--query-gpu=driver_version", "--format=csv,noheader"],
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        return f"PyTorch finds no GPU, and nvidia-smi does not run ({error}): install NVIDIA's driver, give the container GPUs, or try DEVICE=cpu"
    driver = listed.stdout.partition(".")[0]
    if not driver.isdecimal():
        return f"PyTorch finds no GPU, and nvidia-smi says: {(listed.stdout + listed.stderr).strip()}"
    oldest = OLDEST_DRIVERS.get(torch.version.cuda.partition(".")[0], 0)
    if int(driver) < oldest:
        package = "cuda-compat-" + torch.version.cuda.replace(".", "-")
        return (
            f"PyTorch has CUDA {torch.version.cuda}, which needs driver {oldest} or later, and this machine has {driver}: "
            f"update the driver, or install NVIDIA's package {package} and put its folder first in LD_LIBRARY_PATH"
        )
    return f"PyTorch finds no GPU with driver {driver}: compare the GPUs that you have chosen with `nvidia-smi -L`"


def parameters(model: str) -> int:
    """Counts those of the language model, without its weights. Returns 0 if their size is not known."""
    try:
        config = AutoConfig.from_pretrained(model, trust_remote_code=False)
        if getattr(config, "quantization_config", None):
            raise ValueError("it is quantised")
        with torch.device("meta"):
            return int(AutoModelForCausalLM.from_config(config, trust_remote_code=False).num_parameters())
    except Exception as error:  # noqa: BLE001 - the trainer may load what this cannot
        print(f"the size of {model} is not checked: {error}", file=sys.stderr)
        return 0


def memory_problem(gpu: int, size: int, args: argparse.Namespace) -> str:
    """Returns "" if a model with `size` parameters may fit."""
    free, total = torch.cuda.mem_get_info(gpu)
    has = f"visible GPU {gpu} ({torch.cuda.get_device_name(gpu)}) has {free / GIB:.1f} of {total / GIB:.1f} GiB free"
    print(has)
    trains = gpu >= args.gpus - args.trainers
    training = size * args.training_bytes / (args.trainers if args.sharded else 1)
    if trains and training > free:
        return (
            f"{has}, and the trainer needs over {training / GIB:.1f}: end other programs on it, or take a smaller MODEL"
        )
    if gpu >= args.servers:
        return ""
    share = args.vllm_memory * total
    weights = 2 * size / args.servers
    if weights > share:
        return f"{has}, and vLLM's share of {share / GIB:.1f} cannot hold {weights / GIB:.1f} of weights: raise VLLM_MEMORY, or take a smaller MODEL"
    awake = share + size * args.kept_bytes
    if awake > free:
        return f"{has}, and needs {awake / GIB:.1f} while vLLM runs: end other programs on it, or lower VLLM_MEMORY"
    return ""


def problems(args: argparse.Namespace) -> list[str]:
    # PyTorch decides, and not the driver's version: with CUDA's compatibility package, an older driver works.
    if not torch.cuda.is_available():
        return [driver_problem()]
    if torch.cuda.device_count() < args.gpus:
        return [
            f"the recipe needs {args.gpus} GPUs, and PyTorch finds {torch.cuda.device_count()}: compare the GPUs that you have chosen with `nvidia-smi -L`"
        ]
    size = parameters(args.model)
    return [problem for gpu in range(args.gpus) if (problem := memory_problem(gpu, size, args))]


def arguments(words: list[str]) -> argparse.Namespace:
    p = argparse.ArgumentParser(description=__doc__)
    p.add_argument("model", help="a name or a folder")
    p.add_argument("--gpus", type=int, required=True, help="how many GPUs the recipe takes")
    p.add_argument("--servers", type=int, default=0, help="vLLM is split over so many of the first GPUs")
    p.add_argument("--trainers", type=int, required=True, help="so many of the last GPUs train")
    p.add_argument("--vllm-memory", type=float, default=0, help="vLLM's share of each of its GPUs")
    p.add_argument(
        "--training-bytes", type=int, default=16, help="of each parameter; float32 weights, gradients and AdamW take 16"
    )
    p.add_argument("--kept-bytes", type=int, default=0, help="of each parameter, which the trainer keeps on vLLM's GPU")
    p.add_argument("--sharded", action="store_true", help="the trainers divide the parameters")
    return p.parse_args(words)


if __name__ == "__main__":
    if found := problems(arguments(sys.argv[1:])):
        print(*found, "CHECK_GPUS=0 skips this check", sep="\n", file=sys.stderr)
        sys.exit(2)
