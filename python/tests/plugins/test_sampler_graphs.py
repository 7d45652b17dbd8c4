"""A decoding step can be replayed. A recording of its operations on the CPU stands for a CUDA graph."""

import contextlib
import unittest
from unittest import mock

import test_sampler_engine as engines
import torch
from focus_rollouts.plugins._sampler import graphs
from focus_rollouts.plugins._sampler.transformers import TransformersEngine
from peft import LoraConfig, get_peft_model
from sampler_models import of_kind
from test_sampler_engine import made, shapes_of, tokenizer
from test_sampler_prefixes import SYSTEM, groups, next_turn, run
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils._pytree import tree_leaves, tree_map_only


class Recording(TorchDispatchMode):
    """As with a CUDA graph, a capture changes no tensor, and a replay runs no Python of the model."""

    def __init__(self):
        super().__init__()
        self.calls, self.saved = [], []

    def __torch_dispatch__(self, operation, _, args=(), kwargs=None):
        if operation._schema.is_mutable:
            self.saved.append((args[0], args[0].clone()))
        self.calls.append((operation, args, kwargs or {}, operation(*args, **kwargs or {})))
        return self.calls[-1][-1]

    def capture_begin(self, **_):
        self.__enter__()

    def capture_end(self):
        self.__exit__(None, None, None)
        for tensor, values in reversed(self.saved):
            tensor.copy_(values)

    def pool(self):
        return None

    def replay(self):
        new = {}
        for operation, args, kwargs, old in self.calls:
            args, kwargs = tree_map_only(torch.Tensor, lambda one: new.get(id(one), one), (args, kwargs))
            results = operation(*args, **kwargs)
            new.update(zip(map(id, tree_leaves(old)), tree_leaves(results)))
        old.copy_(results)


class GraphsTest(unittest.TestCase):
    assert_logprobs = engines.EngineTest.assert_logprobs

    def setUp(self):
        self.enterContext(mock.patch.object(torch.cuda, "CUDAGraph", Recording))
        self.enterContext(mock.patch.object(graphs.Graphs, "_own_stream", contextlib.nullcontext))

    def steps_in_python(self, model):
        """Plays two turns of 20 tokens, and checks their logprobs."""
        engine = TransformersEngine(model, tokenizer(), 4)
        engine._cached._graphs.possible = True
        shapes = shapes_of(model)
        first = groups(SYSTEM[:30], SYSTEM[50:55], size=2, tokens=20)
        first[0].max_tokens = 5
        later = run(engine, [next_turn(one, [7, 8]) for one in run(engine, first)])
        steps = sum(width == 1 for _, width in shapes)
        self.assert_logprobs(model, first + later)
        return steps

    def test_replays_give_the_logprobs_of_the_model(self):
        lora = get_peft_model(made(), LoraConfig(target_modules="all-linear", init_lora_weights=False))
        for name, model in {"LoRA": lora, **{kind: of_kind(kind) for kind in ("gemma3_text", "qwen3_5")}}.items():
            with self.subTest(name):
                self.assertEqual(self.steps_in_python(model), 2 * 3)

    def test_a_step_that_needs_the_host_is_not_captured(self):
        model = made()
        model.model.norm.register_forward_hook(lambda _, __, hidden: hidden * hidden.isfinite().all().item())
        self.assertEqual(self.steps_in_python(model), 2 * 20)

    def test_a_graph_that_fails_or_differs_is_dropped(self):
        usual = Recording.replay

        def other_logits(graph):
            usual(graph)
            graph.calls[-1][-1].mul_(1.001)

        def error(graph):
            usual(graph)
            raise RuntimeError("operation not permitted")

        for replay in other_logits, error:
            with mock.patch.object(Recording, "replay", replay), self.assertWarnsRegex(UserWarning, "sampler-no-graph"):
                self.assertEqual(self.steps_in_python(of_kind("lfm2")), 2 * 20 + 1)
