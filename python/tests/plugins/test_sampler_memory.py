"""The memory that the trainer's own model needs to sample and to score."""

import unittest

import torch
from focus_rollouts.plugins._sampler.requests import Queue, Request
from focus_rollouts.plugins._sampler.server import Server
from focus_rollouts.plugins._sampler.transformers import TransformersEngine
from peft import PromptTuningConfig, get_peft_model
from test_sampler_engine import ATTENTION, SMALL, answer, made, shapes_of, tokenizer
from trl.trainer.utils import add_fused_lm_head

PROMPT = list(range(5, 605))


class SamplerMemoryTest(unittest.TestCase):
    def test_the_next_generation_has_the_whole_batch_again(self) -> None:
        def fill(_: object, given: tuple[torch.Tensor]) -> None:
            if given[0].numel() > 100:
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

        model = made()
        model.get_input_embeddings().register_forward_pre_hook(fill)
        shapes = shapes_of(model)
        engine = TransformersEngine(model, tokenizer(), 8)
        server = Server(engine, tokenizer(), "model")
        self.addCleanup(server.close)
        self.assertEqual([largest_batch(PROMPT[:50]), largest_batch(PROMPT[:5])], [2, 8])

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
