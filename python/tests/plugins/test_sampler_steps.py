"""The colocated vLLM and the job's objects take turns at each step. cmd/internal/e2e/trl/colocated.py has the real vLLM."""

import os
import time
from types import SimpleNamespace
from unittest import mock

from focus_rollouts import Job
from focus_rollouts.plugins._sampler import server, vllm
from focus_rollouts.plugins._sampler.requests import Request
from plugged import MODEL, PluginTest
from transformers import AutoTokenizer


class Engine:
    """Stands for vLLM's `LLMEngine`. Each reply takes one step, but that to "Long" goes on until `long_may_end` is set."""

    def __init__(self, tokenizer):
        self.model_config = SimpleNamespace(max_model_len=2048, get_vocab_size=lambda: len(tokenizer))
        self.tokenizer = tokenizer
        self.requests = {}
        self.long_may_end = False
        self.deadline = time.monotonic() + 120  # ends a test that would hang

    def add_request(self, name, _, request):
        self.requests[name] = request

    def abort_request(self, names):
        for name in names:
            del self.requests[name]

    def running(self, word):
        return [name for name, request in self.requests.items() if word in self.tokenizer.decode(request.prompt)]

    def step(self):
        assert time.monotonic() < self.deadline, "the long reply has kept the tool waiting"
        held = [] if self.long_may_end else self.running("Long")
        if not held and not self.long_may_end:  # the short reply must end while the long one runs
            held = self.running("Short")
        return [self.output(name, self.requests.pop(name)) for name in list(self.requests) if name not in held]

    def output(self, name, request):
        ids = [*self.tokenizer.encode("yes"), self.tokenizer.convert_tokens_to_ids("<|im_end|>")]
        ids = ids[: max(1, request.max_tokens)]
        stops = [at for at, one in enumerate(ids) if one in request.stop_ids]
        ids = ids[: stops[0] + 1] if stops else ids
        scored, sampled = (
            [{one: SimpleNamespace(logprob=-0.1 - one % 17 / 20)} for one in part] for part in (request.prompt, ids)
        )
        reason = "stop" if stops or len(ids) < request.max_tokens else "length"
        reply = SimpleNamespace(finish_reason=reason, stop_reason=None, token_ids=ids, logprobs=sampled)
        return SimpleNamespace(request_id=name, prompt_logprobs=scored, outputs=[reply])

    def generate(self):
        """Does what vLLM's `LLM.generate` does: it takes all outputs until the engine is empty."""
        self.add_request("0", None, Request([5], 4, 0))
        outputs = []
        while self.requests:
            outputs += self.step()
        return [output.request_id for output in outputs]


class StepsTest(PluginTest):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.object(vllm, "_parameters", lambda request: request))
        tokenizer = AutoTokenizer.from_pretrained(MODEL)
        self.engine = Engine(tokenizer)
        llm = SimpleNamespace(llm_engine=self.engine)
        generation = SimpleNamespace(llm=llm, max_num_seqs=8, return_sampling_mask=False)
        self.server = server.Server(vllm.VllmEngine(generation), tokenizer, "mock")
        self.addCleanup(self.server.close)
        self.enterContext(mock.patch.dict(os.environ, MOCK_KEY=self.server.key))

    def play(self, after_short_reply):
        class Game:
            def reset(self, name):
                self.name = name

            def step(self, reply: str) -> tuple[str, float, bool]:
                if self.name == "Short":
                    after_short_reply()
                return "", float(reply == "yes"), True

        policy = {
            "kind": "server",
            "urls": [self.server.url],
            "tokenizer": str(MODEL),
            "api_key_env": "MOCK_KEY",
            "admin_key_env": "",
            "cache_tokens": "off",
        }
        keys = {"env": Game, "search": {"kind": "group", "size": 1}, "agent": {"max_tokens": 8}, "policy": policy}
        with self.server.serving(), Job(out=self.dir / "run", **keys) as job:
            batch = job.play([{"prompt": name, "name": name} for name in ("Long", "Short")])
        return [row["reward"] for group in batch for row in group]

    def test_a_tool_runs_while_other_replies_go_on_and_can_use_the_engine(self):
        seen = []

        def tool():
            seen.append(len(self.engine.running("Long")))
            self.engine.long_may_end = True
            seen.append(self.engine.generate())

        self.assertEqual(self.play(tool), [1, 1])
        self.assertEqual(seen, [1, ["0"]])

    def test_no_request_stays_in_the_engine_for_the_next_weights(self):
        def interrupted():
            raise KeyboardInterrupt

        self.assertRaises(KeyboardInterrupt, self.play, interrupted)
        self.assertEqual(self.engine.requests, {})
