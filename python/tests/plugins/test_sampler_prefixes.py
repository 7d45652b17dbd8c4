"""The sampler computes shared tokens once. The oracle is a plain forward pass over one sequence, without padding or cache."""

import dataclasses
import os
import random
import unittest
from unittest import mock

import flash_on_cpu
import test_sampler_engine as engines
import torch
from focus_rollouts._models import _attention
from focus_rollouts.plugins._sampler import decoding, sharing, stems
from focus_rollouts.plugins._sampler.requests import Queue, Request
from focus_rollouts.plugins._sampler.server import Server
from focus_rollouts.plugins._sampler.transformers import TransformersEngine
from peft import LoraConfig, PromptTuningConfig, get_peft_model
from sampler_models import of_kind
from test_packed_models import small
from test_sampler_engine import made, shapes_of, tokenizer
from transformers import Qwen3ForCausalLM
from trl.trainer.utils import add_fused_lm_head

USUAL = ["gemma2", "gemma4", "gpt_oss", "granitemoehybrid", "lfm2", "mistral", "qwen3_5", "qwen3_moe", "qwen3_vl"]
KINDS = sharing.ATTENTION + sharing.RECURRENT + sharing.MULTIMODAL if os.environ.get("FOCUS_ALL_CASES") else USUAL
SYSTEM = list(range(10, 210))


def groups(*prompts: list[int], size: int = 4, tokens: int = 3) -> list[Request]:
    return [Request(list(prompt), tokens, seed) for seed, prompt in enumerate(prompts * size)]


def next_turn(request: Request, result: list[int]) -> Request:
    return dataclasses.replace(request, prompt=request.prompt + [token.id for token in request.tokens] + result)


def run(engine: TransformersEngine, asked: list[Request]) -> list[Request]:
    queue = Queue()
    for request in asked:
        queue.add(request)
    while queue.pending():
        engine.run(queue)
    return asked


class PrefixesTest(unittest.TestCase):
    assert_logprobs = engines.EngineTest.assert_logprobs

    def passes(self, model: torch.nn.Module, engine: TransformersEngine, asked: list[Request]) -> list[tuple[int, int]]:
        """Returns the shapes of the passes with more than one position. It also checks the logprobs."""
        shapes = shapes_of(model)
        run(engine, asked)
        found = [shape for shape in shapes if shape[1] > 1]
        self.assert_logprobs(model, asked)
        return found

    def test_sliding_windows_and_recurrent_layers_share_and_continue(self) -> None:
        lora = LoraConfig(target_modules="all-linear", init_lora_weights=False, lora_dropout=0.5, task_type="CAUSAL_LM")
        models = {kind: of_kind(kind) for kind in KINDS}
        models |= {"eager": small("mistral", vocab_size=2048), "LoRA": get_peft_model(made(), lora)}
        for name, model in models.items():
            with self.subTest(name):
                model.train().gradient_checkpointing_enable()
                engine = TransformersEngine(model, tokenizer(), 8)
                first = groups(SYSTEM[:90], SYSTEM[100:160], size=3)
                first[0].max_tokens = 1
                self.assertLessEqual(sum(rows * width for rows, width in self.passes(model, engine, first)), 2 * 89)
                later = [next_turn(one, SYSTEM[one.seed : 2 * one.seed]) for one in first] + groups([9], [9, 8], size=1)
                self.assertLess(sum(rows * width for rows, width in self.passes(model, engine, later)), 50)

    def test_a_system_prompt_then_the_prompts_of_groups_then_the_rest(self) -> None:
        model = made()
        asked = groups(*(SYSTEM + [group] * (50 + group) for group in range(3)))
        for request in asked:
            request.prompt += [300 + request.seed] * 6
        engine = TransformersEngine(model, tokenizer(), 12)
        self.assertEqual(self.passes(model, engine, asked), [(1, 200), (3, 52), (12, 5)])

    def test_prompts_that_share_nothing_take_one_pass(self) -> None:
        model = made()
        asked = groups(SYSTEM[:90], SYSTEM[100:160], size=1)
        self.assertEqual(self.passes(model, TransformersEngine(model, tokenizer(), 8), asked), [(2, 89)])

    def test_a_later_turn_computes_only_its_new_tokens(self) -> None:
        model, asked = made(), groups(SYSTEM[:90], SYSTEM[100:160])
        asked[0].max_tokens = 1  # its row goes on with padding
        engine = TransformersEngine(model, tokenizer(), 8)
        run(engine, asked)
        later = [next_turn(one, [tokenizer().pad_token_id] * 5) for one in asked]
        self.assertEqual(self.passes(model, engine, later), [(8, 5)])

    def test_random_conversations(self) -> None:
        for kind in "llama", "gemma3_text", "lfm2":
            with self.subTest(kind):
                self.play_at_random(of_kind(kind))

    def play_at_random(self, model: torch.nn.Module) -> None:
        rng = random.Random(0)
        engine = TransformersEngine(model, tokenizer(), 6)
        known = [[5]]
        self.enterContext(mock.patch.object(stems, "PASS", 0))
        self.enterContext(mock.patch.object(decoding, "MOST_ROOM", 1))
        self.enterContext(mock.patch.object(decoding, "ALIGNMENT", 1))
        for _ in range(25):
            cut = [
                ids[: rng.choice([rng.randint(1, len(ids)), None])] for ids in rng.choices(known, k=rng.randint(1, 7))
            ]
            prompts = [ids + rng.choices([5, 6], k=rng.choice([0, 0, 1, 9])) for ids in cut]
            asked = run(engine, [Request(ids, rng.randint(1, 3), rng.randrange(99)) for ids in prompts])
            self.assert_logprobs(model, asked)
            known = [next_turn(one, []).prompt for one in asked]

    def test_mixed_precision(self) -> None:
        model = made()
        engine = TransformersEngine(model, tokenizer(), 8, autocast=lambda: torch.autocast("cpu", torch.bfloat16))
        first = run(engine, groups(SYSTEM))
        later = run(engine, [next_turn(one, [7, 8]) for one in first])
        self.assert_logprobs(model, first + later, 0.1)

    def test_flash_attention_sees_neither_the_padding_nor_the_empty_room(self) -> None:
        calls = self.enterContext(flash_on_cpu.kernels())
        for kind in "gemma2", "gemma3", "qwen3_5":
            with self.subTest(kind):
                calls.clear()
                model = of_kind(kind)
                engine = TransformersEngine(model, tokenizer(), 4)
                with _attention.replaced(model.config.get_text_config(), "flash_attention_2"):
                    first = run(engine, groups(SYSTEM[:40], SYSTEM[100:130], size=2))
                    later = run(engine, [next_turn(one, SYSTEM[: 2 + one.seed]) for one in first])
                self.assertTrue(calls)
                self.assert_logprobs(model, first + later)

    def test_the_next_generation_has_the_new_weights(self) -> None:
        model = made()
        engine = TransformersEngine(model, tokenizer(), 8)
        server = Server(engine, tokenizer(), "model")
        self.addCleanup(server.close)
        for _ in range(2):
            with server.serving():
                self.assert_logprobs(model, run(engine, groups(SYSTEM)))
            model.model.layers[0].self_attn.v_proj.weight.data *= -1

    def test_a_lack_of_memory_in_any_pass_changes_no_logprob(self) -> None:
        for failing in range(1, 7):
            model = made()
            shapes = shapes_of(model)

            def fill(*_: object, shapes: list = shapes, failing: int = failing) -> None:
                if len(shapes) == failing:
                    raise torch.OutOfMemoryError

            hook = model.model.layers[0].register_forward_hook(fill)
            engine = TransformersEngine(model, tokenizer(), 4)
            first = run(engine, groups(SYSTEM))
            later = run(engine, [next_turn(one, [7, 8]) for one in first])
            hook.remove()
            self.assert_logprobs(model, first + later)

    def test_scores_compute_what_they_share_once(self) -> None:
        long = SYSTEM * 2
        prompts = [long + [7, 8], [5], long + [9], long[:50], long + [9], [6, 7], long + [7, 3, 4]]
        for kind in KINDS:
            if sharing.is_recurrent(model := of_kind(kind)):
                continue
            with self.subTest(kind):
                add_fused_lm_head(model)
                model.base_model.rope_deltas = torch.tensor([[-9]])  # Sampling with an image leaves such a shift.
                asked = [Request(ids, 1, 0, scores=True) for ids in prompts] + [
                    Request([6, 7], 1, 0, top=2, scores=True)
                ]
                shapes = shapes_of(model)
                run(TransformersEngine(model, tokenizer(), 8), asked)
                self.assertEqual([width for _, width in shapes], [1, 2, 50, 354, 2, 2, 1, 2])
                for request in asked:
                    targets = request.prompt[1:]
                    want = model(torch.tensor([request.prompt])).logits[0].log_softmax(-1)[range(len(targets)), targets]
                    self.assertEqual(
                        [(one.id, len(one.top)) for one in request.tokens], [(one, request.top) for one in targets]
                    )
                    torch.testing.assert_close(
                        torch.tensor([one.logprob for one in request.tokens]), want, rtol=0, atol=1e-4
                    )

    def test_what_cannot_share(self) -> None:
        class Own(Qwen3ForCausalLM):
            pass

        lora = {"target_modules": ["q_proj"], "task_type": "CAUSAL_LM"}
        for name, model in {
            "a recurrent layer that is not listed": made("mamba", **engines.SMALL),
            "rotary": small("llama", rope_parameters={"rope_type": "dynamic", "factor": 2.0, "rope_theta": 1e4}),
            "an encoder": made("bert", **engines.SMALL),
            "a class of the user": Own(made().config),
            "prompt tuning": get_peft_model(made(), PromptTuningConfig(num_virtual_tokens=3, task_type="CAUSAL_LM")),
            "aLoRA": get_peft_model(made(), LoraConfig(alora_invocation_tokens=[3], **lora)),
            "replicated": get_peft_model(small("llama"), LoraConfig(layer_replication=[(0, 2), (0, 1)], **lora)),
        }.items():
            with self.subTest(name):
                self.assertFalse(sharing.can_share(model))
