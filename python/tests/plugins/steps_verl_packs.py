"""verl's FSDP workers on two ranks compute from packs what they compute from single sequences, or they say why not.

The stage `trainers` runs this file as it runs steps_verl.py, whose whole steps use packs too.
"""

import functools
import os
import sys
import warnings

import numpy as np
import torch
import transformers
import verl_batches
from contract import Case
from focus_rollouts._models._tree import plan
from focus_rollouts.plugins._samples import blank
from plugged import MODEL
from steps_verl import overrides
from test_verl_plugin import OmegaConf, VerlTrainerTest
from verl_ranks import Ranks, always_pack, assert_shared

VOCABULARY, IMAGE = 128, 5
ERROR = 1e-4
ALL_CASES = os.environ.get("FOCUS_ALL_CASES")
SIZES = {
    "vocab_size": VOCABULARY,
    "hidden_size": 32,
    "intermediate_size": 32,
    "num_hidden_layers": 2,
    "num_attention_heads": 2,
    "num_key_value_heads": 1,
    "head_dim": 16,
    "initializer_range": 0.2,
}
HYBRID = {
    "layer_types": ["linear_attention", "full_attention"],
    "linear_num_key_heads": 1,
    "linear_num_value_heads": 2,
    "linear_key_head_dim": 8,
    "linear_value_head_dim": 8,
    "head_dim": 64,
}
EYES = {"depth": 1, "hidden_size": 16, "intermediate_size": 16, "num_heads": 2, "out_hidden_size": 32, "patch_size": 4}
FSDP1 = "actor.strategy=fsdp"
KL = "actor.use_kl_loss=true", "actor.kl_loss_coef=0.7"


def groups():
    """Returns plain and rewritten rollouts, with equal replies, a reply within another, tool results and a blank one."""
    shapes = verl_batches.Shapes(VOCABULARY)
    found = [shapes.long_prompt(4, 30, 6) for _ in range(3)] + [shapes.rewritten_history(4, 12, 3, 4, 6)]
    [[first], *_] = found[0]
    found[0][1] = [shapes.sequence(first.prompt, first.response)]
    found[0][2] = [shapes.sequence(first.prompt, first.response[:2])]
    found[1][0] = [shapes.sequence(found[1][0][0].prompt, np.arange(20, 29), np.array([1, 1, 0, 0, 1, 1, 1, 0, 0]))]
    found[2][3] = [blank()]
    return found


class WithWorkers(VerlTrainerTest):
    def save(self, kind="qwen3", **changes):
        torch.manual_seed(0)
        if kind == "qwen3_5":
            parts = {"text_config": SIZES | HYBRID, "vision_config": EYES, "image_token_id": IMAGE}
            model = transformers.AutoModelForImageTextToText.from_config(transformers.Qwen3_5Config(**parts))
        else:
            config = transformers.AutoConfig.for_model(kind, **SIZES | changes)
            model = transformers.AutoModelForCausalLM.from_config(config)
        model.save_pretrained(self.dir / "model")
        transformers.AutoTokenizer.from_pretrained(MODEL).save_pretrained(self.dir / "model")

    def begin(self, *settings):
        """Starts the workers, which do not pack yet. settings: those below actor_rollout_ref."""
        self.verl = self.trainer(
            *overrides(Case("groups", 1, "tokens"), self.dir / "model"),
            "actor_rollout_ref.model={use_remove_padding: true, enable_gradient_checkpointing: true}",
            "actor_rollout_ref.actor={ppo_max_token_len_per_gpu: 128, shuffle: false}",
            *(f"actor_rollout_ref.{one}" for one in settings),
            server="unused",
        )
        OmegaConf.resolve(self.verl.config)
        self.ranks = Ranks(self.verl.config.actor_rollout_ref, self.queue, self.dir)
        self.addCleanup(self.ranks.close)
        has_lora = bool(self.verl.config.actor_rollout_ref.model.lora_rank)
        vars(self.verl).update(actor_rollout_wg=self.ranks, ref_policy_wg=self.ranks, ref_in_actor=has_lora)
        self.packs = self.verl.agent_loop_manager._packs

    def change_fields(self):
        """A test may change the sequences in the queue here."""

    def step(self, batch_of):
        """Returns the gradient of the update, and the results of the other passes at the trained tokens."""
        batch = verl_batches.put(self.verl, self.queue, batch_of)
        keys = list(batch.keys)
        self.change_fields()
        batch = self.verl._compute_old_log_prob(self.verl._balance_batch(batch, {}), {})
        names = ["old_log_probs", "entropy"]
        if self.verl.use_reference_policy:
            self.verl._compute_ref_log_prob(batch, {})
            names.append("ref_log_prob")
        rows = [self.queue.fields[key] for key in keys]
        results = {name: torch.cat([row[name][row["loss_mask"].bool()] for row in rows]) for name in names}
        self.verl._update_actor(verl_batches.with_advantages(self.queue, batch, batch_of), {})
        return results | {"gradient": self.ranks.updates()[-1].gradient}

    def compare(self):
        """Makes a step before the plug-in switches packs on, and one after it. Returns its metrics and warnings."""
        batch_of = groups()
        self.ranks.run(always_pack)
        want = self.step(batch_of)
        with warnings.catch_warnings(record=True, action="always") as caught:
            self.packs.start(self.verl)
            for name, got in self.step(batch_of).items():
                self.assertLess(float((got - want[name]).norm() / want[name].norm()), ERROR, name)
            logged = self.packs.take_metrics()
            self.packs.take_metrics()  # It must not repeat a warning.
        return logged, [str(one.message) for one in caught if "[packs-off]" in str(one.message)]

    def assert_packs(self, *roles):
        logged, told = self.compare()
        self.assertEqual(told, [])
        assert_shared(self, logged, *roles)

    def assert_falls_back(self, reason):
        logged, [told] = self.compare()
        self.assertRegex(told, f"single sequences, because .*{reason}")
        self.assertGreaterEqual(
            *(logged.get(f"focus/packs/actor/{name}_tokens", 0) for name in ("computed", "sequence"))
        )


class PacksTest(WithWorkers):
    def test_fsdp1_with_a_reference_fused_kernels_and_a_temperature(self):
        self.save()
        self.begin(FSDP1, *KL, "model.use_fused_kernels=true", "rollout.temperature=0.7", "actor.entropy_coeff=0.3")
        self.assert_packs("actor", "ref")

    def test_fsdp1_with_lora_and_micro_batches_of_a_fixed_size(self):
        self.save()
        lora = "model={lora_rank: 4, lora: {merge: true}}"
        self.begin(FSDP1, *KL, lora, "actor.use_dynamic_bsz=false", "rollout.temperature=0.7")
        self.assert_packs("actor")

    def test_the_proof_needs_no_more_memory_than_a_micro_batch(self):
        self.save()
        self.begin("rollout={log_prob_use_dynamic_bsz: true, log_prob_max_token_len_per_gpu: 60}")
        self.ranks.run(watch_padded_passes)
        self.assert_packs("actor")
        for passes in self.ranks.run(lambda worker: worker.padded_passes):
            self.assertEqual([has_entropy for _, has_entropy in passes], [False, False])
            self.assertLessEqual(max(tokens for tokens, _ in passes), 60)

    def test_fsdp2_with_lora_and_a_rank_without_a_trained_token(self):
        self.save()
        self.begin("model={lora_rank: 4, lora: {merge: true}}")
        self.assert_packs("actor")
        [rollout] = verl_batches.Shapes(VOCABULARY).long_prompt(1, 30, 6)
        alone = [[rollout, [blank()], [blank()], [blank()]]]
        got = self.step(alone)["gradient"]
        self.ranks.run(give_up)
        torch.testing.assert_close(got, self.step(alone)["gradient"], atol=1e-5, rtol=ERROR)


class HybridTest(WithWorkers):
    """verl replaces the layers of Qwen3.5 by its own, and gives each token four positions."""

    has_image = False

    def change_fields(self):
        for key, fields in self.queue.fields.items():
            fields["position_ids"] = torch.arange(len(fields["input_ids"])).repeat(4, 1)
            fields["multi_modal_inputs"] = {}
            if self.has_image and key == "1_1_0":
                fields["input_ids"][2:6] = IMAGE
                pixels = {"pixel_values": torch.ones(16, 3 * 2 * 4 * 4), "image_grid_thw": torch.tensor([[1, 4, 4]])}
                fields["multi_modal_inputs"] = pixels

    def setUp(self):
        super().setUp()
        self.save("qwen3_5")

    def test_with_the_code_of_verl(self):
        # Without causal-conv1d, only padding keeps verl's own sequences apart.
        self.begin(FSDP1, "model={use_remove_padding: false, use_fused_kernels: true}")
        self.assert_packs("actor")

    if ALL_CASES:

        def test_an_image_on_one_rank(self):
            self.has_image = True
            self.begin("model.use_remove_padding=false")
            self.assert_falls_back("images")


def watch_padded_passes(worker):
    engine, worker.padded_passes = worker.actor.engine, []
    usual = engine.prepare_model_outputs

    def watched(*, micro_batch, **more):
        found = usual(micro_batch=micro_batch, **more)
        if not micro_batch["use_remove_padding"]:
            tokens = len(micro_batch) * max(map(len, micro_batch["input_ids"].unbind()))
            worker.padded_passes.append((tokens, "entropy" in found))
        return found

    engine.prepare_model_outputs = watched


def give_up(worker):
    worker.actor.engine.forward_backward_batch.reason = "of the test"


def plant_a_wrong_plan(_):
    """Lets each branch see the earlier ones."""
    merged = plan.merged
    plan.merged = lambda sequences: (found := merged(sequences))._replace(
        ends=np.full_like(found.ends, len(found.ends))
    )


def pretend_another_version(_):
    sys.modules["focus_rollouts"].__version__ = "0.1.0"


def add_a_parameter(worker):
    kind = type(worker.actor.engine)
    usual = kind.forward_step
    kind.forward_step = lambda self, micro_batch, loss_function, forward_only, new=None: usual(
        self, micro_batch, loss_function, forward_only
    )


def add_an_input(worker):
    kind = type(worker.actor.engine)
    usual = kind.prepare_model_inputs

    @functools.wraps(usual)
    def with_more(self, micro_batch):
        of_model, of_outputs = usual(self, micro_batch)
        return of_model, of_outputs | {"of_each_token": micro_batch["input_ids"].values()}

    kind.prepare_model_inputs = with_more


class FallbackTest(WithWorkers):
    def check(self, reason, *settings, on_ranks=(repr, repr)):
        self.begin(*settings)
        self.ranks.call("execute_with_func_generator", on_ranks)
        self.assert_falls_back(reason)

    def test_a_wrong_plan_on_one_rank(self):
        self.save()
        self.check("packs are wrong", on_ranks=(repr, plant_a_wrong_plan))

    def test_another_version_of_focus_on_one_rank(self):
        self.save()
        self.check("focus 0.1.0", on_ranks=(repr, pretend_another_version))

    def test_a_loss_that_depends_on_the_micro_batch(self):
        self.save()
        self.check("no loss_scale_factor", "actor.loss_agg_mode=seq-mean-token-sum-norm")

    def test_the_loss_of_a_router(self):
        self.save("qwen3_moe", num_experts=4, num_experts_per_tok=2, moe_intermediate_size=8, output_router_logits=True)
        self.check("output_router_logits")

    if ALL_CASES:

        def test_a_hook_with_other_parameters_on_one_rank(self):
            self.save()
            self.check("other hooks", on_ranks=(repr, add_a_parameter))

        def test_a_hook_with_other_results(self):
            self.save()
            self.check("other hooks", on_ranks=(add_an_input, add_an_input))

        def test_padding_to_a_length(self):
            self.save()
            self.check("pad_to_length", "actor.fsdp_config={pad_to_length: true, pad_to_length_bucket: 16}")

        def test_an_unknown_model_type(self):
            self.save("gemma")
            self.check("model type gemma")
