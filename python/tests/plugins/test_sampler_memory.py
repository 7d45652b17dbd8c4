"""The memory that the trainer's own model needs to sample and to score."""

import gc
import unittest
from unittest import mock

import torch
from focus_rollouts.plugins._sampler import devices
from focus_rollouts.plugins._sampler.pasts import Past
from focus_rollouts.plugins._sampler.requests import Queue, Request
from focus_rollouts.plugins._sampler.server import Server
from focus_rollouts.plugins._sampler.transformers import TransformersEngine
from peft import PromptTuningConfig, get_peft_model
from test_sampler_engine import ATTENTION, SMALL, answer, made, shapes_of, tokenizer
from test_sampler_prefixes import run
from trl.trainer.utils import add_fused_lm_head

PROMPT = list(range(5, 605))


class SamplerMemoryTest(unittest.TestCase):
    def test_a_lack_of_memory_is_remembered_for_such_lengths(self) -> None:
        def fill(_: object, given: tuple[torch.Tensor]) -> None:
            if given[0].numel() > 100:
                failures.append(given[0].shape)
                raise torch.OutOfMemoryError

        def largest_batch(prompt: list[int]) -> int:
            shapes.clear()
            queue = Queue()
            for seed in range(8):
                queue.add(Request([seed, *prompt[1:]], 1, seed))
            with server.serving():
                while queue.pending():
                    engine.run(queue)
            return max(rows for rows, _ in shapes)

        failures = []
        model = made()
        model.get_input_embeddings().register_forward_pre_hook(fill)
        shapes = shapes_of(model)
        engine = TransformersEngine(model, tokenizer(), 8)
        server = Server(engine, tokenizer(), "model")
        self.addCleanup(server.close)
        self.assertEqual([largest_batch(PROMPT[:50]), largest_batch(PROMPT[:5])], [2, 8])
        failures.clear()
        self.assertEqual((largest_batch(PROMPT[:50]), failures), (2, []))

    @mock.patch("focus_rollouts.plugins._sampler.transformers._GROW_AFTER", 2)
    def test_batches_grow_again_after_a_lack_of_memory(self) -> None:
        def fill(_: object, given: tuple[torch.Tensor]) -> None:
            if len(given[0]) > 1 and generation < 4:
                failures.add(generation)
                raise torch.OutOfMemoryError

        failures, largest, tokens = set(), [], []
        model = made()
        model.get_input_embeddings().register_forward_pre_hook(fill)
        shapes = shapes_of(model)
        engine = TransformersEngine(model, tokenizer(), 4)
        for generation in range(9):
            shapes.clear()
            requests = run(engine, [Request([5 + seed], 1, seed) for seed in range(4)])
            engine.forget()
            largest.append(max(rows for rows, _ in shapes))
            tokens.append([request.tokens[0].id for request in requests])
        self.assertEqual(failures, {0, 3})
        self.assertEqual(largest[4:], [1, 1, 2, 2, 4])
        self.assertEqual(tokens, tokens[-1:] * 9)

    def test_kept_caches_leave_half_of_the_memory_and_go_before_the_update(self) -> None:
        def held() -> int:
            return sum(one.size for one in gc.get_objects() if type(one) is Past)

        engine = TransformersEngine(made(), tokenizer(), 8)
        server = Server(engine, tokenizer(), "model")
        self.addCleanup(server.close)
        one_row = 2 * 2 * 32 * 50 * 4  # layers, keys and values, their width, tokens, bytes
        with server.serving(), mock.patch.object(devices, "free_bytes", lambda _: 7 * one_row - held()):
            run(engine, [Request([seed, *PROMPT[:49]], 1, seed) for seed in range(8)])
            self.assertEqual(held(), 3 * one_row)
        self.assertEqual(held(), 0)

    def test_scores_get_the_memory_of_all_caches(self) -> None:
        def fill(_: object, __: object, given: dict[str, object]) -> None:
            if given["use_cache"] or engine._pasts:
                raise torch.OutOfMemoryError

        def scores() -> list[Request]:
            return [Request(PROMPT[:length], 1, 0, scores=True) for length in (5, 9)]

        model = made()
        engine = TransformersEngine(model, tokenizer(), 8)
        want = [run(engine, [request])[0].tokens for request in scores()]
        run(engine, [Request(PROMPT[:5], 1, 0)])
        model.register_forward_pre_hook(fill, with_kwargs=True)
        self.assertEqual([request.tokens for request in run(engine, scores())], want)

    def most_logits_of_a_score(self, model: torch.nn.Module) -> int:
        """Also compares the score with a plain forward pass."""
        want = model.eval()(torch.tensor([PROMPT])).logits[0, -len(PROMPT) : -1].log_softmax(-1)
        rows = []
        model.get_output_embeddings().register_forward_hook(lambda _, __, logits: rows.append(logits.size(1)))
        request = Request(PROMPT, 1, 0, top=2, scores=True)
        self.assertEqual(answer(model, [request]), [PROMPT[1:]])
        got = torch.tensor([[token.logprob, *token.top.values()] for token in request.tokens])
        torch.testing.assert_close(got[:, 0], want[range(len(want)), PROMPT[1:]])
        torch.testing.assert_close(got[:, 1:], want.topk(2).values)
        return max(rows)

    def test_a_score_computes_its_logits_in_chunks(self) -> None:
        trained = made()
        add_fused_lm_head(trained)
        for name, model in {
            "as TRL trains it": trained,
            "capped logits": made("gemma2", **ATTENTION, final_logit_softcapping=2.0),
            "prompt tuning": get_peft_model(made(), PromptTuningConfig(num_virtual_tokens=3, task_type="CAUSAL_LM")),
        }.items():
            with self.subTest(name):
                self.assertEqual(self.most_logits_of_a_score(model), 256)

    def test_an_unknown_model_computes_its_own_logits(self) -> None:
        scaled = made("granite", **ATTENTION, logits_scaling=3.0)
        scaled.config.model_type = "llama"  # as if a release of transformers had added the scale
        for model in made("gpt2", **SMALL, bos_token_id=0, eos_token_id=0), scaled:
            self.assertEqual(self.most_logits_of_a_score(model), len(PROMPT))
