"""The rules for the critic of slime, and its hook. checkouts_slime_critic.py runs them with slime's own code."""

import os
import pathlib
import sys
import tempfile
import unittest
from argparse import Namespace
from types import SimpleNamespace
from unittest import mock

import numpy
import runs
import torch
from focus_rollouts import Run, gae, trainable, trainers
from focus_rollouts.plugins._jobfile import JobFile
from focus_rollouts.plugins._samples import scored
from focus_rollouts.plugins._slime.critic import GAE
from focus_rollouts.plugins._slime.rules import HOOK, sampling
from focus_rollouts.plugins._slime.samples import Converter
from focus_rollouts.plugins._slime.settings import follow
from slime_flags import SLIME, Place, flags_of, slime_args

PPO = {
    "advantage_estimator": "ppo",
    "custom_advantage_function_path": GAE,
    "custom_reward_post_process_path": HOOK,
    "dynamic_sampling_filter_path": None,
    "gamma": 1.0,
    "grpo_std_normalization": False,
    "kl_coef": 0.0,
    "lambd": 0.95,
    "megatron_config_path": None,
    "n_samples_per_prompt": 2,
    "opd_type": None,
    "rollout_max_response_len": 12,
    "rollout_temperature": 1.0,
    "rollout_top_k": -1,
    "rollout_top_p": 1.0,
    "use_rollout_routing_replay": False,
}
GRPO = {"advantage_estimator": "grpo", "custom_advantage_function_path": None, "lambd": 1.0}


def folded_rows():
    """Returns sequences with observations and penalties. Their own advantages are those of GRPO."""
    folds = (
        "context={kind: summarize, trigger: {kind: turns, every: 2}, max_reply_tokens: 32, structured_summary: true}"
    )
    rows = list(filter(trainable, Run(runs.play("notes", folds, "search.size=2")).rows()))
    assert any(row["return"] != row["reward"] for row in rows)
    assert any(0 in row["loss_mask"][row["prompt_len"] :] for row in rows)
    return rows


def with_values(rows):
    """Returns what a rank of the trainer has for these sequences, and the values in the layout of `gae`."""
    generator = torch.Generator().manual_seed(0)
    values = [torch.randn(len(row["token_ids"]), generator=generator) for row in rows]
    samples = [SimpleNamespace(**trainers.slime(row)) for row in rows]
    return {
        "rewards": trainers.slime_advantages(Namespace(**PPO), samples)[1],
        "loss_masks": [torch.tensor(sample.loss_mask) for sample in samples],
        "total_lengths": [len(sample.tokens) for sample in samples],
        "response_lengths": [sample.response_length for sample in samples],
        "values": [own[row["prompt_len"] :] for row, own in zip(rows, values)],
    }, values


def assert_follows_gae(rows, values, lam, advantages, returns):
    for row, want, *got in zip(rows, gae(rows, values, lam, lam), advantages, returns, strict=True):
        trained = numpy.flatnonzero(row["loss_mask"])
        for mine, theirs in zip(want, got):
            numpy.testing.assert_allclose(theirs[trained - row["prompt_len"]], mine[trained], atol=1e-5)


class RulesTest(unittest.TestCase):
    def problems(self, *job, roles=None, **flags):
        if roles:
            path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "roles.yaml")
            path.write_text(f"megatron: {roles}")
            flags["megatron_config_path"] = str(path)
        self.args, self.file = slime_args(**PPO | flags), JobFile(os.devnull, job)
        found = follow(self.args, self.file, flags_of(SLIME))
        return "\n".join(filter(found.get, found))

    def test_the_job_gets_the_setting_for_a_critic(self):
        self.assertEqual(self.problems("context=summarize"), "")
        keys = self.file.training(sampling(self.args))
        self.assertEqual({key: keys[key] for key in keys if "credit" in key}, {"credit": {"kind": "critic"}})

    def test_a_critic_with_its_own_flags_needs_the_lambda_1(self):
        self.assertEqual(self.problems(roles="[{role: critic, overrides: {lambd: 1}}]"), "")
        self.assertEqual(self.problems(roles="[{role: critic, args: {lambd: 1}}]"), "")
        self.assertEqual(self.problems(roles="[{role: actor, overrides: {lambd: 0.9}}]", lambd=1.0), "")
        self.assertIn("add `lambd: 1`", self.problems(roles="[{role: actor, overrides: {lambd: 1}}]"))

    def test_refusals(self):
        nonzero = "slime.rollout.filter_hub.dynamic_sampling_filters.check_reward_nonzero_std"
        unhooked = "[{role: actor, overrides: {custom_advantage_function_path: null}}]"
        for why, job, flags in [
            ("--gamma is 0.99", [], {"gamma": 0.99}),
            ("remove `gamma`", [], {"lambd": 1, "roles": "[{role: critic, overrides: {gamma: 0.9}}]"}),
            ("remove `gamma`", [], {"lambd": 1, "roles": "[{role: actor, overrides: {gamma: 0.9}}]"}),
            ("--use-kl-loss", [], {"kl_coef": 0.01}),
            ("from 0 to 1", [], {"lambd": 1.5}),
            ("remove --dynamic-sampling-filter-path", [], {"dynamic_sampling_filter_path": nonzero}),
            (f"add --custom-advantage-function-path {GAE}", [], {"custom_advantage_function_path": None}),
            (f"add --custom-advantage-function-path {GAE}", [], {"lambd": 1, "roles": unhooked}),
            ("search.pilot", ["search.pilot=1"], {}),
            ("--lambd would have no effect", [], GRPO | {"lambd": 0.9}),
            ("needs a critic", [], GRPO | {"custom_advantage_function_path": GAE}),
            ("nothing would give a baseline", ["credit=critic"], GRPO | {"grpo_std_normalization": True}),
        ]:
            with self.subTest(why):
                self.assertIn(why, self.problems(*job, **flags))
        self.assertEqual(self.problems(**GRPO), "")


class HookTest(unittest.TestCase):
    def setUp(self):
        """Stands in for context parallelism with one rank that keeps its values in the reverse order."""

        def reverse(tensor, total_length, response_length):
            self.assertEqual(len(tensor), response_length)
            return tensor.flip(0)

        parallel = SimpleNamespace(all_gather_with_cp=reverse, slice_log_prob_with_cp=reverse)
        self.enterContext(mock.patch.dict(sys.modules, {"slime.backends.megatron_utils.cp_utils": parallel}))

    def test_it_follows_gae(self):
        rows = folded_rows()
        data, values = with_values(rows)
        data["values"] = [own.flip(0) for own in data["values"]]
        trainers.slime_gae(Namespace(**PPO), data)
        assert_follows_gae(
            rows, values, 0.95, *([own.flip(0) for own in data[key]] for key in ("advantages", "returns"))
        )

    def test_gae_takes_the_tensors_of_a_model(self):
        rows = folded_rows()
        values = [own.bfloat16().requires_grad_() for own in with_values(rows)[1]]
        numpy.testing.assert_equal(gae(rows, values, 0.9), gae(rows, [own.tolist() for own in values], 0.9))

    def test_the_plug_in_logs_the_reward_and_passes_on_the_return(self):
        rows = folded_rows()
        converter = Converter(mock.Mock(), JobFile(os.devnull))
        sequences = [one for row in rows for one in scored([row | {"is_last_row": 1}])[0]]
        samples = [converter._filled(Place(0, "", {}), one) for one in sequences]
        got = trainers.slime_advantages(Namespace(**PPO), samples)
        self.assertEqual(got, ([row["reward"] for row in rows], [row["return"] for row in rows]))

    def test_it_refuses_what_it_cannot_follow(self):
        data, _ = with_values(folded_rows())
        for flags, more in ({"gamma": 0.9}, {}), ({"kl_coef": 0.1}, {}), ({}, {"values": None}):
            with self.subTest(flags), self.assertRaisesRegex(ValueError, "slime_gae needs"):
                trainers.slime_gae(Namespace(**PPO | flags), data | more)
