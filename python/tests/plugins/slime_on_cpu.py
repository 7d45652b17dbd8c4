"""Imports slime's own parser, train.py, rollout manager and loss, without Ray, Megatron and SGLang."""

import argparse
import contextlib
from types import SimpleNamespace
from unittest import mock

import torch
from plugged import without

with without("ray", "httpx", "megatron", "wandb", "sglang", "sglang_router", "requests", "urllib3"):
    import train  # noqa: F401
    from focus_rollouts.plugins import slime as plugin  # noqa: F401
    from slime.backends.megatron_utils import cp_utils, loss
    from slime.data.batch_builder import BatchBuilder
    from slime.ray import placement_group, rollout, training_recovery  # noqa: F401
    from slime.utils import arguments

# The flags of Megatron and SGLang that slime reads.
OF_OTHERS = {
    "sglang_router_ip": None,
    "sglang_router_port": None,
    "sglang_server_concurrency": 512,
    "sglang_speculative_algorithm": None,
    "num_experts": None,
}


def parser():
    return arguments.get_slime_extra_args_provider()(argparse.ArgumentParser(allow_abbrev=False))


def parsed(*line, **given):
    """Returns the arguments as slime's parser gives them, after its own checks. given: flags by their names in `args`."""
    with mock.patch("sys.argv", ["train.py"]):
        early = vars(arguments._pre_parse_mode())
    args = parser().parse_args(list(map(str, line)), argparse.Namespace(**OF_OTHERS | early))
    assert not (lacking := [name for name in given if name not in args and not name.startswith("focus_")]), lacking
    vars(args).update(given)
    return arguments.slime_validate_args(args)[0]


def converted(args, samples):
    """Returns what slime makes of the samples of a round, before it divides that among the ranks."""
    return BatchBuilder(args).convert(samples)


@contextlib.contextmanager
def megatron(ranks):
    """Lets slime's loss run as one of so many data-parallel ranks."""
    mpu = SimpleNamespace(
        get_context_parallel_rank=lambda: 0,
        get_context_parallel_world_size=lambda: 1,
        get_data_parallel_world_size=lambda with_context_parallel: ranks,
        get_tensor_model_parallel_group=lambda: None,
        get_tensor_model_parallel_rank=lambda: 0,
        is_pipeline_last_stage=lambda: True,
    )
    with (
        mock.patch.object(loss, "mpu", mpu),
        mock.patch.object(cp_utils, "mpu", mpu),
        torch.compiler.set_stance("force_eager"),
    ):
        yield


def backward(args, model, old, data, rows, update, **more):
    """Adds the gradient of one micro-batch, which has these rows of a rank's data.

    old: the model at the start of the step. more: further columns of the micro-batch.
    """
    shared = {"raw_reward", "partition", "global_batch_sizes", "num_microbatches", "micro_batch_indices"}
    batch = {name: [column[i] for i in rows] for name, column in data.items() if name not in shared} | more
    batch.update(unconcat_tokens=batch["tokens"], total_lengths=list(map(len, batch["tokens"])))
    lengths = {name: batch[name] for name in ("unconcat_tokens", "total_lengths", "response_lengths")}
    with torch.no_grad():
        masks = loss.get_rollout_top_p_logprob_kwargs(args, batch)
        batch |= loss.get_log_probs_and_entropy(logits(old, batch), args=args, **lengths, **masks)[1]
    loss.compute_advantages_and_returns(args, batch)
    count, size = data["num_microbatches"][update], data["global_batch_sizes"][update]
    loss.loss_function(args, batch, count, size, logits(model, batch))[0].backward()


def logits(model, batch):
    """Returns the logits of the packed sequences."""
    outputs = [model(ids[None].long()) for ids in batch["tokens"]]
    return torch.cat([getattr(out, "logits", out) for out in outputs], dim=1)
