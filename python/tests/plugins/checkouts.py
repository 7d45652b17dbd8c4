"""The advantages of slime, miles, NeMo-RL and prime-rl. They need clones, so CI does not run this; see .ci/README.md."""

import collections
import os
import pathlib
import sys
import tempfile
import unittest
from types import SimpleNamespace
from unittest import mock

import msgspec
import numpy
import routed
import runs
import slime_flags
import torch
from focus_rollouts import Job, Run, arrays, filled, trainers, weighted
from focus_rollouts.plugins._slime.rules import HOOK
from theirs import SIZE, GradientTest, batches, filler_scale, kept, load, padded
from transformers import AutoModelForCausalLM


class SlimeTest(GradientTest):
    centering = ("--use-score-centering", "--score-centering-top-k=4", "--pg-loss-type=reinforce")

    def converted(self, rows, *flags):
        """Returns what the trainer makes of the converter's samples."""
        import slime_on_cpu
        from slime.utils.types import Sample

        args = slime_on_cpu.parsed(*slime_flags.LINE.split(), *flags, custom_reward_post_process_path=HOOK)
        return slime_on_cpu.converted(args, [Sample.from_dict(trainers.slime(row)) for row in rows])

    def advantages(self, rows):
        out = self.converted(rows)
        self.assertEqual(out["tokens"], [row["token_ids"] for row in rows])
        self.assertEqual(out["rollout_log_probs"], [row["logprobs"][row["prompt_len"] :] for row in rows])
        # The trainer's loss divides each sequence by the trained tokens of its whole rollout.
        tokens = collections.Counter()
        for row, mask in zip(rows, out["loss_masks"]):
            tokens[row["rollout_id"]] += sum(mask)
        self.assertEqual(out["rollout_mask_sums"], [tokens[row["rollout_id"]] for row in rows])
        return torch.tensor(out["rewards"])[:, None] * padded(out["loss_masks"])

    def test_with_and_without_fillers(self):
        for groups in batches(runs.flaky_folds()):
            rows = [row for group in groups for row in filled(group, SIZE)]
            self.assertEqual(len({trainers.slime(row)["rollout_id"] for row in rows}), SIZE * len(groups))
            self.assert_gradient(rows, self.advantages(rows))
            self.assert_gradient(kept(groups), self.advantages(kept(groups)))

    def test_a_penalty_for_length(self):
        rows = kept(Run(runs.flaky(runs.SOFT)).groups())
        self.assert_gradient(rows, self.advantages(rows))

    def test_score_centering_gets_the_top_logprobs(self):
        [group] = Run(runs.with_top_logprobs()).groups()
        rows = filled(group, 4)
        out = self.converted(rows, *self.centering)
        for i, row in enumerate(rows):
            start, is_sampled = row["prompt_len"], numpy.array(row["sampled_mask"], bool)
            for theirs, ours in ("rollout_topk_token_ids", "top_ids"), ("rollout_topk_log_probs", "top_logprobs"):
                numpy.testing.assert_array_equal(out[theirs][i][is_sampled[start:]], arrays(row)[ours][is_sampled])


class SlimeMasksTest(unittest.TestCase):
    def test_score_centering_gets_the_logprobs_of_each_mask(self):
        """slime checks that each mask has the sampled token with its logprob."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        url = self.enterContext(routed.server(*routed.VLLM, "--top-logprobs"))
        keys = {
            "tasks": {"count": 1},
            "env": "calculator",
            "search": {"kind": "group", "size": 4},
            "agent": {"max_steps": 2},
            "sampling": {"top_p": 0.9, "top_k": 4, "top_logprobs": 4},
            "policy": {"kind": "server", "url": url, "tokenizer": routed.model(folder)},
            "arrays": ["sampling_mask"],
        }
        with Job(keys, out=folder / "run") as job:
            rows = job.batch(1).rows()
        out = SlimeTest().converted(rows, *SlimeTest.centering, "--rollout-top-p=0.9")
        for row, logprobs, offsets in zip(rows, out["rollout_top_p_log_probs"], out["rollout_top_p_token_offsets"]):
            sums = [numpy.exp(one).sum() for one in numpy.split(logprobs, offsets[1:-1])]
            want = numpy.exp(arrays(row)["top_logprobs"][row["prompt_len"] :]).sum(1)
            numpy.testing.assert_allclose(sums, want, rtol=1e-6)


class MilesTest(SlimeTest):
    centering = ("--loss-type=score_centering", "--rollout-top-logprobs-num=4")

    def converted(self, rows, *flags):
        import miles_on_cpu
        from miles.ray.rollout.train_data_conversion import convert_samples_to_train_data
        from miles.rollout.generate_utils.rollout_topk_logprobs import validate_rollout_topk_logprobs_sample
        from miles.utils.types import Sample

        line = [*slime_flags.LINE.split(), "--rollout-num-gpus=1", f"--custom-reward-post-process-path={HOOK}"]
        args = miles_on_cpu.for_rollouts(miles_on_cpu.parsed(*line, *flags))
        samples = [Sample.from_dict(trainers.slime(row)) for row in rows]
        for sample in samples:
            sample.validate()
            if args.rollout_top_logprobs_num:
                validate_rollout_topk_logprobs_sample(sample, args.rollout_top_logprobs_num)
        return convert_samples_to_train_data(args, samples, {}, None, trainers.slime_advantages)


class NeMoTest(GradientTest):
    def advantages(self, rows):
        names = "extract_initial_prompt_messages", "add_grpo_token_loss_masks_and_generation_logprobs"
        grpo = load("nemo_rl/algorithms/grpo.py", *names, backfill_missing_routed_experts=mock.Mock())
        utils = load("nemo_rl/algorithms/utils.py", "calculate_baseline_and_std_per_prompt")
        estimator = load(
            "nemo_rl/algorithms/advantage_estimator.py", "GRPOAdvantageEstimator", **vars(utils)
        ).GRPOAdvantageEstimator
        data = [trainers.nemo_rl(row, 0) for row in rows]
        logs = [datum["message_log"] for datum in data]
        lengths, rewards, multipliers = (
            torch.tensor([datum[key] for datum in data]) for key in ("length", "total_reward", "loss_multiplier")
        )
        prompts = padded(
            torch.cat([m["token_ids"] for m in log]) for log in grpo.extract_initial_prompt_messages(logs, lengths)
        )
        grpo.add_grpo_token_loss_masks_and_generation_logprobs(logs)
        mask = padded(torch.cat([m["token_loss_mask"] for m in log]) for log in logs) * multipliers[:, None]
        out = estimator(
            SimpleNamespace(use_leave_one_out_baseline=False, normalize_rewards=True), None
        ).compute_advantage(prompts, rewards, mask)
        return [tokens[row["prompt_len"] :] for row, tokens in zip(rows, out * mask, strict=True)]

    def test_with_and_without_fillers(self):
        for groups in batches():
            rows = [row for group in groups for row in filled(group, SIZE)]
            self.assert_gradient(rows, self.advantages(rows), filler_scale)
            self.assert_gradient(kept(groups), self.advantages(kept(groups)))


class PrimeTest(GradientTest):
    def test_packed_rows_have_our_advantages_and_the_ratio_1(self):
        api = load(
            "prime_rl/transports/rollouts/types.py",
            "EncodedTensor",
            "MicroBatch",
            "RoutedExperts",
            "TrainingSample",
            msgspec=msgspec,
        )
        sys.path += os.environ["FOCUS_TRAINERS"].split(os.pathsep)
        sys.modules["prime_rl.transports.rollouts.types"] = api
        from prime_rl.trainer.batch import prepare_batch

        model = AutoModelForCausalLM.from_pretrained(runs.REPOSITORY / "policy/tinylm/model", dtype="float32")
        for run in (runs.flaky("sampling.temperature=0.7"), runs.proposal(), runs.proposal("search/tree-grpo")):
            for row in kept(Run(run).groups()):
                [[packed]] = prepare_batch([api.TrainingSample(**trainers.prime_rl(row, "env", 2048))], 2048, 1, sum)
                self.assertEqual(packed.advantages, weighted(row))
                ids, mask = torch.tensor(packed.input_ids), torch.tensor(packed.loss_mask)[1:]
                logits = model(ids[None]).logits[0] / torch.tensor(packed.temperatures)[:, None]
                own = logits[:-1].log_softmax(-1).gather(1, ids[1:, None])[:, 0]
                torch.testing.assert_close(
                    own[mask], torch.tensor(packed.inference_logprobs)[1:][mask], atol=2e-4, rtol=0
                )
