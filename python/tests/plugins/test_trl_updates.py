"""The contract, with whole steps of FocusTrainer."""

import pickle
from collections.abc import Sequence
from unittest import mock

import torch
import two_ranks
from accelerate.utils import gather_object
from contract import ENTROPY, KL, REFERENCE, SIZE, Case, Contract, Update, divisor, every, key, take_gradient, weight
from datasets import Dataset
from focus_rollouts import Row
from focus_rollouts.plugins._passes import Sorted
from focus_rollouts.plugins.trl import FocusTrainer
from plugged import MODEL, TASKS, TREE, PluginTest
from transformers import AutoModelForCausalLM, PrinterCallback, TrainerCallback
from trl import GRPOConfig

LOSSES = {"batch": "dapo", "sums": "dr_grpo", "rollouts": "grpo", "tokens": "bnpo"}
LIMIT = 128  # of a completion
SPLIT = "folds", "tree", "subagents"


class Recorder(TrainerCallback):
    def __init__(self, trainer: FocusTrainer) -> None:
        self.sequences, self.updates = [], []
        self.packed = False
        self.compute_loss = trainer.compute_loss
        trainer.compute_loss = self.record_and_compute
        trainer.add_callback(self)

    def record_and_compute(self, model: torch.nn.Module, parts: list[dict], **more: object) -> torch.Tensor:
        for part in parts:
            self.packed |= "packed" in part
            self.sequences += [key(s.ids, s.mask) for s in part["samples"]]
        return self.compute_loss(model, parts, **more)

    def on_pre_optimizer_step(self, *_: object, model: torch.nn.Module, **__: object) -> None:
        self.updates.append(Update(gather_object(self.sequences), take_gradient(model)))
        self.sequences = []


class Steps(Contract):
    usual = further = ()

    def trainer(
        self, settings: list[str], folder: str = MODEL, pack_tokens: int | None = 0, **config: object
    ) -> FocusTrainer:
        args = GRPOConfig(
            str(self.dir),
            use_cpu=True,
            bf16=False,
            gradient_checkpointing=False,
            report_to="none",
            disable_tqdm=True,
            save_strategy="no",
            logging_steps=1,
            learning_rate=0,
            max_grad_norm=0,
            num_generations=SIZE,
            max_completion_length=LIMIT,
            steps_per_generation=len(TASKS),
            use_bias_correction_kl=False,
            model_init_kwargs={"dtype": "float32"},
            **config,
        )
        data = Dataset.from_list(TASKS)
        return FocusTrainer(folder, args=args, train_dataset=data, job=self.job, set=settings, pack_tokens=pack_tokens)

    def train(self, case: Case, settings: list[str], folder: str, **config: object) -> tuple[Recorder, float]:
        trainer = self.trainer(
            [*settings, "agent.max_tokens=12", "warnings.loss-unweighted=error"],
            folder,
            loss_type=LOSSES[case.averaging],
            beta=0 if case.terms == "plain" else KL,
            entropy_coef=ENTROPY if case.terms == "penalties" else 0,
            max_steps=case.updates * config.get("num_iterations", 1),
            gradient_accumulation_steps=len(TASKS) // case.updates,
            **config,
        )
        if trainer.ref_model:
            trainer.ref_model.model.norm.weight.data *= REFERENCE
        recorder = Recorder(trainer)
        trainer.remove_callback(PrinterCallback)
        trainer.train()
        return recorder, trainer.state.log_history[0]["reward"]

    def check(self, case: Case) -> None:
        self.model = AutoModelForCausalLM.from_pretrained(MODEL, dtype=torch.float32)
        super().check(case)

    def divisors(self, case: Case, row: Row, update: Sequence[Row], batch: Sequence[Row]) -> tuple[float, float]:
        """TRL's entropy bonus is a mean over tokens under each loss."""
        return divisor(case, row, update, batch) * (LIMIT if case.averaging == "sums" else 1), weight(update)


class OneRankTest(Steps, PluginTest):
    usual = (Case("folds", 2, "sums", "penalties"),)
    # Plain groups keep TRL's entropy bonus, which depends on the rows of each pass.
    further = (
        *every(["groups", *SPLIT], ["batch"], ["plain", "kl"]),
        *every(["groups"], ["sums", "rollouts"], ["kl"]),
        *every(SPLIT, ["batch", "sums"], ["penalties"]),
        *(Case("history", 2, averaging, "penalties") for averaging in LOSSES),
    )

    def run_batch(self, case: Case, settings: list[str], folder: str) -> tuple[list[Update], float]:
        recorder, reward = self.train(case, settings, folder, per_device_train_batch_size=SIZE)
        return recorder.updates, reward

    def test_the_start_tells_of_a_threshold_without_weights(self) -> None:
        with self.assertWarnsRegex(UserWarning, "top_entropy_quantile.*loss-unweighted"):
            self.trainer([TREE], top_entropy_quantile=0.5)


class TwoRanksTest(Steps, PluginTest):
    """Each batch is also packed, and trained twice."""

    usual = (Case("tree", 2, "batch", "penalties"),)
    further = (*every(["groups", *SPLIT], ["batch"], ["kl"]), Case("folds", 2, "sums", "penalties"))

    def run_batch(self, case: Case, settings: list[str], folder: str) -> tuple[list[Update], float]:
        def train() -> None:
            config = {"per_device_train_batch_size": SIZE // 2, "num_iterations": 2, "pack_tokens": None}
            recorder, reward = self.train(case, settings, folder, **config, **two_ranks.CONFIG)
            self.assertTrue(recorder.packed)
            if torch.distributed.get_rank() == 0:
                (self.dir / "updates").write_bytes(pickle.dumps((recorder.updates, reward)))

        with mock.patch.object(Sorted, "cheaper", return_value=True):  # these rows are too short to be worth a pack
            two_ranks.run(self.dir, train)
        updates, reward = pickle.loads((self.dir / "updates").read_bytes())
        for first, again in zip(updates[: case.updates], updates[case.updates :], strict=True):
            self.assertEqual(again.sequences, first.sequences)
            torch.testing.assert_close(again.gradient, first.gradient)
        return updates[case.updates :], reward
