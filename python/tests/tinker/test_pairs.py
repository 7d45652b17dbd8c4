"""Jobs of the test of pairs, whose mock answers through Tinker's API. Its oracle checks each row."""

from __future__ import annotations

import os
import pathlib
import sys
import tempfile
import time
import unittest
import uuid
from typing import Any
from unittest import mock

import guard
import numpy as np
import tinker
from focus_rollouts import Job
from focus_rollouts.plugins.tinker import TinkerPolicy
from small_server import Answer, Fault, Json, SmallServer
from tinker.proto import tinker_public_pb2 as proto

sys.path.append(str(pathlib.Path(__file__).resolve().parents[3] / "cmd/internal/e2e/pairs"))

import features
import jobs
import server
import trial


class Front(SmallServer):
    """Lets the mock of the test of pairs sample. It stops at texts or at ids, as the API does."""

    behind: server.Server

    def answer(self, route: str, body: Json) -> Answer:
        if route.endswith("/get_server_capabilities"):
            raise Fault(404, "the mock lists no models")
        return super().answer(route, body)

    def _sample(self, body: Json) -> bytes:
        params = body["sampling_params"]
        stops = params.get("stop") or []
        request = {
            "prompt": [one for chunk in body["prompt"]["chunks"] for one in chunk["tokens"]],
            "max_tokens": params["max_tokens"],
            "seed": params.get("seed") or 0,
            "stop": [stop for stop in stops if isinstance(stop, str)],
            "stop_token_ids": [stop for stop in stops if isinstance(stop, int)],
            "logprobs": 0,
            "echo": body.get("prompt_logprobs"),
            "request_id": str(uuid.uuid4()),
        }
        [choice] = self.behind.generate(request)[1]["choices"]
        logprobs = np.array(choice["logprobs"]["token_logprobs"], np.float32)
        scored = len(logprobs) - len(choice["token_ids"])
        response = proto.SampleResponse(prompt_logprobs=logprobs[:scored].tobytes())
        response.sequences.add(
            stop_reason=proto.STOP_REASON_STOP if choice["finish_reason"] == "stop" else proto.STOP_REASON_LENGTH,
            tokens=np.array(choice["token_ids"], np.int32).tobytes(),
            logprobs=logprobs[scored:].tobytes(),
        )
        return bytes(response.SerializeToString())


class Trial(trial.Trial):
    client: tinker.SamplingClient
    through: TinkerPolicy

    def update(self, job: Job) -> None:
        def train() -> tinker.SamplingClient:
            self.policy.weights += 1
            return self.client

        time.sleep(0.06)  # This only makes it likely that replies are under way.
        self.through.update(job, train, version=str(self.policy.weights + 1))


class Pairs(unittest.TestCase):
    def check(self, **chosen: str) -> None:
        front = self.enterContext(Front("mock"))
        self.enterContext(mock.patch.dict(os.environ, guard.environment(front.url)))
        client = self.enterContext(guard.service()).create_sampling_client(base_model="mock").result()
        policy = self.enterContext(TinkerPolicy(client, version="0", window=server.WINDOW, tokenizer="./model"))
        # The trial writes the policy's keys into its job file.
        self.enterContext(mock.patch.object(policy, "_is_policy_of", return_value=True))
        usual = jobs.policy_keys

        def policy_keys(*args: Any) -> Json:
            return usual(*args) | policy._job_keys()

        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        with mock.patch.object(jobs, "policy_keys", policy_keys), Trial(features.PLAIN | chosen, 1, folder) as one:
            front.behind = one.policy
            one.client = client
            one.through = policy
            one.play()
        self.assertEqual(one.found.wrong, {})

    def test_a_training_with_segments_and_a_manager_that_scores(self) -> None:
        self.check(mode="train", env="single", context="python", segments="stop")

    def test_a_killed_run_with_folds_stop_texts_and_a_teacher(self) -> None:
        self.check(mode="resume", context="summarize", search="pairs", stop="yes", teacher="hint", think="open")

    def test_a_run_and_its_evaluation_in_a_tight_window(self) -> None:
        self.check(context="prefix_summary", background="yes", limit="window", prefill="yes", loops="yes")
