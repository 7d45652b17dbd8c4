"""Planted faults stop a training before its update, and harmless differences do not. test_trl_sampler.py has pictures."""

import warnings
from unittest import mock

import torch
from focus_rollouts._models import _tree
from focus_rollouts.plugins._passes import Sorted
from plugged import PluginTest
from test_trl_plugin import checksums, load
from test_trl_sampler import config, trainer_of
from trl import GRPOTrainer
from trl_servers import generation_at

flat = torch.nn.utils.parameters_to_vector


def disturbed(scale):
    torch.manual_seed(0)
    model = load()
    for weight in model.parameters():
        weight.data *= 1 + scale * torch.randn_like(weight)
    return model


class CheckTest(PluginTest):
    def trainer(self, model=None, *, server=False, check=True, set=(), **more):
        args = config(self.dir, max_completion_length=24, gradient_checkpointing=False, **more)
        trainer = trainer_of(args, model, reward_funcs=checksums, check_logprobs=check, set=set)
        if server:  # it keeps the embedded weights
            trainer._sampler, trainer.use_vllm = None, True
            trainer.vllm_generation = generation_at(f"http://{self.serve()}")
        return trainer

    def assert_stops(self, trainer, cause):
        before = flat(trainer.model.parameters())
        self.assertRaisesRegex(ValueError, f"(?s)logprobs differ.*{cause}.*check_logprobs=False", trainer.train)
        self.assertTrue(torch.equal(flat(trainer.model.parameters()), before))

    def assert_trains(self, trainer, *patterns):
        with warnings.catch_warnings(record=True, action="always") as caught:
            trainer.train()
        self.assertEqual(trainer.state.global_step, trainer.args.max_steps)
        texts = [
            text
            for one in caught
            if "[logprobs-differ]" in (text := str(one.message)) or "[logprobs-unchecked]" in text
        ]
        self.assertEqual(len(texts), len(patterns), texts)
        for text, pattern in zip(texts, patterns):
            self.assertRegex(text, pattern)

    def test_a_wrong_mask_in_a_pack(self):
        self.enterContext(mock.patch.object(Sorted, "cheaper", return_value=True))
        self.assert_trains(self.trainer())
        # The comparison with single sequences would notice the fault first, but it sees only the first pack.
        self.enterContext(mock.patch("focus_rollouts.plugins._trl.loss.proof_of", return_value=None))
        right = _tree.inputs
        self.enterContext(mock.patch.object(_tree, "inputs", lambda model, ends: right(model, 0 * ends + len(ends))))
        for sampling in {}, {"temperature": 0.7, "top_p": 0.8, "top_k": 20}:
            self.assert_stops(self.trainer(**sampling), "pack_tokens=0")

    def test_other_weights(self):
        self.assert_stops(self.trainer(disturbed(0.5), server=True), "other weights")
        self.assert_trains(self.trainer(disturbed(0.5), server=True, check=False, max_steps=2), r"\[logprobs-differ\]")

    def test_an_update_that_does_not_arrive(self):
        trainer = self.trainer(server=True, learning_rate=0.02, max_steps=2)
        self.assertRaisesRegex(ValueError, "the last update", trainer.train)
        self.assertEqual(trainer.state.global_step, 1)

    def test_only_a_server_may_be_quantised(self):
        self.assert_trains(self.trainer(disturbed(0.1), server=True), "quantisation")
        trainer = self.trainer(disturbed(0.05), set={"policy.kind": "tinylm"})
        save = trainer.save_model
        trainer.save_model = lambda folder, **more: (save(folder, **more), load().save_pretrained(folder))
        self.assert_stops(trainer, "other weights")

    def test_the_local_engine_gets_the_trainers_model_under_both_names(self):
        for kind in "local", "tinylm":
            trainer = self.trainer(disturbed(0.5), set={"policy.kind": kind})
            self.assertEqual(trainer._policy()["policy.model"], trainer._folder)
        trainer = self.trainer(disturbed(0.5), set={"policy.kind": "local"})
        trainer.train()  # the check of logprobs would stop it if the embedded weights had sampled
        self.assertEqual(trainer.state.global_step, 1)

    def test_only_the_local_engine_beside_16_bits_is_blamed_for_rounding(self):
        for bf16, server in (True, False), (False, False), (True, True):
            keys = {} if server else {"policy.kind": "tinylm"}
            trainer = self.trainer(disturbed(0.5), server=server, set=keys, bf16=bf16)
            trainer.save_model = lambda folder, save=trainer.save_model, **more: (
                save(folder, **more),
                load().save_pretrained(folder),
            )
            with self.assertRaisesRegex(ValueError, "logprobs differ") as caught:
                trainer.train()
            self.assertEqual("set bf16=False" in str(caught.exception), bf16 and not server)

    def test_harmless_settings(self):
        for more in [
            {"temperature": 1.3, "top_p": 0.7},
            {"temperature": 0.8, "top_k": 3},
            {"min_p": 0.1, "bf16": True},
            {"neftune_noise_alpha": 100},
            {"num_iterations": 2, "max_steps": 3, "learning_rate": 0.02, "beta": 0.1},
        ]:
            with self.subTest(more):
                self.assert_trains(self.trainer(**more))

    def test_dropout_stays_in_the_training(self):
        model, passes = load(), []
        for layer in model.model.layers:
            layer.self_attn.attention_dropout = 0.7
        model.model.norm.register_forward_hook(
            lambda module, *_: passes.append((module.training, torch.is_grad_enabled()))
        )
        self.assert_trains(self.trainer(model))
        self.assertEqual(passes[-3:], [(True, True), (False, False), (True, True)])

    def test_dropout_hides_no_fault_of_a_later_pass(self):
        trainer = self.trainer(gradient_accumulation_steps=2)
        for layer in trainer.model.model.layers:
            layer.self_attn.attention_dropout = 0.7
        trainer.model.model.norm.register_forward_hook(lambda _, __, hidden: -hidden if trainer._step else hidden)
        self.assert_stops(trainer, "other weights")
        self.assertEqual(trainer._step, 1)

    def test_a_fault_only_in_training_mode_is_no_dropout(self):
        trainer = self.trainer()
        trainer.model.model.norm.register_forward_hook(lambda norm, _, hidden: -hidden if norm.training else hidden)
        self.assert_stops(trainer, "other weights")

    def test_what_cannot_be_judged(self):
        self.assert_trains(self.trainer(temperature=2, top_k=2), "sampling_mask")
        self.assert_trains(
            self.trainer(set={"policy.kind": "tinylm", "policy.logprobs": "raw"}, temperature=2), "another temperature"
        )
        trainer = self.trainer()
        trainer._pack_tokens, trainer._compute_loss = 0, GRPOTrainer._compute_loss.__get__(trainer)
        self.assert_trains(trainer, "unknown way")
