"""Runs miles' own train.py or train_async.py in one process, without Ray, Megatron and SGLang.

These parts are miles' own: the parser and its checks, the loop, the rollout manager, the data source, the conversion and
the schedule of a batch, the advantages, and the loss. The model's forward pass, the optimizer and the engines are not.
"""

import argparse
import asyncio
import copy
import inspect
import pathlib
import runpy
import statistics
from types import SimpleNamespace
from unittest import mock

import slime_training
import torch
from contract import Update, key, scores, take_gradient
from plugged import without

ABSENT = [
    "aiohttp",
    "fastapi",
    "httpx",
    "megatron",
    "orjson",
    "polars",
    "pybase64",
    "pylatexenc",
    "ray",
    "requests",
    "setproctitle",
    "sglang",
    "sglang_router",
    "starlette",
    "urllib3",
    "uvicorn",
    "wandb",
]

with without(*ABSENT):
    import miles
    from miles.backends.training_utils import data, loss, parallel
    from miles.backends.training_utils.loss_hub import losses
    from miles.ray import placement_group
    from miles.ray.rollout import rollout_manager, router_manager
    from miles.utils import arguments, logging_utils, object_store
    from miles.utils.chat_template_utils import inkling  # noqa: F401 (the data source imports it later)
    from miles.utils.tracking_utils import tracking

    SCRIPTS = {
        name: runpy.run_path(str(pathlib.Path(miles.__file__).parents[1] / name))["train"]
        for name in ("train.py", "train_async.py")
    }

# The flags of Megatron and SGLang that miles reads.
OF_OTHERS = {
    "sglang_cuda_graph_backend_prefill": None,
    "sglang_speculative_algorithm": None,
    "context_parallel_size": 1,
}


def parsed(*line):
    """Returns the arguments as miles' parser gives them, after its own checks."""
    with mock.patch("sys.argv", ["train.py", *map(str, line)]):
        parser = arguments.get_miles_extra_args_provider()(argparse.ArgumentParser())
        args = parser.parse_args(namespace=argparse.Namespace(**OF_OTHERS))
    arguments.miles_validate_args(args)
    return args


class Actor:
    """Stands for the handle of a Ray actor with coroutines, whose calls run at the same time."""

    def __init__(self, instance):
        self.instance = instance

    def __getattr__(self, name):
        async def call(*args, **more):
            result = getattr(self.instance, name)(*args, **more)
            return await result if inspect.isawaitable(result) else result

        return SimpleNamespace(remote=lambda *args, **more: asyncio.ensure_future(call(*args, **more)))


class Workers(slime_training.Workers):
    """Stands for miles' Megatron workers. The ranks take turns on one model.

    send: gives the weights to the engines. rate: the learning rate.
    """

    def __init__(self, folder, model, send, ranks, rate=0.0):
        super().__init__(folder)
        self.model, self._send, self.ranks, self.rate = model, send, ranks, rate
        self.saved = 0  # the steps of the last checkpoint

    def join(self, args, rollout_manager, **_):
        self.args, self.manager = args, rollout_manager
        return self

    async def init(self):
        self.begin_process(self.saved)
        return [self.saved]

    async def set_rollout_manager(self):
        layout = {"dp_size": self.ranks}
        if self.args.train_backend == "megatron":
            layout |= {"cp_size": 1, "vpp_size": 1, "microbatch_group_size_per_vp_stage": 1}
        await self.manager.set_train_parallel_config.remote(layout)

    async def update_weights(self, rollout_id=None):
        await asyncio.to_thread(self._send)
        await self.manager.set_weight_version.remote(self.label)

    async def save_model(self, rollout_id, force_sync):
        self.saved = rollout_id + 1
        pathlib.Path(self.args.save, "latest_checkpointed_iteration.txt").write_text(str(rollout_id))

    async def offload(self):
        pass

    clear_memory = offload

    async def train(self, rollout_id, pack):
        await asyncio.to_thread(self._train, pack["data_ref"])
        self.versions[rollout_id + 1] = self.weights

    def _train(self, shards):
        iterators = []
        for rank in range(self.ranks):
            self._become(rank)
            shard, _ = data.get_rollout_data(self.args, shards)
            [iterator], counts = data.get_data_iterator(self.args, self.model, shard)
            with torch.no_grad():
                shard["log_probs"], shard["ref_log_probs"], _ = self._forward(shard)
            loss.compute_advantages_and_returns(self.args, shard)
            iterators.append(iterator)
        self.raw_rewards.append(statistics.fmean(shard["raw_reward"]))  # as its `log_rollout_data` averages a list
        for count, size in zip(counts, data.get_num_rollouts(self.args, shard, len(counts)), strict=True):
            names = ["tokens", "total_lengths", "response_lengths", "loss_masks", "log_probs", "ref_log_probs"]
            names += ["advantages", "rollout_log_probs", "rollout_mask_sums"]
            self._update([one.get_next(names) for one in iterators for _ in range(count)], count, size)

    def _update(self, batches, count, size):
        self.before_updates.append(self.weights)
        # Each micro-batch has the divisor 1, or its number of tokens. Megatron divides the gradient by their sum.
        total = 0
        for batch in batches:
            logprobs, _, entropy = self._forward(batch)
            logits = SimpleNamespace(log_probs=logprobs, entropy=entropy, device="cpu")
            value, divisor, _ = loss.loss_function(
                self.args, batch | {"unconcat_tokens": None}, count, logits, True, num_rollouts=size
            )
            value.backward()
            total += divisor
        with torch.no_grad():
            for one in self.model.parameters():
                one.grad /= total
                one -= self.rate * one.grad
        self.weights = {name: one.detach().clone() for name, one in self.model.named_parameters()}
        keys = [key(*pair) for batch in batches for pair in zip(batch["tokens"], batch["loss_masks"])]
        self.updates.append(Update(keys, take_gradient(self.model)))

    def _forward(self, batch):
        rows = zip(batch["tokens"], batch["response_lengths"])
        return map(list, zip(*([one[-n:] for one in scores(self.model, ids)] for ids, n in rows)))

    def _become(self, rank):
        alone, among = parallel.GroupInfo(0, 1, None), parallel.GroupInfo(rank, self.ranks, None)
        parallel.set_parallel_state(parallel.ParallelState(among, among, *[alone] * 6))


def train(script, args, workers, router, logs):
    """Runs one of miles' scripts to its end. router: its port on this host. logs: a list that gets what miles logs."""

    def start_servers(args, _):
        args.sglang_router_ip, args.sglang_router_port = "127.0.0.1", router
        return {}

    def make_manager(args, group):
        return Actor(rollout_manager.RolloutManager(copy.deepcopy(args), group))  # Ray pickles the arguments

    managers = SimpleNamespace(options=lambda **_: SimpleNamespace(remote=make_manager))
    groups = {"actor": None, "rollout": None}
    with (
        # The real function opens a socket to an outside address.
        mock.patch.object(router_manager, "get_host_info", side_effect=AssertionError("no router may start")),
        mock.patch.multiple(
            rollout_manager, start_rollout_servers=start_servers, start_session_server=mock.Mock(), Lock=mock.Mock()
        ),
        mock.patch.multiple(placement_group, RolloutManager=managers, allocate_train_group=workers.join),
        mock.patch.dict(SCRIPTS[script].__globals__, create_placement_groups=lambda _: groups),
        mock.patch.object(object_store, "ray", SimpleNamespace(put=copy.deepcopy, get=copy.deepcopy)),
        mock.patch.object(object_store, "_INSTANCE", object_store.RayObjectStore()),
        mock.patch.object(object_store, "init_instance"),
        mock.patch.object(logging_utils, "_LOGGER_CONFIGURED", True),
        mock.patch.object(tracking, "log", lambda _, metrics, step_key: logs.append(metrics)),
        mock.patch.object(losses, "get_log_probs_and_entropy", lambda logits, **_: vars(logits)),
        mock.patch("torch.cuda.current_device", lambda: "cpu"),
        torch.compiler.set_stance("force_eager"),
    ):
        asyncio.run(SCRIPTS[script](args))
