"""Runs miles' own train.py or train_async.py in one process, without Ray, Megatron and SGLang.

These parts are miles' own: the parser and its checks, the loop, the rollout executor, the data source, the conversion
and the schedule of a batch, the advantages, and the loss. The model's forward pass, the optimizer and the engines are not.
"""

import argparse
import asyncio
import copy
import importlib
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
    "openai",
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
    "yarl",
    "zstandard",
]

with without(*ABSENT):
    # miles builds a pydantic schema from this class.
    importlib.import_module("sglang.srt.entrypoints.openai.protocol").Tool = dict

    import miles
    from focus_rollouts.plugins import miles as plugin  # noqa: F401
    from miles.backends.megatron_utils import arguments as megatron_arguments
    from miles.backends.sglang_utils import arguments as sglang_arguments
    from miles.backends.training_utils import parallel
    from miles.backends.training_utils.data import rollout as data
    from miles.backends.training_utils.loss import objective
    from miles.backends.training_utils.loss.hub.response_layout import response_layout
    from miles.ray import placement_group
    from miles.ray.rollout import rollout_executor
    from miles.utils import arguments, object_store, processing_utils
    from miles.utils.args.runtime import RolloutConfig
    from miles.utils.args.trainer_utils import compute_trainer_config
    from miles.utils.async_utils import with_disposer
    from miles.utils.hf_utils import config as hf_config
    from miles.utils.orchestration_utils import ArgvOrchestratorStartupInfo
    from miles.utils.tracking_utils import tracking

    SCRIPTS = {
        name: runpy.run_path(str(pathlib.Path(miles.__file__).parents[1] / name))["train"]
        for name in ("train.py", "train_async.py")
    }

# miles pins transformers 5.19, and refuses to register the models that a newer one has already.
hf_config.register_hf_config_aliases = processing_utils.register_hf_config_aliases = lambda: None

# The flags of Megatron and SGLang that miles reads, with the values of a plain training.
_OFF_IN_MEGATRON = """
    world_size rank num_layers vocab_size load ckpt_step fp16 calculate_per_token_loss no_load_optim no_load_rng finetune
    no_save_optim decoder_first_pipeline_num_layers decoder_last_pipeline_num_layers moe_token_dispatcher_type
    moe_z_loss_coeff moe_router_enable_expert_bias dsa_indexer_loss_coeff moe_input_jitter_eps enable_msc
    moe_router_force_load_balancing moe_router_force_biased moe_router_load_balancing_type save_retain_interval
    optimizer_cpu_offload exit_on_missing_checkpoint mtp_num_layers mtp_detach_heads mtp_loss_scaling_factor
    disable_grad_buffers_cpu_backup disable_param_buffers_cpu_backup lr_warmup_iters bf16
"""
OF_MEGATRON = {
    **dict.fromkeys(_OFF_IN_MEGATRON.split()),
    **dict.fromkeys(["tensor_model_parallel_size", "pipeline_model_parallel_size", "context_parallel_size"], 1),
    **dict.fromkeys(["lr", "clip_grad"], 1.0),
    "check_for_nan_in_loss_and_grad": True,
    **dict.fromkeys(["attention_dropout", "hidden_dropout", "moe_aux_loss_coeff"], 0.0),
}
_OFF_IN_SGLANG = """
    speculative_algorithm cuda_graph_backend_prefill enable_prefill_weight_versions kv_cache_dtype enable_fp32_lm_head
    lora_use_virtual_experts
"""
OF_SGLANG = {
    **dict.fromkeys(_OFF_IN_SGLANG.split()),
    **dict.fromkeys(["dp_size", "attn_dp_size", "pp_size", "ep_size", "tp_size"], 1),
}


def _add_sglang_flags(parser):
    for name, default in OF_SGLANG.items():
        parser.add_argument(f"--{name.replace('_', '-')}", default=default)


def _parse_with_megatron(extra_args_provider):
    parser = argparse.ArgumentParser()
    for name, default in OF_MEGATRON.items():
        # miles declares some of Megatron's flags itself if they are missing.
        parser.add_argument(f"--of-megatron-{name}", dest=name, default=default)
    return extra_args_provider(parser).parse_args()


def parsed(*line):
    """Returns the configuration as miles' parser gives it, after its own checks."""
    with (
        without(*ABSENT),
        mock.patch("sys.argv", ["train.py", *map(str, line)]),
        mock.patch.object(sglang_arguments.ServerArgs, "add_cli_args", _add_sglang_flags),
        mock.patch.multiple(
            megatron_arguments,
            parse_args=_parse_with_megatron,
            set_default_megatron_args=lambda args: args,
            validate_args=mock.Mock(),
        ),
        # The first three compare Megatron's flags with the model.
        mock.patch.multiple(
            arguments,
            hf_validate_args=mock.Mock(),
            validate_routed_expert_quantization_args=mock.Mock(),
            pp_layer_splits=lambda _: [],
            configure_logger_raw=mock.Mock(),
        ),
    ):
        return arguments.parse_args()


def for_rollouts(config):
    """Returns the arguments of the rollout function."""
    own = RolloutConfig.slice_from(config)
    return rollout_executor._compute_rollout_function_config(own, own.rollout_function_path)


class Actor:
    """Stands for the handle of a worker, whose calls run at the same time."""

    def __init__(self, instance):
        self.instance = instance

    def __getattr__(self, name):
        method = getattr(self.instance, name)

        async def call(*args, **more):
            result = method(*args, **more)
            return await result if inspect.isawaitable(result) else result

        return call


class Workers(slime_training.Workers):
    """Stands for miles' trainer. The ranks take turns on one model.

    send: gives the weights to the engines. rate: the learning rate.
    """

    def __init__(self, folder, model, send, ranks, rate=0.0):
        super().__init__(folder)
        self.model, self.send_weights, self.ranks, self.rate = model, send, ranks, rate
        self.saved = 0  # the steps of the last checkpoint
        self.optimizer_steps = 0
        self.labels = {0: 0}  # the optimizer steps of each version
        self.overflows = ()  # the numbers of the updates whose gradient is not finite

    def begin_process(self, steps):
        """A checkpoint has the count of optimizer steps."""
        super().begin_process(steps)
        self.optimizer_steps = self.labels[steps]

    def next_label(self):
        return self.optimizer_steps if self.args.train_backend == "megatron" else super().next_label()

    def skip(self, number):
        super().skip(number)
        self.labels[number + 1] = self.optimizer_steps

    def join(self, config):
        self.args = compute_trainer_config(config, config.raw_megatron.trainers[0])
        self.begin_process(self.saved)

    async def get_train_parallel_config(self):
        return self._become(0)

    async def save_model(self, rollout_id, force_sync, save_subdir):
        self.saved = rollout_id + 1
        (self.folder / "latest_checkpointed_iteration.txt").write_text(str(rollout_id))

    async def offload(self):
        pass

    onload = clear_memory = offload

    async def train(self, rollout_id, pack, external_data=None):
        await asyncio.to_thread(self._train, pack.data_ref)
        self.versions[rollout_id + 1] = self.weights
        self.labels[rollout_id + 1] = self.optimizer_steps

    def _train(self, shards):
        iterators = []
        for rank in range(self.ranks):
            layout = self._become(rank)
            shard, _ = data.get_rollout_data(self.args, shards, train_parallel_config=layout, sample_device="cpu")
            [iterator], counts = data.get_data_iterator(self.args, self.model, shard)
            shard["unconcat_tokens"] = shard["tokens"]
            with torch.no_grad():
                self._score(shard)
            objective.compute_advantages_and_returns(self.args, shard)
            iterators.append(iterator)
        self.raw_rewards.append(statistics.fmean(shard["raw_reward"]))  # as its `log_rollout_data` averages a list
        names = [name for name in shard if name.startswith("rollout_") or name in _COLUMNS]
        whole = {name: shard[name] for name in ["dynamic_global_batch_size"] if name in shard}
        for count, size in zip(counts, data.get_num_rollouts(self.args, shard, len(counts)), strict=True):
            self._update([one.get_next(names) | whole for one in iterators for _ in range(count)], count, size)

    def _score(self, shard):
        logits = self._logits(shard)
        old, _ = response_layout(self.args, shard, logits).score(
            logits, with_entropy=False, entropy_requires_grad=False
        )
        shard["log_probs"] = list(old.split(shard["response_lengths"]))
        if self.args.use_critic:
            shard["values"] = list(map(torch.zeros_like, shard["log_probs"]))
        if self.args.use_kl_loss:
            rows = zip(shard["tokens"], shard["response_lengths"])
            shard["ref_log_probs"] = [scores(self.model, ids)[1][-n:] for ids, n in rows]

    def _update(self, batches, count, size):
        self.before_updates.append(self.weights)
        # Each micro-batch has the divisor 1, or its number of tokens. Megatron divides the gradient by their sum.
        total = 0
        for batch in batches:
            value, divisor, _ = objective.loss_function(self.args, batch, count, self._logits(batch), True, size)
            value.backward()
            total += divisor
        takes_step = not self.args.debug_disable_optimizer and len(self.updates) not in self.overflows
        self.optimizer_steps += takes_step
        with torch.no_grad():
            for one in self.model.parameters():
                one.grad /= total
                one -= takes_step * self.rate * one.grad
        self.weights = {name: one.detach().clone() for name, one in self.model.named_parameters()}
        keys = [key(*pair) for batch in batches for pair in zip(batch["tokens"], batch["loss_masks"])]
        self.updates.append(Update(keys, take_gradient(self.model)))

    def _logits(self, batch):
        outputs = [self.model(ids[None]) for ids in batch["tokens"]]
        return torch.cat([getattr(out, "logits", out) for out in outputs], dim=1)

    def _become(self, rank):
        """Returns the layout of the ranks."""
        group = SimpleNamespace(rank=lambda: 0, size=lambda: 1)
        alone, among = parallel.GroupInfo(0, 1, None), parallel.GroupInfo(rank, self.ranks, None)
        state = parallel.ParallelState(among, among, *[alone] * 6)
        state.tp = SimpleNamespace(rank=0, size=1, group=group)
        parallel.set_parallel_state(state)
        return state.train_parallel_config(supports_precomputed_schedule=self.args.train_backend == "megatron")


_COLUMNS = [
    "tokens",
    "unconcat_tokens",
    "total_lengths",
    "response_lengths",
    "loss_masks",
    "log_probs",
    "ref_log_probs",
    "advantages",
]


class Critic:
    """Stands for a critic, which only takes its turn. Its values are 0."""

    def __init__(self, workers):
        self.workers = workers

    async def train(self, rollout_id, pack):
        self.workers.skip(rollout_id)
        return []

    async def offload(self, *_, **__):
        pass

    onload = save_model = offload


def train(script, config, workers, router, logs):
    """Runs one of miles' scripts to its end. router: its port on this host. logs: a list that gets what miles logs."""

    # miles' own function of this name would look for the host's address.
    async def resolve_router_addrs(args, router_providers):
        args.sglang_router_ip, args.sglang_router_port = "127.0.0.1", router

    async def create_components(args, disposer, **_):
        providers = {"router_providers": [], "session_server_provider": None, "inference_controller_provider": None}
        executor = Actor(rollout_executor.RolloutExecutor(args=RolloutConfig.slice_from(config), **providers))
        # A checkpoint copies the folder of the events, which miles makes where it sets up its logger.
        pathlib.Path(config.save_debug_event_data).mkdir(exist_ok=True)
        await executor.init()
        disposer.add(executor.dispose)
        workers.join(config)
        args.start_rollout_id = workers.saved
        await placement_group.attach_trainers_to_rollout(args, executor, workers)
        return (mock.AsyncMock(), executor, None), workers, Critic(workers) if args.use_critic else None

    async def update_weights(args, actor, executor, controller, **_):
        await asyncio.to_thread(workers.send_weights)
        await executor.set_weight_version(workers.label)

    def nothing(*_, **__):
        pass

    unused = "init_orchestration_script create_trainer_handles maybe_start_api_server maybe_start_mini_ft_controller"
    of_script = {"create_components": create_components, "update_weights": update_weights}
    with (
        mock.patch.dict(SCRIPTS[script].__globals__, dict.fromkeys(unused.split(), nothing) | of_script),
        mock.patch.multiple(
            rollout_executor,
            resolve_router_addrs=resolve_router_addrs,
            wait_session_server_ready=mock.AsyncMock(),
            **dict.fromkeys(["configure_logger", "init_tracking", "finish_tracking", "init_http_client"], nothing),
        ),
        mock.patch.object(rollout_executor.RolloutExecutor, "_refresh_inference_runtime_mut_state", mock.AsyncMock()),
        mock.patch.object(object_store, "ray", SimpleNamespace(put=copy.deepcopy, get=copy.deepcopy)),
        mock.patch.object(object_store, "_INSTANCE", object_store.RayObjectStore(frees_objects=False)),
        mock.patch.object(object_store, "init_instance"),
        mock.patch.object(tracking, "log", lambda _, metrics, step_key: logs.append(metrics)),
        mock.patch("torch.distributed.all_reduce", nothing),  # over one tensor-parallel rank
        torch.compiler.set_stance("force_eager"),
    ):
        asyncio.run(with_disposer(SCRIPTS[script], ArgvOrchestratorStartupInfo.create(config)))
