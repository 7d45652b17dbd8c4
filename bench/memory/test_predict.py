"""Holds the prediction against PyTorch's allocator, on a model that is small enough to train here."""

import gc
import itertools
import unittest

import torch
import transformers
from predict import QWEN, train
from tracing import Trace

SMALL = transformers.Qwen2Config(
    num_hidden_layers=2,
    hidden_size=128,
    intermediate_size=1024,
    num_attention_heads=4,
    num_key_value_heads=2,
    vocab_size=8192,
    tie_word_embeddings=True,
)


class PredictionTest(unittest.TestCase):
    def test_the_peak_is_that_of_a_real_training(self) -> None:
        # In bfloat16, the kernels of some CPUs take much work space and time.
        for name, flags in {"loop": ["--pack-tokens=1024"], "trl": ["--micro-batch=2", "--group-size=4"]}.items():
            with self.subTest(name):
                case = name, SMALL, 64, 256, ["--dtype=float32", *flags]
                with Trace() as trace:
                    train(*case)
                gc.collect()
                with torch.autograd.profiler.profile(profile_memory=True) as profile:
                    train(*case)
                events = [one for one in profile.kineto_results.events() if one.name() == "[memory]"]
                events.sort(key=lambda one: one.start_ns())
                real = max(itertools.accumulate(one.nbytes() for one in events))
                print(f"{name}: {trace.peak} bytes predicted, {real} allocated")
                self.assertAlmostEqual(trace.peak / real, 1, delta=0.02)

    def test_the_default_model_has_the_size_of_the_recipes(self) -> None:
        with torch.device("meta"):
            self.assertEqual(round(transformers.Qwen2ForCausalLM(QWEN).num_parameters() / 1e9, 2), 1.54)
