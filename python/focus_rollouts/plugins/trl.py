"""The plug-in for TRL: `from focus_rollouts.plugins.trl import FocusTrainer as GRPOTrainer`."""

from __future__ import annotations

import contextlib
import functools
import json
import math
import os
import pathlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple, override

from . import _releases

with _releases.checked(_releases.TRL):
    from accelerate.utils import gather_object, is_peft_model
    from datasets import Dataset
    from transformers.trainer_utils import (
        PREFIX_CHECKPOINT_DIR,
        get_last_checkpoint,
        has_length,
    )

    from ._trl.internals import Internals

from .._protocol._wire import NoTasksLeft
from .._settings._keys import Keys
from ..job import Job, Path, Settings
from ..row import Row
from ._jobfile import JobFile, refuse, template_keys
from ._metrics import HAND_OVER, handing_over
from ._player import Player, received
from ._pooled import Pooled, weights_of
from ._replaced import warn_of_replaced
from ._samples import Sample, scored
from ._settings import warn_of_unknown
from ._trl.all_ranks import AllRanks, advice, all_ranks_problems
from ._trl.check import Check
from ._trl.lora import MergedLora, refuse_frozen
from ._trl.loss import RowsTrainer
from ._trl.metrics import add_to_table, completions_of, metrics_of_job, weights_of_rewards
from ._trl.packing import hindrance, unpackable
from ._trl.peers import connected
from ._trl.printing import shorten_printing
from ._trl.ranks import from_main_process
from ._trl.rewards import parses_replies
from ._trl.sampler import Sampler, has_several_machines, sampler_problems, samples_itself
from ._trl.script import Script
from ._trl.served import model_keys, served_adapter
from ._trl.settings import (
    SPELLING,
    default_args,
    follow,
    importance_mode,
    is_script,
    parallelism_problems,
    playing_keys,
    reads_logprobs,
    require_settings,
    scores_several_tasks,
    script_problems,
    uses_local_engine,
    warn_of_ratios,
)
from ._workers import Workers

if TYPE_CHECKING:
    from datasets import DatasetDict, IterableDataset, IterableDatasetDict
    from peft import PeftConfig, PeftModel
    from torch.optim import Optimizer
    from torch.optim.lr_scheduler import LambdaLR
    from transformers import (
        BitsAndBytesConfig,
        PreTrainedModel,
        PreTrainedTokenizerBase,
        ProcessorMixin,
        TrainerCallback,
    )
    from transformers.trainer_utils import TrainOutput

    from .._protocol._messages import PolicyDescription
    from ..keys import Context, Credit, Search
    from ._trl.internals import GRPOConfig, RewardFunc, RolloutFunc

_STATE = "focus_job.json"
_PER_GROUP = (
    "each call of a reward function gets the completions of one task, where GRPOTrainer passes several tasks. "
    "That changes only a function that compares different tasks, such as one that scales by the longest completion of the call"
)
_QUANTILE = "TRL finds the threshold of top_entropy_quantile without the weights of a tree: remove it when you compare trees with groups"


class _Generated(NamedTuple):
    """What the main process hands to all ranks."""

    metrics: dict[str, float]
    weights: dict[str, float]  # In an evaluation, the number of rollouts of each mean.
    policy: PolicyDescription  # The field `policy` of the job's description.
    comparable: bool  # True if each trained token has a logprob at the trainer's temperature.


class FocusTrainer(RowsTrainer):
    """A `GRPOTrainer` whose rollouts and advantages come from a job. The main process runs the job.

    model, eval_dataset, processing_class, callbacks, optimizers, quantization_config, peft_config: as for `GRPOTrainer`.
    reward_funcs, reward_processing_classes, tools, environment_factory: as for `GRPOTrainer`. Leave them out if `job` has the reward or the environment.
    args: the `GRPOConfig`.
    train_dataset: the tasks. None trains on those of the environment or the job, in as many epochs as `max_steps` needs.
    rollout_func: is refused, because the job generates the rollouts.
    context, search, credit: these sections of a job, each as a kind, a dict of keys or an object.
    job, set, program: a job file or a dict of its keys, keys that override it, and your own build of focus, as for `Job`.
    workers: lets `focus work` generate on other machines, such as `{"listen": "0.0.0.0:4222"}`. The job's code must then be in files.
    pack_tokens: the most tokens of a pack, which is one forward pass that computes shared prefixes once. None is the batch size of a device times the longest sequence. 0 switches packing off.
    check_logprobs: stops the training if its logprobs differ grossly from the sampler's. With False, that is only a warning.
    all_ranks: lets the ranks of one machine share the calls of rewards, tools and environments that are objects. A group stays on one rank. By default, the main process makes all calls.
    more: other arguments of `GRPOTrainer`.
    """

    def __init__(
        self,
        model: str | PreTrainedModel | PeftModel,
        # TRL's RewardFunc alone would refuse an async function, and one that returns list[float].
        reward_funcs: RewardFunc | Callable[..., object] | Sequence[RewardFunc | Callable[..., object]] | None = None,
        args: GRPOConfig | None = None,
        train_dataset: Dataset | IterableDataset | None = None,
        eval_dataset: Dataset
        | IterableDataset
        | DatasetDict
        | IterableDatasetDict
        | Mapping[str, Dataset | IterableDataset]
        | None = None,
        processing_class: PreTrainedTokenizerBase | ProcessorMixin | None = None,
        reward_processing_classes: PreTrainedTokenizerBase | Sequence[PreTrainedTokenizerBase | None] | None = None,
        callbacks: Sequence[TrainerCallback | type[TrainerCallback]] | None = None,
        optimizers: tuple[Optimizer | None, LambdaLR | None] = (None, None),
        quantization_config: BitsAndBytesConfig | None = None,
        peft_config: PeftConfig | None = None,
        tools: Sequence[Callable[..., object]] | None = None,
        rollout_func: RolloutFunc | None = None,
        environment_factory: Callable[[], object] | Mapping[str, Callable[[], object]] | None = None,
        *,
        context: Context | None = None,
        search: Search | None = None,
        credit: Credit | None = None,
        job: Path | Mapping[str, Any] | None = None,
        set: Settings = (),
        program: Path | None = None,
        workers: Workers | None = None,
        pack_tokens: int | None = None,
        check_logprobs: bool = True,
        all_ranks: bool = False,
        **more: Any,
    ) -> None:
        args = default_args(model) if args is None else args
        require_settings(args)
        _releases.require(_releases.TRL, FocusTrainer)
        more |= {
            "reward_funcs": reward_funcs,
            "eval_dataset": eval_dataset,
            "processing_class": processing_class,
            "reward_processing_classes": reward_processing_classes,
            "callbacks": callbacks,
            "optimizers": optimizers,
            "quantization_config": quantization_config,
            "peft_config": peft_config,
            "tools": tools,
            "rollout_func": rollout_func,
            "environment_factory": environment_factory,
        }
        sections = {
            name: value
            for name, value in {"context": context, "search": search, "credit": credit}.items()
            if value is not None
        }
        self._script = Script(tools, environment_factory, reward_funcs) if is_script(more) else None
        self._keys = Keys(job, sections | (self._script.objects() if self._script else {}), set)
        file = JobFile(self._keys, program=program)
        self._own_tasks = train_dataset is None and not self._script
        self._whole_rollouts = bool(self._script) and not file.split and not file.has("credit")
        self._trains_trees = file.tree
        of_script = (
            script_problems(type(self), args, more, JobFile(Keys(job, None, set), program=program), file, workers)
            if self._script
            else {}
        )
        refuse(
            "TRL",
            of_script
            | follow(args, more, file)
            | sampler_problems(model, args, file, workers)
            | (all_ranks_problems(args, self._keys, workers) if all_ranks else {})
            | parallelism_problems(args.parallelism_config)
            | {
                "nothing gives a reward: pass reward_funcs, an environment_factory with get_reward, or a job": job
                is None
                and not set
                and not self._script,
                "without train_dataset the job's own tasks are used: set max_steps": self._own_tasks
                and args.max_steps <= 0,
                f"pack_tokens is {pack_tokens!r}: set it to a number of tokens, or to 0 for no packing": pack_tokens
                is not None
                and (type(pack_tokens) is not int or pack_tokens < 0),
            },
        )
        # The job has its own tasks, so these empty prompts only drive TRL's loop. An epoch of them is a whole number of
        # optimizer steps.
        if self._own_tasks:
            train_dataset = Dataset.from_dict(
                {
                    "prompt": [""]
                    * (args.generation_batch_size // args.num_generations * args.gradient_accumulation_steps)
                }
            )
        if not self._script:
            more["reward_funcs"] = _never_called
        # The sampler is chosen before vLLM starts, because vLLM can change LOCAL_WORLD_SIZE.
        own_sampler = samples_itself(args, file, workers)
        can_share = args.world_size > 1 and bool(self._keys.objects) and not has_several_machines(args)
        super().__init__(model, args=args, train_dataset=train_dataset, **more)
        shorten_printing(self.callback_handler.callbacks)
        self._pack_tokens = pack_tokens
        reason = "pack_tokens is 0" if pack_tokens == 0 else unpackable(self, RowsTrainer)
        if reason and pack_tokens != 0:
            self._stop_packing(reason)
        self._why_repeated = reason or hindrance(self)
        self._warns_of_repeats = file.section("warnings").get("rows-repeat") != "ignore"
        self._explained = False
        self._sampler = Sampler(self, file) if own_sampler else None
        self._all_ranks = AllRanks(self, self._keys, self._script) if all_ranks and can_share else None
        self._may_advise_all_ranks = can_share and not all_ranks
        self._lora = MergedLora(self) if not args.use_vllm and not self._sampler and is_peft_model(self.model) else None
        self._player = Player(file, os.path.join(args.output_dir, "focus"), program, workers)
        self._player.reads_logprobs = reads_logprobs(args)
        self._evaluated = Pooled()
        self.vllm_importance_sampling_mode = importance_mode(args, file)
        warn_of_ratios(self._warn, args, file)
        self._check = Check(self, self._warn, stops=check_logprobs)
        given = playing_keys(args, file, "train", args.num_generations) | template_keys(args.chat_template_kwargs)
        warn_of_replaced(self._warn, file, given, SPELLING)
        warn_of_unknown(self._warn, file, _releases.TRL)
        if scores_several_tasks(args, reward_funcs):
            self._warn("reward-per-group", _PER_GROUP)
        if file.tree and args.top_entropy_quantile < 1:
            self._warn("loss-unweighted", _QUANTILE)
        self._folder = os.path.join(self._player.out, "model")
        self._sent: int | None = None
        # The sequences of the newest generation, until they are dealt out to the ranks. Only the main process has them.
        self._undealt: list[Sample] = []
        # The states of the job before and after the newest generation.
        self._before: dict[str, Any] | None = None
        self._after: dict[str, Any] | None = None

    @override
    def train(self, resume_from_checkpoint: Path | bool | None = None, *args: Any, **more: Any) -> TrainOutput:
        """Trains as TRL does. The jobs end with it, so that their runs are complete.

        resume_from_checkpoint: The folder of a checkpoint, or True for the last one in `output_dir`.
        args, more: The other arguments of `GRPOTrainer.train`.
        """
        refuse_frozen(self.model)
        folder = get_last_checkpoint(self.args.output_dir) if resume_from_checkpoint is True else resume_from_checkpoint
        self._after = None
        if self._pack_tokens != 0:  # An earlier evaluation has seen the model before `train` replaced its kernels.
            self.pack_proof = None
        self._player.evaluations.use(None)  # This training gets a new run.
        self._player.origins.load(folder or None)
        Internals(self).buffered_inputs = None
        if folder and self._own_tasks and self.accelerator.is_main_process:
            self._after = json.loads(pathlib.Path(folder, _STATE).read_text())
        try:
            return super().train(resume_from_checkpoint, *args, **more)
        finally:
            self.close()

    def close(self) -> None:
        """Ends the jobs. They start again when they are needed."""
        self._sent = None
        self._player.close()
        if self._script:
            self._script.first_step = None
        if self._sampler:
            self._sampler.close()
        if self._all_ranks:
            self._all_ranks.close()

    def _before_checkpoint(self, output_dir: str) -> None:
        if not self.accelerator.is_main_process:
            return
        folder = pathlib.Path(output_dir, f"{PREFIX_CHECKPOINT_DIR}-{self.state.global_step}")
        folder.mkdir(parents=True, exist_ok=True)
        self._player.origins.save(folder)
        if self._own_tasks:
            # After a resume, TRL repeats a generation that was not trained to its end. The job's state from before that
            # generation is then saved.
            (folder / _STATE).write_text(json.dumps(self._after if self._between_generations() else self._before))

    @contextlib.contextmanager
    def _evaluating(self, name: str) -> Iterator[None]:
        # The trainer has loaded older weights, but still counts the last step. They must not replace that step's result.
        if self.args.load_best_model_at_end and self.state.best_model_checkpoint and not self.is_in_train:
            name = f"{name}, with the best checkpoint"
        self._evaluated = Pooled()
        with self._player.evaluating(name):
            yield
        # TRL would log the mean of the batches, in which each rollout of a short last batch counts more.
        for metric, value in self._evaluated.take().items():
            Internals(self).metrics["eval"][metric] = [value]

    def _samples(self, inputs: list[dict[str, object]]) -> list[Sample]:
        mode, size = ("train", self.num_generations) if self.model.training else ("eval", self.num_generations_eval)
        tasks = gather_object(inputs)[::size]
        self._send_weights()
        metrics, weights, policy, comparable = self._serve_and_generate(mode, size, tasks)
        samples, self._undealt = self._undealt, []
        self._note(mode, metrics, weights)
        if mode == "train":
            self._check.begin(policy, own_sampler=bool(self._sampler), comparable=comparable)
        # TRL masks a completion only if its last token does not end a reply (`is_truncated` in grpo_trainer.py). So a
        # rollout is still trained if it ends after its last step, or after a whole tool call whose result does not fit.
        if self.mask_truncated_completions:
            samples = [s.untrained() if s.ends_cut else s for s in samples]
        return [s for s in samples if s.trained or self._whole_rollouts]

    def _serve_and_generate(self, mode: str, size: int, rows: list[dict[str, object]]) -> _Generated:
        """Generates the rollouts for these rows of the dataset.

        All ranks must call it. If the generation is interrupted, the jobs that run the script's own functions are
        closed.
        """
        work = functools.partial(self._generate_rows, mode, size, rows)
        try:
            if self._sampler or self._all_ranks:
                generated = self._with_all_serving(work, rows)
            else:
                generated = from_main_process(self.accelerator, self.args.ddp_timeout, work)
        except BaseException:
            # The job's open rollouts would otherwise go on, with the rows and environments of the next generation.
            if self._script:
                self._player.close()
            raise
        if self._may_advise_all_ranks and (text := advice(generated.metrics, self._keys)):
            self._may_advise_all_ranks = False
            self._warn("one-rank-works", text)
        return generated

    def _with_all_serving(self, work: Callable[[], _Generated], rows: list[dict[str, object]]) -> _Generated:
        """Calls `work` in the main process while all ranks serve its job, and returns its result on all of them."""
        with connected(self.accelerator.process_index, self.accelerator.num_processes) as peers:
            with contextlib.ExitStack() as serving:
                if self._sampler:
                    serving.enter_context(self._sampler.serving_with(peers))
                if self._all_ranks:
                    serving.enter_context(self._all_ranks.serving_with(peers, rows))
                result = peers.in_main_process(work)
            generated: _Generated = peers.exchange(result)[0]
            return generated

    def _generate_rows(self, mode: str, size: int, rows: list[dict[str, object]]) -> _Generated:
        """Generates the rollouts for the dataset rows of all ranks.

        The training sequences stay in this process, which deals them out later.
        """
        with self._script.playing(self, rows, self._folder) if self._script else contextlib.nullcontext(rows) as tasks:
            job, groups, metrics = self._play(mode, size, tasks)
        with handing_over(metrics):
            completions = [completions_of(group) for group in groups]
            if self._script:
                metrics |= self._script.finish(self._player.file, completions)
            else:
                metrics |= metrics_of_job(completions)
            if self.log_completions:
                add_to_table(self, [one for group in completions for one in group])
            self._undealt = [sample for group in groups for rollout in scored(group) for sample in rollout]
            comparable = self._check.can_compare(self._undealt)
        weights = weights_of(metrics, groups) | weights_of_rewards(completions) if mode == "eval" else {}
        return _Generated(metrics, weights, job.describe()["policy"], comparable)

    def _send_weights(self) -> None:
        """Gives the sampler the weights of the current step.

        All ranks must call it, because each may have only a part of the weights.
        """
        if self._sent == self.state.global_step:
            return
        if self.use_vllm:
            self.vllm_generation.sync_weights()
        elif self._lora:
            self._lora.save(self._folder)
        elif not self._sampler:
            Internals(self).save_without_upload(self._folder)
        if (self.use_vllm or self._sampler) and self._sent is None and self.accelerator.is_main_process:
            for part in (self.processing_class, self.model.config, self.model.generation_config):
                part.save_pretrained(self._folder)
        self._sent = self.state.global_step

    def _play(
        self, mode: str, size: int, tasks: list[dict[str, object]]
    ) -> tuple[Job, list[list[Row]], dict[str, float]]:
        args, file = self.args, self._player.file
        keys = self._policy() | playing_keys(args, file, mode, size)
        # An evaluation needs the sampling masks too, because TRL computes a loss for it.
        if "sampling_mask" in file.arrays:
            keys["arrays"] = file.arrays
        if self._script:
            keys |= self._script.settings(file, mode)
        # With packing, the job's warning rows-repeat is off. `_warn_of_repeats` warns of the repeats that packing
        # leaves.
        if not self._why_repeated and not file.has("warnings.rows-repeat"):
            keys["warnings.rows-repeat"] = "ignore"
        own = self._own_tasks and mode == "train"
        self._player.trainer = self._for_rewards()
        generations = math.ceil(self.state.max_steps * args.gradient_accumulation_steps / args.steps_per_generation)
        running_job = functools.partial(
            self._player.job,
            mode,
            keys,
            self.state.global_step,
            None if self.use_vllm or self._sampler else self._folder,
            adapter=served_adapter(self),
            groups=generations * len(tasks) if own else 0,
        )
        job = running_job(state=self._after if own else None)
        if own:
            self._before = job.state_dict()
            try:
                batch = job.batch(len(tasks))
            except NoTasksLeft:  # Dropped groups have used the tasks up. A new job gets more tasks, as after a resume.
                self._player.make_way()
                job = running_job(state=self._before)
                batch = job.batch(len(tasks))
            self._after = job.state_dict()
            self._player.rest(job)
            groups, metrics = received(batch)
            # The order in which groups end must not decide which step trains them.
            groups.sort(key=lambda group: group[0]["group_id"])
        else:
            groups, metrics = self._player.play(job, tasks)
        self._explain_repeats(job)
        return job, groups, metrics

    def _warn(self, code: str, text: str) -> None:
        """Shows a warning in the main process.

        If the job makes the warning an error, each rank that calls this method raises it.
        """
        if self.accelerator.is_main_process or self._player.file.action_of(code) == "error":
            self._player.warn(code, text)

    def _explain_repeats(self, job: Job) -> None:
        """Tells the user once why the trainer does not pack, after the job has given the warning rows-repeat, which
        advises packing.
        """
        if self._why_repeated and not self._explained and any(one["code"] == "rows-repeat" for one in job.warnings()):
            self._explained = True
            self._player.warn(
                "rows-repeat",
                f"rows-repeat: FocusTrainer computes shared tokens more than once, because {self._why_repeated}; see `focus help reference/trainers`",
            )

    def _for_rewards(self) -> dict[str, Any]:
        """Returns the facts about the training from which the job builds TRL's arguments for a reward."""
        told = {"max_steps": self.state.max_steps, "parses_replies": parses_replies(Internals(self).tokenizer)}
        batches = self.callback_handler.train_dataloader
        # Rewards get no epochs if TRL's epochs do not count passes over the tasks.
        if self._own_tasks or batches is None or not has_length(batches):
            return told
        return told | {
            "num_train_epochs": self.state.num_train_epochs,
            "steps_per_epoch": math.ceil(len(batches) / self.args.gradient_accumulation_steps),
        }

    def _policy(self) -> dict[str, Any]:
        file, variables = self._player.file, self.args.chat_template_kwargs
        if self._sampler:
            return self._sampler.keys(self._folder)
        if self.use_vllm:
            return file.served([self.vllm_generation.vllm_client.base_url], self._folder, variables) | model_keys(self)
        local = {"policy.kind": file.section("policy").get("kind", "local"), "policy.model": self._folder}
        return (local if uses_local_engine(file) else {}) | template_keys(variables)

    def _note(self, mode: str, metrics: dict[str, float], weights: dict[str, float]) -> None:
        """Adds the metrics of a generation to TRL's log.

        The metric `seconds/hand_over` is held back until the sequences have been dealt out to the ranks.
        """
        log = Internals(self).metrics[mode]
        self._hand_over = {name: value for name, value in metrics.items() if name.endswith(HAND_OVER)}
        for name, value in metrics.items():
            if name not in self._hand_over:
                log[name].append(value)
        if mode == "train":
            self.state.num_input_tokens_seen += metrics["num_tokens"]
        else:
            self._evaluated.add(
                {name: metrics[name] for name in metrics.keys() - {"num_tokens", *self._hand_over}}, weights
            )
        log["num_tokens"] = [self.state.num_input_tokens_seen]


def _never_called(**_: object) -> None:
    """Stands for the reward function that TRL requires."""
