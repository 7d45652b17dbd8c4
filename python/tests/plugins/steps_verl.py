"""The contract, with verl's `fit` and its FSDP2 workers on two ranks. Ray, the queue and vLLM are stand-ins.

verl chooses its device when it is imported, so the stage `trainers` runs this file alone, with the variables for that.
"""

import contextlib
import sys
from unittest import mock

import torch
from contract import ENTROPY, KL, Case, Contract, Update, every
from overrides import like
from plugged import MODEL, TASKS
from test_verl_plugin import CheckpointEngineManager, OmegaConf, VerlTrainerTest
from transformers import AutoModelForCausalLM
from verl_ranks import RANKS, Ranks, always_pack, assert_shared

MODES = {"tokens": "token-mean", "sums": "seq-mean-token-sum", "rollouts": "seq-mean-token-mean"}


def overrides(case: Case, folder: str) -> list[str]:
    settings = {
        "model.path": folder,
        "model.use_remove_padding": case.updates == 2,  # packs need neither value
        "model.use_fused_kernels": case.updates == 2,  # so both ways to compute logprobs run
        "model.fused_kernel_options.impl_backend": "torch",  # the others need a GPU
        "model.override_config.attn_implementation": "sdpa",
        "model.enable_gradient_checkpointing": case.terms == "penalties",
        "rollout.temperature": 1.0,
        "rollout.prompt_length": 512,
        "rollout.log_prob_micro_batch_size_per_gpu": 4,
        "ref.log_prob_micro_batch_size_per_gpu": 4,
        "ref.fsdp_config.mixed_precision.param_dtype": "fp32",
        "actor.fsdp_config.mixed_precision.param_dtype": "fp32",
        "actor.strategy": "fsdp2",
        "actor.optim.lr": 0,
        "actor.optim.clip_grad": 1e9,
        "actor.shuffle": True,
        "actor.use_dynamic_bsz": case.updates == 1,  # so both kinds of micro-batches run
        "actor.ppo_micro_batch_size_per_gpu": 4,
        "actor.ppo_mini_batch_size": len(TASKS) // case.updates,
        "actor.loss_agg_mode": MODES[case.averaging],
    }
    if case.terms == "penalties":
        settings |= {"actor.use_kl_loss": True, "actor.kl_loss_coef": KL, "actor.entropy_coeff": ENTROPY}
    return [f"actor_rollout_ref.{name}={value}" for name, value in settings.items()]


def fit_one_step(trainer, ranks: Ranks) -> dict[str, float]:
    """Returns the metrics that verl has logged."""
    vars(trainer).update(
        global_steps=0,
        total_training_steps=1,
        steps_per_epoch=1,
        actor_rollout_wg=ranks,
        ref_policy_wg=ranks,
        ref_in_actor=False,
        checkpoint_manager=like(CheckpointEngineManager, **{"update_weights.return_value": None}),
        _shutdown_dump_executor=mock.Mock(),
        _get_n_gpus_for_throughput=lambda: RANKS,
    )
    with (
        contextlib.closing(trainer.agent_loop_manager._player),
        mock.patch("verl.trainer.ppo.v1.trainer_base.Tracking"),
    ):
        trainer.fit(trainer.agent_loop_manager)
    return trainer.logger.log.call_args.kwargs["data"]


def forget_focus(_: object) -> None:
    """Runs in a worker. A machine that only trains need not have focus."""
    sys.modules.update({name: None for name in sys.modules if name.startswith("focus_rollouts")})


class WithRanks(Contract, VerlTrainerTest):
    tasks = TASKS
    usual = further = ()

    def run_batch(self, case: Case, settings: list[str], folder: str) -> tuple[list[Update], float]:
        self.model = AutoModelForCausalLM.from_pretrained(MODEL, dtype=torch.float32)
        trainer = self.trainer(
            *overrides(case, folder), "trainer.val_before_train=false", set=settings, server=self.serve()
        )
        OmegaConf.resolve(trainer.config)
        ranks = Ranks(trainer.config.actor_rollout_ref, self.queue, self.dir)
        self.addCleanup(ranks.close)
        logged = self.fit(case, trainer, ranks)
        self.assertEqual(logged["critic/rewards/mean"], logged["critic/score/mean"])
        return ranks.updates(), logged["critic/score/mean"]


class VerlContractTest(WithRanks):
    usual = (Case("groups", 2, "tokens"), Case("folds", 1, "sums"), Case("tree", 2, "tokens", "penalties"))
    further = (
        *every(["groups", "folds", "tree", "subagents"], ["tokens"], ["plain", "penalties"]),
        Case("tree", 2, "sums", "penalties"),
        Case("history", 2, "rollouts", "penalties"),
    )

    def fit(self, case: Case, trainer, ranks: Ranks) -> dict[str, float]:
        ranks.run(always_pack)
        logged = fit_one_step(trainer, ranks)
        assert_shared(self, logged, "actor", *(["ref"] if case.terms == "penalties" else []))
        return logged

    def fit_without_focus(self, _: Case, trainer, ranks: Ranks) -> dict[str, float]:
        ranks.call("execute_with_func_generator", [repr, forget_focus])
        with self.assertWarnsRegex(UserWarning, "single sequences.*cannot load focus.*packs-off"):
            return fit_one_step(trainer, ranks)

    def test_a_worker_without_focus(self) -> None:
        self.fit = self.fit_without_focus
        self.check(Case("tree", 1, "tokens", "penalties"))
