"""The engine for transformers models. The oracle is a plain forward pass over one sequence, without padding or cache."""

import collections
import dataclasses
import functools
import random
import unittest
from unittest import mock

import numpy
import torch
from focus_rollouts.plugins._sampler import loops
from focus_rollouts.plugins._sampler.logits import sampled
from focus_rollouts.plugins._sampler.requests import Distribution, Queue, Request
from focus_rollouts.plugins._sampler.transformers import TransformersEngine
from peft import LoraConfig, PromptTuningConfig, get_peft_model
from plugged import MODEL
from transformers import AutoConfig, AutoModelForCausalLM, AutoTokenizer

SMALL = {
    "vocab_size": 2048,
    "hidden_size": 32,
    "num_hidden_layers": 2,
    "num_attention_heads": 2,
    "initializer_range": 0.2,
}
ATTENTION = SMALL | {"num_key_value_heads": 2, "head_dim": 16, "intermediate_size": 32}
LINEAR = {"linear_num_key_heads": 2, "linear_num_value_heads": 2, "linear_key_head_dim": 8, "linear_value_head_dim": 8}


@functools.cache
def tokenizer():
    return AutoTokenizer.from_pretrained(MODEL)


def made(kind="qwen3", **config):
    torch.manual_seed(0)
    return AutoModelForCausalLM.from_config(AutoConfig.for_model(kind, **config or ATTENTION))


def requests(**more):
    """Two have the same prompt, a third looks like it after padding, and they end at different times."""
    prompts = [[5, 6, 7], list(range(10, 22)), [5, 6, 7], [tokenizer().pad_token_id, 5, 6, 7]]
    return [Request(prompt, length, seed, **more) for seed, (prompt, length) in enumerate(zip(prompts, [3, 4, 9, 6]))]


def answer(model, asked, size=8, queue=None, **more):
    """Returns the ids of each reply."""
    engine = TransformersEngine(model, tokenizer(), size, **more)
    queue = queue or Queue()
    for request in asked:
        queue.add(request)
    while queue.pending():
        engine.run(queue)
    return [[token.id for token in request.tokens] for request in asked]


def shapes_of(model):
    """Returns a list that gets the rows and positions of each forward pass."""
    shapes = []
    model.get_input_embeddings().register_forward_pre_hook(lambda _, given: shapes.append(tuple(given[0].shape)))
    return shapes


class EngineTest(unittest.TestCase):
    def assert_logprobs(self, model, asked, tolerance=1e-4):
        model.eval()
        for request in asked:
            ids = [token.id for token in request.tokens]
            self.assertEqual(len(ids), request.max_tokens)
            logits = model(torch.tensor([request.prompt + ids]), use_cache=False).logits[0, -len(ids) - 1 : -1].float()
            want = (logits / request.distribution.temperature).log_softmax(-1)[range(len(ids)), ids]
            torch.testing.assert_close(
                torch.tensor([token.logprob for token in request.tokens]), want, rtol=0, atol=tolerance
            )

    def test_logprobs_of_models_in_training(self):
        lora = LoraConfig(target_modules="all-linear", init_lora_weights=False, lora_dropout=0.5, task_type="CAUSAL_LM")
        for name, model in {
            "dropout and learned positions": made("gpt2", **SMALL, n_positions=16, bos_token_id=0, eos_token_id=0),
            "a sliding window": made(
                "gemma3_text", **ATTENTION, sliding_window=4, layer_types=["sliding_attention", "full_attention"]
            ),
            "linear attention": made(
                "qwen3_5_text", **ATTENTION, **LINEAR, layer_types=["linear_attention", "full_attention"]
            ),
            "convolutions": made("lfm2", **ATTENTION, layer_types=["conv", "full_attention"]),
            "no attention": made("mamba", **SMALL),
            "LoRA": get_peft_model(made(), lora),
            "prompt tuning": get_peft_model(made(), PromptTuningConfig(num_virtual_tokens=3, task_type="CAUSAL_LM")),
        }.items():
            with self.subTest(name):
                model.train().gradient_checkpointing_enable()
                model.get_input_embeddings().eval()
                model.generation_config.update(
                    use_cache=False,
                    do_sample=True,
                    repetition_penalty=5.0,
                    top_k=2,
                    num_beams=2,
                    suppress_tokens=list(range(900)),
                    eos_token_id=list(range(900)),
                )
                modes = [module.training for module in model.modules()]
                asked = requests(distribution=Distribution(0.7))
                answer(model, asked)
                self.assertEqual([module.training for module in model.modules()], modes)
                self.assertEqual(model.generation_config.repetition_penalty, 5)
                self.assert_logprobs(model, asked)

    def test_a_row_that_has_ended_stays_within_the_window(self):
        model, asked = made("gpt2", **SMALL, n_positions=16, bos_token_id=0, eos_token_id=0), requests()
        answer(model, asked)
        self.assert_logprobs(model, asked)

    def test_bfloat16(self):
        model, asked = made().bfloat16(), requests()
        answer(model, asked)
        self.assert_logprobs(model, asked, 0.05)

    def test_only_the_seed_decides(self):
        def generators():
            return torch.get_rng_state().tolist(), random.getstate(), str(numpy.random.get_state())

        model = made()
        before = generators()
        together = answer(model, requests())
        self.assertEqual(generators(), before)
        torch.manual_seed(1)
        self.assertEqual(answer(model, requests()[::-1], size=1)[::-1], together)
        self.assertNotEqual(together[0], together[2][:3])

    def test_tokens_come_as_often_as_their_logprobs_say(self):
        chances = torch.tensor([0, 0.1, 0.6, 0, 0.3, 0])
        asked = [Request([1], 2, seed) for seed in range(-2000, 2000)]
        for _ in range(2):
            for request, token in zip(asked, sampled(chances.log().expand(len(asked), -1), asked, masks=False)):
                request.tokens.append(token)
        pairs = collections.Counter((request.tokens[0].id, request.tokens[1].id) for request in asked)
        self.assertEqual(len(pairs), 9)
        for (first, second), count in pairs.items():
            self.assertAlmostEqual(count / len(asked), (chances[first] * chances[second]).item(), delta=0.025)

    def test_a_draw_is_where_the_exact_sum_reaches_its_number(self):
        logits = 4 * torch.randn(151936, generator=torch.Generator().manual_seed(0))
        logits[1000:3000] = -torch.inf
        sums = logits.double().softmax(-1).cumsum(-1)
        asked = [Request([1], 1, seed) for seed in range(40)]
        for request, draw in zip(asked, [0, 1 - 2**-53, *(request.next_draw() for request in asked[2:])]):
            request.next_draw = lambda draw=draw: draw
        for request, token in zip(asked, sampled(logits.expand(len(asked), -1), asked, masks=False)):
            self.assertLess(request.next_draw(), sums[token.id] + 1e-6)
            self.assertGreater(request.next_draw(), sums[token.id] - numpy.exp(token.logprob) - 1e-6)

    def test_a_sampling_mask_has_all_ties(self):
        logits = torch.zeros(2, 300)
        logits[1, :3] = 1
        asked = [Request([1], 1, seed, Distribution(top_k=2), top=1) for seed in range(2)]
        self.assertEqual([token.kept for token in sampled(logits, asked, masks=True)], [list(range(300)), [0, 1, 2]])

    def test_each_request_has_the_truncation_of_generate(self):
        model = made().eval()
        kinds = [
            Distribution(top_k=5),
            Distribution(0.5, top_p=0.3),
            Distribution(1.5, min_p=0.5),
            Distribution(0.8, 50, 0.6, 0.2),
        ]
        asked = [Request([5, 6, 7 + n], 1, n, how) for n, how in enumerate(kinds)]
        greedy = Request([5, 6], 4, 0, Distribution(0))
        self.assertEqual(
            answer(model, [*asked, greedy], masks=True)[-1],
            model.generate(torch.tensor([[5, 6]]), max_new_tokens=4)[0, 2:].tolist(),
        )
        for request in asked:
            theirs = model.generate(
                torch.tensor([request.prompt]),
                max_new_tokens=1,
                do_sample=True,
                output_scores=True,
                return_dict_in_generate=True,
                **request.distribution._asdict(),
            )
            want, [token] = theirs.scores[0][0].log_softmax(-1), request.tokens
            self.assertEqual(token.kept, want.isfinite().nonzero()[:, 0].tolist())
            self.assertAlmostEqual(token.logprob, want[token.id].item(), 4)

    def test_stops(self):
        model = AutoModelForCausalLM.from_pretrained(MODEL, dtype="float32")
        whole = Request(
            tokenizer().encode("<|im_start|>user\nTell me about the number 3.<|im_end|>\n<|im_start|>assistant\n"), 8, 1
        )
        [ids] = answer(model, [whole])
        asked = [
            dataclasses.replace(whole, stop_ids=[ids[1]]),
            dataclasses.replace(whole, stop_strings=["never", tokenizer().decode(ids[1:4])]),
        ]
        self.assertEqual(answer(model, asked), [ids[:2], ids[:4]])
        self.assertEqual([request.finish for request in [whole, *asked]], ["length", "stop", "stop"])

    def test_a_batch_uses_the_cache_and_ends_with_its_last_reply(self):
        model, asked = made(), requests()
        shapes = shapes_of(model)
        asked[2].stop_ids = range(2048)
        answer(model, asked)
        self.assertEqual([shape for shape in shapes if shape[1] > 1], [(3, 11)])
        self.assertEqual(len(shapes), 1 + 6)

    def test_rows_that_have_ended_leave_the_batch(self):
        self.enterContext(mock.patch.object(loops, "_RESTART_AFTER", 0))
        for model in made(), made("mamba", **SMALL):
            asked = [Request([5, 6 + seed], length, seed) for seed, length in enumerate([2, 2, 2, 60, 2, 2, 20, 2])]
            shapes = shapes_of(model)
            answer(model, asked)
            self.assertLess(sum(rows for rows, _ in shapes), 1.6 * sum(request.max_tokens for request in asked))
            self.assert_logprobs(model, asked)

    def test_a_late_request_joins_the_batch(self):
        self.enterContext(mock.patch.object(loops, "_RESTART_AFTER", 0))
        self.enterContext(mock.patch.object(loops, "_REBUILD_STEPS", 1))
        for model in made(), made("mamba", **SMALL):
            queue, asked = Queue(), requests()[1:3]
            want = answer(model, requests()[1:3])
            shapes = shapes_of(model)
            model.register_forward_hook(
                lambda *_, late=asked[1], queue=queue, shapes=shapes: queue.add(late) if len(shapes) == 2 else None
            )
            answer(model, asked[:1], queue=queue)
            self.assertIn((2, 1), shapes)
            self.assertEqual([[token.id for token in request.tokens] for request in asked], want)

    def test_out_of_memory_halves_the_batch(self):
        def fill(*_):
            if len(shapes) > 2 and shapes[-1][0] > 1:
                raise torch.OutOfMemoryError

        model = made()
        want = answer(model, requests())
        shapes = shapes_of(model)
        model.register_forward_hook(fill)
        self.assertEqual(answer(model, requests()), want)

    def test_nan_is_no_token(self):
        model = made()
        model.lm_head.weight.data[3] = torch.nan
        with self.assertRaisesRegex(FloatingPointError, "NaN"):
            answer(model, requests())
