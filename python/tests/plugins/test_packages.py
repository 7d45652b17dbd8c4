"""The advantages that TRL, SkyRL and AReaL compute from our rows."""

import dataclasses
import tempfile
from types import SimpleNamespace
from unittest import mock

import runs
import torch
from datasets import Dataset
from focus_rollouts import Run, complete, filled, info, trainers
from theirs import (
    SIZE,
    GradientTest,
    batches,
    filler_scale,
    kept,
    load,
    padded,
    unregistered,
)
from trl import GRPOConfig, GRPOTrainer


class TRLTest(GradientTest):
    def advantages(self, rows):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        inputs = [{"prompt": "any"} for _ in rows]
        trainer = GRPOTrainer(
            model=str(runs.REPOSITORY / "policy/tinylm/model"),
            train_dataset=Dataset.from_list(inputs),
            reward_funcs=lambda reward, **_: reward,
            rollout_func=lambda prompts, trainer: trainers.trl(rows),
            args=GRPOConfig(
                folder,
                use_cpu=True,
                bf16=False,
                report_to="none",
                num_generations=SIZE,
                per_device_train_batch_size=len(rows),
            ),
        )
        trainer.model.train()
        out = trainer._generate_and_score_completions(inputs)
        return out["advantages"][:, None] * out["completion_mask"] * out["tool_mask"]

    def test_failed_rollouts(self):
        for groups in batches():
            rows = [row for group in groups for row in group]
            self.assert_gradient(rows, self.advantages(rows))

    def test_failed_rollouts_that_have_no_row(self):
        rows = [row for group in next(batches()) for row in filled(kept([group]), SIZE)]
        self.assert_gradient(rows, self.advantages(rows))


class SkyRLTest(GradientTest):
    def output(self, rows):
        base = load("skyrl/train/generators/base.py", "TrajectoryID", dataclass=dataclasses.dataclass)
        with mock.patch.dict("sys.modules", {"skyrl.train.generators.base": base}):
            return trainers.skyrl(rows)

    def advantages(self, rows, prompts, step_wise):
        out = self.output(rows)
        names = "validate_generator_output", "_validate_step_wise_fields", "_validate_per_token_side_channels"
        checks = load("skyrl/train/utils/trainer_utils.py", *names, SAMPLE_SUPPORT_FIELD="rollout_sample_support")
        checks.validate_generator_output(prompts * SIZE, out, step_wise=step_wise)
        grpo = load(
            "skyrl/backends/skyrl_train/utils/ppo_utils.py",
            "compute_grpo_outcome_advantage",
            register_advantage_estimator=unregistered,
            AdvantageEstimator=mock.Mock(),
        ).compute_grpo_outcome_advantage
        skyrl = load(
            "skyrl/train/trainer.py",
            "compute_advantages_and_returns",
            ppo_utils=SimpleNamespace(compute_advantages_and_returns=grpo),
        )

        class Batch(dict):
            def to(self, device):
                return self

        mask = padded([1] * len(ids) for ids in out["response_ids"])
        data = Batch(rewards=torch.tensor(out["rewards"])[:, None], response_mask=mask, values=None)
        uids = [name.instance_id if step_wise else i // SIZE for i, name in enumerate(out["trajectory_ids"])]
        data.metadata = {"uids": uids, "is_last_step": out["is_last_step"], "avg_response_length": 1}
        trainer = mock.MagicMock(**{"cfg.generator.step_wise_trajectories": step_wise})
        return skyrl.compute_advantages_and_returns(trainer, data)["advantages"] * padded(out["loss_masks"])

    def test_step_wise_with_one_task_in_several_groups(self):
        for groups in batches(runs.flaky_folds()):
            rows = [{**row, "task_id": "the same"} for row in kept(groups)]
            self.assert_gradient(rows, self.advantages(rows, len(groups), step_wise=True))

    def test_the_only_rollout_that_is_left_of_a_group(self):
        rows = kept(Run(runs.flaky("search.size=2", "tasks.count=24")).groups())
        self.assertTrue(any(row["trained_rollouts"] == 1 and row["reward"] for row in rows))
        self.assert_gradient(rows, self.advantages(rows, 24, step_wise=True))

    def test_by_position(self):
        for groups in batches():
            rows = [row for group in groups for row in group]
            self.assert_gradient(rows, self.advantages(rows, len(groups), step_wise=False), filler_scale)

    def test_its_filter_masks_only_cut_replies(self):
        rows = kept(Run(runs.flaky(runs.SHORT)).groups())
        out = self.output(rows)
        masks = load("skyrl/train/generators/utils.py", "apply_overlong_filtering").apply_overlong_filtering(
            out["loss_masks"], out["stop_reasons"]
        )
        whole = [info(row)["turns"][-1]["finish"] == "stop" for row in rows]
        self.assertEqual(set(whole), {True, False})
        self.assertEqual([any(mask) for mask in masks], whole)


class AReaLTest(GradientTest):
    def advantages(self, rows):
        utils = load("areal/utils/data.py", "Normalization", "KLEstimator", dist=torch.distributed)
        norm = SimpleNamespace(
            mean_level="group", std_level="group", mean_leave1out=False, std_unbiased=True, group_size=SIZE, eps=1e-5
        )
        actor = SimpleNamespace(
            config=SimpleNamespace(overlong_reward_penalty=False, use_decoupled_loss=True),
            reward_norm=utils.Normalization(norm),
            adv_norm=None,
            reward_bias=0,
            reward_scaling=1,
            reward_clip=20,
            kl_ctl=0,
            kl_estimator=utils.KLEstimator(),
            mask_no_eos_with_zero=False,
            discount=1,
            gae_lambda=1,
        )
        parts = [trainers.areal(row, dict.fromkeys(row["span_version"], 0)) for row in rows]
        data = {
            key: torch.cat([p[key] for p in parts]) if key == "rewards" else padded(p[key][0] for p in parts)
            for key in parts[0]
        }
        out = load("areal/trainer/ppo/actor.py", "_compute_advantages")._compute_advantages(actor, data)
        # AReaL keeps the advantage of a token at the position that predicts it.
        return [
            tokens[row["prompt_len"] - 1 :]
            for row, tokens in zip(rows, out["advantages"] * out["loss_mask"], strict=True)
        ]

    def test_complete_groups(self):
        rows = [row for group in next(batches()) if complete(group, SIZE) for row in group]
        self.assert_gradient(rows, self.advantages(rows))

    def test_filled_groups(self):
        for groups in batches():
            rows = [row for group in groups for row in filled(group, SIZE)]
            self.assert_gradient(rows, self.advantages(rows), filler_scale)
