"""The contract, with whole steps of FocusTrainer. It holds for one update in a batch; see docs/reference/trainers.md."""

import torch
from contract import KL, REFERENCE, SIZE, Case, Contract, Update, key, take_gradient
from datasets import Dataset
from focus_rollouts.plugins.trl import FocusTrainer
from plugged import MODEL, TASKS, TREE, PluginTest
from transformers import AutoModelForCausalLM, PrinterCallback, TrainerCallback
from trl import GRPOConfig


class Recorder(TrainerCallback):
    def __init__(self, trainer: FocusTrainer) -> None:
        self.sequences, self.updates = [], []
        self.compute_loss = trainer.compute_loss
        trainer.compute_loss = self.record_and_compute
        trainer.add_callback(self)

    def record_and_compute(self, model: torch.nn.Module, parts: list[dict], **more: object) -> torch.Tensor:
        self.sequences += [key(s.prompt + s.response, s.mask) for part in parts for s in part["samples"]]
        return self.compute_loss(model, parts, **more)

    def on_pre_optimizer_step(self, *_: object, model: torch.nn.Module, **__: object) -> None:
        self.updates.append(Update(self.sequences, take_gradient(model)))
        self.sequences = []


class TRLContractTest(Contract, PluginTest):
    usual = (Case("folds", 1, "tokens", "kl"),)
    further = (Case("groups", 1, "tokens", "kl"), Case("subagents", 1, "tokens", "kl"), Case("tree", 1, "tokens"))

    def trainer(self, settings: list[str], **config: object) -> FocusTrainer:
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
            per_device_train_batch_size=SIZE,
            steps_per_generation=len(TASKS),
            use_bias_correction_kl=False,
            model_init_kwargs={"dtype": "float32"},
            **config,
        )
        data = Dataset.from_list(TASKS)
        return FocusTrainer(MODEL, args=args, train_dataset=data, job=self.job, set=settings, pack_tokens=0)

    def run_batch(self, case: Case, settings: list[str], folder: str) -> tuple[list[Update], float]:
        self.model = AutoModelForCausalLM.from_pretrained(folder, dtype=torch.float32)
        trainer = self.trainer(
            [*settings, "agent.max_tokens=12"],
            beta=KL if case.terms == "kl" else 0,
            max_steps=case.updates,
            gradient_accumulation_steps=len(TASKS) // case.updates,
        )
        if trainer.ref_model:
            trainer.ref_model.model.norm.weight.data *= REFERENCE
        recorder = Recorder(trainer)
        trainer.remove_callback(PrinterCallback)
        trainer.train()
        return recorder.updates, trainer.state.log_history[0]["reward"]

    def test_the_start_tells_of_terms_without_weights(self) -> None:
        for name in ("beta", "entropy_coef"):
            with self.subTest(name), self.assertWarnsRegex(UserWarning, f"{name}.*loss-unweighted"):
                self.trainer([TREE], **{name: 0.1})
