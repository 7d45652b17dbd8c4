"""Packed passes give the loss and the gradient that TRL's own forward pass gives for single rows."""

import contextlib
import copy
import dataclasses
import io
import random
import re
import types
import unittest
import warnings
from unittest import mock

import numpy as np
import test_trl_plugin as plugin
import torch
import two_ranks
from datasets import Dataset
from focus_rollouts._models import _tree
from focus_rollouts._rows._sampling import Span
from focus_rollouts.named import Sets
from focus_rollouts.plugins import _costs
from focus_rollouts.plugins._passes import Sorted
from focus_rollouts.plugins._samples import Sample
from focus_rollouts.plugins._trl.packing import sorted_by_ids
from focus_rollouts.plugins.trl import FocusTrainer
from peft import LoraConfig, PromptTuningConfig
from plugged import MODEL, TASKS, PluginTest
from test_packed_models import small
from test_packed_pictures import qwen
from torch.distributed.algorithms._checkpoint import checkpoint_wrapper
from transformers import AutoModelForImageTextToText, AutoTokenizer, PrinterCallback
from trl import GRPOConfig
from trl.chat_template_utils import qwen3_vl_chat_template

TOKENIZER = AutoTokenizer.from_pretrained(MODEL)


def rewritten(rollouts=4, turns=5, prompt=30, reply=4, result=5, tasks=2, first=0):
    """Returns a row for each turn. Its prompt ends with an id that later turns leave out, as with Qwen3's template."""
    rng, rows = random.Random(1), []
    for number in range(rollouts):
        history = random.Random(first + number % tasks).choices(range(4, 260), k=prompt)
        for _ in range(turns):
            ids = rng.choices(range(4, 260), k=reply + rng.randrange(3))
            mask = [1, 0] + [1] * (len(ids) - 2)
            advantages = [rng.uniform(-1, 1) for _ in ids]
            rows.append(
                Sample(
                    [*history, 3], ids, mask, [-5.0] * len(ids), advantages, sum(mask), group=str(first), number=number
                )
            )
            history = history + ids + rng.choices(range(4, 260), k=result)
    return rows


def without_fixed_costs():
    """Lets the estimate choose packs even for the tiny models and short rows of tests."""
    return mock.patch.object(_costs, "ON_A_CPU", dataclasses.replace(_costs.ON_A_CPU, of_a_pack=0, of_a_branch=0))


def scoring_as_on_cuda():
    """Lets TRL's output layer score only the labelled positions. Its kernel stays that of the CPU."""
    return mock.patch("trl.trainer.utils._use_triton", return_value=True)


class Packing(PluginTest):
    def setUp(self):
        super().setUp()
        self.enterContext(without_fixed_costs())

    def trainer(self, model, pack_tokens=None, peft=None, kind=FocusTrainer, **config):
        usual = plugin.PLAIN_STEP | {
            "use_cpu": True,
            "bf16": False,
            "gradient_checkpointing": False,
            "report_to": "none",
            "disable_tqdm": True,
            "save_strategy": "no",
            "logging_steps": 1,
            "num_generations": 2,
            "per_device_train_batch_size": 4,
            "gradient_accumulation_steps": 2,
            "learning_rate": 0.05,
            "max_completion_length": 8,
            "router_aux_loss_coef": 0,
        }
        if config.get("beta"):
            model.save_pretrained(self.dir / "reference")
            model.config._name_or_path = str(self.dir / "reference")
        args = GRPOConfig(str(self.dir), **usual | config)
        trainer = kind(
            model,
            job=self.job,
            args=args,
            train_dataset=Dataset.from_list(TASKS * 4),
            processing_class=TOKENIZER,
            peft_config=peft,
            pack_tokens=pack_tokens,
        )
        trainer.remove_callback(PrinterCallback)
        return trainer

    def train(self, model, rows, whole=False, **config):
        trainer, shapes = self.trainer(model, **config), {True: [], False: []}
        trainer._samples = lambda _: list(rows)
        trainer._whole_rollouts = whole
        model.get_input_embeddings().register_forward_pre_hook(
            lambda module, args: shapes[module.training].append(args[0].shape)
        )
        before = torch.nn.utils.parameters_to_vector(model.parameters())
        trainer.train()
        change = torch.nn.utils.parameters_to_vector(model.parameters()) - before
        log = trainer.state.log_history[:-1]
        return types.SimpleNamespace(
            change=change,
            tokens=[shape.numel() for shape in shapes[True]],
            losses=[line["loss"] for line in log],
            metrics=[
                {key: value for key, value in line.items() if "time" not in key and "second" not in key} for line in log
            ],
            proof=trainer.pack_proof,
            proof_shapes=shapes[False],
        )

    def check(
        self, kind="qwen3", model=None, rows=None, gain=2, error=1e-4, attention="eager", pack_tokens=None, **config
    ):
        model, rows = model or small(kind), rows or rewritten()
        model.config._attn_implementation = attention
        want = self.train(small(kind), rows, pack_tokens=0, **config)
        got = self.train(model, rows, pack_tokens=pack_tokens, **config)
        self.assertLess((got.change - want.change).norm() / want.change.norm(), error)
        np.testing.assert_allclose(got.losses, want.losses, atol=error)
        self.assertGreater(sum(want.tokens), gain * sum(got.tokens))
        self.assertLessEqual(max(got.tokens), pack_tokens or 4 * max(len(row.ids) for row in rows))
        self.assertEqual(model.config._attn_implementation, attention)
        self.assertTrue(got.proof.holds)
        return got

    def test_every_listed_model_with_its_sliding_window(self):
        for kind in _tree.TEXT_MODELS:
            with self.subTest(kind):
                self.check(kind, gradient_checkpointing=True)

    def test_two_ranks_with_checkpointing_lora_and_linear_attention(self):
        def train():
            lora = LoraConfig(target_modules="all-linear", init_lora_weights=False)
            for kind, peft in ("qwen3", lora), ("qwen3_5_text", None), ("qwen3_5_text", lora):
                config = {"gradient_checkpointing": True, "per_device_train_batch_size": 2, **two_ranks.CONFIG}
                self.check(kind, peft=copy.deepcopy(peft), **config)

        two_ranks.run(self.dir, train)

    def test_a_model_for_images_packs_only_text(self):
        """TRL loads the published Qwen3.5 as such a model."""
        config, processor, _ = qwen("qwen3_5")
        processor.chat_template = qwen3_vl_chat_template
        model, rows = AutoModelForImageTextToText.from_config(config), rewritten(turns=2)
        with mock.patch(f"{__name__}.TOKENIZER", processor):
            want = self.train(copy.deepcopy(model), rows, pack_tokens=0, gradient_checkpointing=True)
            got = self.train(model, rows, gradient_checkpointing=True)
            trainer = self.trainer(model)
        self.assertLess((got.change - want.change).norm() / want.change.norm(), 1e-4)
        self.assertGreater(sum(want.tokens), 2 * sum(got.tokens))
        self.assertTrue(trainer._packs_of_size(rows, 8))
        rows[0] = dataclasses.replace(rows[0], pictures=[{"start": 1, "length": 2}])
        self.assertEqual(trainer._packs_of_size(rows, 8), [])
        self.assertEqual(trainer._packs(rows, 1000, 1), [[]])

    def test_the_check_of_logprobs_gets_the_sampling_parameters_of_each_turn(self):
        rows = [
            dataclasses.replace(row, spans=[Span(len(row.prompt), len(row.ids), (0.5, 1, 0))]) for row in rewritten()
        ]
        for row in self.trainer(small("llama"))._packed_pass(rows)["samples"]:
            self.assertEqual(set(row.sampling["temperature"]), {0.5})

    def test_the_activation_checkpointing_of_fsdp(self):
        model = small("qwen3")
        checkpoint_wrapper.apply_activation_checkpointing(model, check_fn=lambda module: hasattr(module, "q_proj"))
        self.check(model=model)

    def test_settings(self):
        for config in [
            {"loss_type": "dr_grpo", "pack_tokens": 100, "temperature": 0.7},
            {"pack_tokens": 100, "attention": "sdpa"},
            {"bf16": True, "error": 0.05},
            {"steps_per_generation": 4, "num_iterations": 2, "max_steps": 3, "beta": 0.5, "gain": 1.5},
            {
                "peft": LoraConfig(target_modules="all-linear", task_type="CAUSAL_LM", init_lora_weights=False),
                "beta": 0.5,
            },
            {"loss_type": "bnpo", "gain": 1},
            {"entropy_coef": 0.5, "gain": 1},
            {"top_entropy_quantile": 0.45, "gain": 1},
        ]:
            with self.subTest(config):
                self.check(**config)

    def test_sampling_masks(self):
        def masked(row):
            sets = [
                [one, *range(at % 4)] * trained
                for at, (one, trained) in enumerate(zip(row.response, row.listed_mask()), row.response[0])
            ]
            return dataclasses.replace(
                row, kept=Sets(np.concatenate(sets).astype(np.int32), np.cumsum([0, *map(len, sets)]))
            )

        self.check(rows=list(map(masked, rewritten())))
        with scoring_as_on_cuda():
            self.check(rows=list(map(masked, rewritten())))

    def test_the_groups_of_a_script(self):
        rows = rewritten(rollouts=8, turns=1)
        self.check(rows=rows, whole=True, gain=2.5, loss_type="grpo", importance_sampling_level="sequence")
        self.check(rows=rows, whole=True, gain=1, loss_type="bnpo")
        self.check(
            rows=[
                dataclasses.replace(row, mask=[0] * len(row.mask), weight=0) if at not in (0, 2, 4) else row
                for at, row in enumerate(rows)
            ],
            whole=True,
        )

    def test_a_group_shares_its_prompt_though_it_is_larger_than_the_batch_size(self):
        rows = rewritten(rollouts=16, turns=1, prompt=100)
        sizes = {"per_device_train_batch_size": 2, "gradient_accumulation_steps": 8}
        for config in {"whole": True, "loss_type": "grpo", "beta": 0.5}, {"whole": True}, {}:
            with self.subTest(config):
                self.assertEqual(len(self.check(rows=rows, gain=5, **sizes, **config).tokens), 2)
        self.check(rows=rewritten(rollouts=4, turns=4, prompt=100), gain=4, beta=0.5, **sizes)

    def test_single_rows_if_a_pack_is_dearer_or_too_large(self):
        for rows, config in (
            (rewritten(rollouts=8, turns=1, prompt=0, reply=20), {}),
            (rewritten(rollouts=8, turns=1), {"whole": True, "pack_tokens": 20}),
        ):
            with self.subTest(config), mock.patch.object(_tree, "inputs") as packs:
                self.train(small("qwen3"), rows, **config)
                packs.assert_not_called()

    def test_all_ranks_get_equally_many_rows_in_each_pass(self):
        rows = rewritten(rollouts=5, turns=7)
        for pack_tokens in 0, None:
            trainer, sizes, trained = self.trainer(small("qwen3"), pack_tokens), [], 0
            trainer.accelerator = types.SimpleNamespace(
                num_processes=3,
                is_main_process=True,
                device=torch.device("cpu"),
                mixed_precision="no",
                distributed_type="FSDP",
            )
            for own in trainer._plan(list(rows), [], 2, 4):
                steps = [list(map(trainer._inputs, passes)) for passes in own]
                sizes.append([[len(part["completion_ids"]) for part in step] for step in steps])
                trained += sum(part["tool_mask"].sum() for step in steps for part in step)
            self.assertEqual(sizes, sizes[:1] * 3)
            self.assertEqual(trained, sum(row.weight for row in rows))

    def test_what_is_not_packed(self):
        class Own(FocusTrainer):
            def _compute_loss(self, model, inputs):
                return super()._compute_loss(model, inputs) ** 2

        patched, spread = small("llama"), small("llama")
        patched.model.layers[1].self_attn.forward = lambda **_: None
        spread.hf_device_map = {"model": "cpu", "lm_head": "disk"}
        lora = {"target_modules": ["q_proj"], "task_type": "CAUSAL_LM"}
        for text, model, config in [
            ("type lfm2", small("lfm2", layer_types=["conv", "full_attention"]), {}),
            ("not that of transformers", patched, {}),
            ("several devices", spread, {}),
            ("not causal", small("gemma3_text", use_bidirectional_attention=True), {}),
            ("attention_dropout", small("llama", attention_dropout=0.1), {}),
            ("rotary", small("llama", rope_parameters={"rope_type": "dynamic", "factor": 2.0, "rope_theta": 1e4}), {}),
            ("router_aux_loss_coef", small("mixtral"), {"router_aux_loss_coef": None}),
            ("not LoRA", small("llama"), {"peft": PromptTuningConfig(task_type="CAUSAL_LM", num_virtual_tokens=2)}),
            ("not LoRA", small("llama"), {"peft": LoraConfig(alora_invocation_tokens=[3], **lora)}),
            ("layer_replication", small("llama"), {"peft": LoraConfig(layer_replication=[(0, 2), (0, 1)], **lora)}),
            ("neftune_noise_alpha", small("llama"), {"neftune_noise_alpha": 5}),
            ("compiled", small("llama"), {"torch_compile": True}),
            ("Own overrides _compute_loss", small("llama"), {"kind": Own}),
        ]:
            with self.subTest(text), mock.patch.dict("os.environ"):  # torch_compile sets a variable
                with contextlib.redirect_stderr(io.StringIO()) as printed:
                    trainer = self.trainer(model, **config)
                self.assertEqual(len(re.findall(f"single sequences, because.*{text}", printed.getvalue())), 1)
                self.assertEqual(trainer._pack_tokens, 0)
        for wrong in -1, True:
            self.assertRaisesRegex(ValueError, "pack_tokens is", self.trainer, patched, wrong)

    def test_what_is_packed_only_in_part(self):
        self.assertIn("top_entropy_quantile", self.trainer(small("llama"), top_entropy_quantile=0.5)._why_repeated)
        self.assertEqual(self.trainer(small("llama"), steps_per_generation=4)._why_repeated, "")

    def repeats(self, rows, pack_tokens=None):
        """Deals the rows twice with a batch size of 1. Returns the warnings."""
        trainer = self.trainer(small("llama").train(), pack_tokens, per_device_train_batch_size=1)
        trainer._pass = trainer._packed_pass = lambda _: {}
        with warnings.catch_warnings(record=True, action="always") as caught:
            for _ in range(2):
                trainer._deal(list(rows), 2, 1)
        return [str(one.message) for one in caught]

    def test_small_packs_are_told_once_with_a_limit_that_helps(self):
        rows = rewritten(rollouts=2, turns=30, prompt=300, reply=150, result=480)
        found = sorted_by_ids(rows)
        for pack_tokens in 4096, None:
            [text] = self.repeats(rows, pack_tokens)
            advised = int(re.search(r"rows-repeat.*set pack_tokens=(\d+)", text)[1])
            self.assertLess(advised, 30000)
            self.assertLess(8 * found.computed(found.passes(advised, 1, 2)), sum(len(row.ids) for row in rows))
            self.assertEqual(self.repeats(rows, advised), [])
        self.assertEqual(self.repeats(rewritten(), 20), [])
        with mock.patch.object(Sorted, "cheaper", return_value=False):
            self.assertIn("no clear gain", self.repeats(rows)[0])
            self.assertEqual(self.repeats(rewritten(rollouts=2, turns=2, prompt=9000)), [])
        self.job = {"env": "calculator", "warnings": {"rows-repeat": "ignore"}}
        self.assertEqual(self.repeats(rows), [])

    def test_packing_is_told_once(self):
        for pack_tokens, times in (None, 1), (0, 0):
            with contextlib.redirect_stderr(io.StringIO()) as printed:
                self.trainer(small("llama"), pack_tokens)._deal(rewritten(), 2, 4)
            self.assertEqual(printed.getvalue().count("pack_tokens=0"), times)

    def test_an_accelerator_packs_only_for_a_clear_gain(self):
        trainer, group = self.trainer(small("llama")), rewritten(rollouts=8, turns=1, prompt=30, reply=30, tasks=1)
        for device, packs in ("cpu", 1), ("cuda", 0):
            trainer.accelerator = types.SimpleNamespace(device=torch.device(device), mixed_precision="no")
            self.assertEqual(len(trainer._packs_of_size(group, 8)), packs)

    def test_with_flash_attention_each_group_computes_its_long_prompt_once(self):
        rows = [row for task in range(8) for row in rewritten(8, turns=1, prompt=4000, reply=256, tasks=1, first=task)]
        self.enterContext(
            mock.patch.object(_costs, "estimate", return_value=_costs.Estimate(_costs.WITH_FLASH_ATTENTION, 1024))
        )
        for size in 8, 2:
            sizes = {"per_device_train_batch_size": size, "gradient_accumulation_steps": 64 // size}
            trainer = self.trainer(small("qwen3").train(), num_generations=8, **sizes)
            trainer._whole_rollouts = True
            passes = [one for step in trainer._own_passes(rows, 64 // size, size) for one in step]
            self.assertEqual([(one.is_pack, len(one.rows)) for one in passes], [(True, 8)] * 8)
            self.assertEqual([len({row.prompt.tobytes() for row in one.rows}) for one in passes], [1] * 8)

    def test_an_accelerator_needs_a_higher_gain_without_flash_attention(self):
        self.enterContext(mock.patch("torch.cuda.get_device_capability", return_value=(9, 0)))
        for kind, dtype, costs in [
            ("qwen3", torch.bfloat16, _costs.WITH_FLASH_ATTENTION),
            ("qwen3", torch.float32, _costs.IN_BLOCKS),
            ("gpt_oss", torch.bfloat16, _costs.IN_BLOCKS),
        ]:
            self.assertEqual(_costs.estimate(small(kind), torch.device("cuda"), dtype).costs, costs)


class WithAJob(PluginTest):
    def trainer(self, **config):
        model, settings = self.rewriting()
        return plugin.TRLPluginTest.trainer(
            self,
            model=plugin.load(model),
            set=[*settings, "policy.kind=tinylm"],
            tasks=TASKS[:1],
            num_generations=2,
            per_device_train_batch_size=2,
            **config,
        )

    def test_a_rewritten_history_is_packed_without_a_warning(self):
        trainer, tokens = self.trainer(max_steps=1, save_strategy="no"), []
        trainer.model.get_input_embeddings().register_forward_pre_hook(
            lambda module, args: tokens.append(args[0].numel() * module.training)
        )
        with self.assert_cost_told(0):
            trainer.train()
        self.assertGreater(sum(len(row["token_ids"]) for row in self.rows()), 6 * sum(tokens))

    def test_otherwise_the_cost_and_its_reason_are_told_once(self):
        trainer = self.trainer(loss_type="bnpo")
        self.addCleanup(trainer.close)
        with self.assert_cost_told(1), warnings.catch_warnings(record=True, action="always") as caught:
            for training, reasons in (False, 0), (True, 1), (True, 1):
                trainer.model.train(training)
                trainer._samples(TASKS[:1] * 2)
                self.assertEqual(sum("because loss_type='bnpo'" in str(one.message) for one in caught), reasons)


class Passes(unittest.TestCase):
    def test_thirty_turns_take_an_eighth_of_the_tokens(self):
        rows = rewritten(rollouts=16, turns=30, reply=38, result=23)
        found, lengths = sorted_by_ids(rows), [len(row.ids) for row in rows]
        for size, ranks in (2, 1), (2, 8), (4, 2), (8, 1), (8, 2):
            with self.subTest(size=size, ranks=ranks):
                parts = found.passes(size * max(lengths), ranks, 16 // (size * ranks))
                self.assertLess(8 * sum(map(found.tokens, parts)), sum(lengths))
                self.assertLess(found.tokens(parts[0]), 1.2 * found.tokens(parts[-1]))
                self.assertTrue(found.cheaper(parts, ranks, _costs.Estimate(_costs.WITH_FLASH_ATTENTION, 1024)))

    def test_on_a_cpu_short_rows_are_packed_unless_the_model_is_tiny(self):
        found = sorted_by_ids(rewritten(rollouts=2, turns=3, reply=10, result=10))
        parts = found.passes(4096, 1, 1)
        self.assertLess(found.computed([]), 512)
        self.assertTrue(found.cheaper(parts, 1, _costs.Estimate(_costs.ON_A_CPU, 576)))
        self.assertFalse(found.cheaper(parts, 1, _costs.Estimate(_costs.ON_A_CPU, 128)))
        self.assertFalse(found.cheaper(parts, 1, _costs.Estimate(_costs.WITH_FLASH_ATTENTION, 576)))

    def test_each_row_is_in_one_pass_and_each_rank_has_equally_many(self):
        for seed in range(100):
            rng = random.Random(seed)
            rows = rewritten(rollouts=rng.randrange(6), turns=rng.randint(1, 6))
            found, limit, ranks, steps = (
                sorted_by_ids(rows),
                rng.randrange(20, 300),
                rng.randint(1, 3),
                rng.randint(1, 3),
            )
            parts = found.passes(limit, ranks, steps)
            if not parts:
                self.assertTrue(len(rows) < ranks * steps or len(rows) % ranks, seed)
                continue
            self.assertCountEqual([id(row) for part in parts for row in found.rows[part]], map(id, rows), seed)
            self.assertTrue(len(parts) % ranks == 0 and len(parts) >= ranks * steps, seed)
            for part in parts:
                prefixes = {tuple(row.ids[:n]) for row in found.rows[part] for n in range(1, len(row.ids))}
                self.assertEqual(found.tokens(part), len(prefixes), seed)
                self.assertTrue(len(prefixes) <= limit or len(found.rows[part]) == 1, seed)
