"""Routed experts and sampling masks, from a fake server to `Run`, batches and packs."""

import concurrent.futures
import json
import os
import pathlib
import socket
import subprocess
import tempfile
import unittest
import unittest.mock
import urllib.request

import numpy
import routed
from focus_rollouts import Job, Run, arrays, pack, trainers
from focus_rollouts._running import _program
from waiting import wait_until

DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class ArraysTest(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def job(self, *flags, **keys):
        self.url = self.enterContext(routed.server(*flags))
        usual = {
            "tasks": {"count": 2},
            "env": "calculator",
            "search": {"kind": "group", "size": 2},
            "agent": {"max_steps": 2},
            "sampling": {"top_k": 3},
            "policy": {"kind": "server", "url": self.url, "tokenizer": routed.model(self.dir), "backoff": "1ms"},
            "arrays": ["routed_experts", "sampling_mask"],
        }
        (self.dir / "job.yaml").write_text(json.dumps({key: value for key, value in (usual | keys).items() if value}))
        return self.dir / "job.yaml"

    def stats(self):
        with DIRECT.open(f"{self.url}/stats") as answer:
            return json.load(answer)

    def assert_true(self, rows):
        self.assertTrue(rows)
        for row in rows:
            routed.assert_experts(row["token_ids"], arrays(row)["routed_experts"])
            routed.assert_sets(row["token_ids"], row["sampled_mask"], arrays(row)["sampling_mask"])

    def test_top_logprobs_in_rows_batches_and_packs(self):
        path = self.job(*routed.VLLM, "--top-logprobs", search="tree-grpo", sampling={"top_k": 3, "top_logprobs": 4})
        with Job(path, out=self.dir / "run") as job:
            batch = job.batch(2)
        rows = batch.rows()
        for row, ids, logprobs in zip(rows, batch.arrays("top_ids"), batch.arrays("top_logprobs"), strict=True):
            numpy.testing.assert_array_equal(arrays(row)["top_ids"], ids)
            numpy.testing.assert_array_equal(numpy.isneginf(logprobs), ids == -1)
            masks = [kept.tolist() for kept in arrays(row)["sampling_mask"]]
            self.assertEqual([sorted(one[one >= 0].tolist()) for one in ids], masks)
        for one in (*pack(rows), *pack(rows, 1)):
            is_target = one.arrays["top_ids"] == one.targets[:, None]
            numpy.testing.assert_array_equal(one.arrays["top_logprobs"][is_target], one.old_logprobs)

    def test_a_batch_of_trees_and_its_packs(self):
        with Job(self.job(*routed.VLLM, search="tree-grpo"), out=self.dir / "run") as job:
            batch = job.batch(2)
        rows = batch.rows()
        self.assert_true(rows)
        self.assert_true(list(Run(self.dir / "run", verify=True).rows()))
        for row, experts, sets in zip(rows, batch.arrays("routed_experts"), batch.arrays("sampling_mask"), strict=True):
            self.assertTrue(
                any(
                    numpy.shares_memory(experts, numpy.frombuffer(chunk.values.field("data").buffers()[2], "u1"))
                    for chunk in batch.table["arrays"].chunks
                )
            )
            routed.assert_experts(row["token_ids"], experts)
            routed.assert_sets(row["token_ids"], row["sampled_mask"], sets)
        for one in (*pack(rows), *pack(rows, 1)):
            numpy.testing.assert_array_equal(one.arrays["routed_experts"], routed.experts(one.ids, one.positions))
            want = [routed.kept(token, at + 1) for token, at in zip(one.targets, one.positions[one.predictors])]
            self.assertEqual([ids.tolist() for ids in one.arrays["sampling_mask"]], want)

    def test_rows_that_you_convert(self):
        with Job(self.job(*routed.SGLANG), out=self.dir / "run") as job:
            rows = job.batch(1).rows()
        for row in rows:
            routed.assert_experts(row["token_ids"], trainers.verl(row)["routed_experts"])
            sample = trainers.slime(row)
            routed.assert_experts(sample["tokens"], sample["rollout_routed_experts"])
            routed.assert_sets(
                sample["tokens"],
                sample["loss_mask"],
                numpy.split(sample["rollout_top_p_token_ids"], sample["rollout_top_p_token_offsets"][1:-1]),
            )

    def folded(self, of_job, **context):
        """Returns the sequences of one rollout with a fold, and with 3 top logprobs. of_job: its sampling."""
        path = self.job(
            *(routed.VLLM if "top_k" in of_job else ["--generate=ids"]),
            "--top-logprobs",
            sampling=of_job | {"top_logprobs": 3},
            search={"kind": "group", "size": 2},
            agent={"max_steps": 3, "max_parse_failures": 9, "max_fold_failures": 9},
            context={"kind": "summarize", "trigger": {"kind": "turns", "every": 2}, "max_interactions": 1} | context,
        )
        with Job(path, out=self.dir / "run") as job:
            rows = job.batch(1).rows()
        self.assertTrue(any("fold" in row["span_tag"] for row in rows))
        return [row for row in rows if row["rollout_id"] == rows[0]["rollout_id"]]

    def test_the_converter_for_verl_refuses_top_logprobs_with_a_greedy_fold(self):
        rows = self.folded({}, sampling={"temperature": 0})
        self.assertRaisesRegex(ValueError, "a greedy fold has no top logprobs", trainers.verl_session, rows, 0, 0)

    def test_the_converters_refuse_top_logprobs_with_a_greedy_fold_in_place(self):
        rows = self.folded({}, sampling={"temperature": 0}, in_place=True)
        self.assertRaisesRegex(ValueError, "a greedy fold has no top logprobs", trainers.verl_session, rows, 0, 0)
        self.assertRaisesRegex(ValueError, "a greedy fold has no top logprobs", trainers.slime, rows[0])

    def test_the_masks_of_a_fold_with_a_larger_top_k_get_no_logprobs(self):
        rows = self.folded({"top_k": 3}, sampling={"temperature": 1, "top_k": 4})
        self.assertEqual({row["top_k"] for row in rows}, {3, 4})
        for row in rows:
            self.assertEqual("rollout_top_p_log_probs" in trainers.slime(row), row["top_k"] == 3)
        skyrl = unittest.mock.Mock()
        modules = "skyrl.train.generators.base", "skyrl.backends.skyrl_train.utils.sample_support"
        with unittest.mock.patch.dict("sys.modules", dict.fromkeys(modules, skyrl)):
            trainers.skyrl(rows)
        given = [call.kwargs["logprobs"] for call in skyrl.CompactSampleSupport.from_token_ids.call_args_list]
        self.assertEqual([one is None for one in given], [True] * len(rows))

    def test_a_pack_shares_only_tokens_with_the_same_experts(self):
        def row(*experts):
            entry = {
                "name": "routed_experts",
                "dtype": "uint8",
                "shape": [3, 1, 1],
                "data": bytes(experts),
                "offsets": [],
            }
            numbers = {key: [1.0] * 4 for key in ("logprobs", "advantages", "weights")}
            return {
                "token_ids": [5, 6, 7, 8],
                "loss_mask": [0, 0, 0, 1],
                "valid": 1,
                "anchor_logprobs": None,
                "arrays": [entry],
                **numbers,
            }

        [one] = pack([row(1, 2, 3), row(1, 9, 3)])
        self.assertEqual(
            [one.arrays["routed_experts"][sees].ravel().tolist() for sees in one.mask()[one.predictors]],
            [[1, 2, 3], [1, 9, 3]],
        )
        self.assertEqual(len(one.ids), 5)

    def test_a_worker_plays(self):
        self.enterContext(unittest.mock.patch.dict(os.environ, FOCUS_QUEUE_TOKEN="token-of-the-test"))
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = f"127.0.0.1:{free.getsockname()[1]}"
        with Job(self.job(*routed.SGLANG, search="tree-grpo"), out=self.dir / "run", listen=address) as job:
            worker = self.enterContext(
                subprocess.Popen([_program.find(None), "work", f"nats://{address}", "--dir", self.dir / "worker"])
            )
            self.addCleanup(worker.kill)
            self.assert_true(job.batch(2).rows())

    def test_a_killed_run_resumes_with_the_rows_of_its_log(self):
        # The server holds one request in the middle of the first run until that is killed.
        path = self.job(
            *routed.SGLANG,
            "--fault=slow,from=18,to=19,delay=1h",
            agent={"max_steps": 9, "max_parse_failures": 99},
            run={"concurrency": 1},
        )
        command = [_program.find(None), "run", path, "--json", "--quiet", "--out"]
        with subprocess.Popen([*command, self.dir / "run"]) as first:
            wait_until("the server holds a request", lambda: first.poll() is not None or self.stats()["faults"])
            log = self.dir / "run/replies/000000.log"
            wait_until(
                "the log has a reply",
                lambda: first.poll() is not None or (log.exists() and b"routed_experts" in log.read_bytes()),
            )
            first.kill()
        resumed, whole = (
            json.loads(subprocess.check_output([*command, self.dir / name, "--resume"])) for name in ("run", "whole")
        )
        self.assertGreater(resumed["replies"]["replayed"], 0)
        self.assertEqual(resumed["verified"]["digest"], whole["verified"]["digest"])
        self.assert_true(list(Run(self.dir / "run").rows()))

    def test_an_agent_program(self):
        def ask(rollout, messages, **more):
            headers = {"Authorization": f"Bearer {rollout.api_key}", "Content-Type": "application/json"}
            request = urllib.request.Request(
                f"{rollout.base_url}/chat/completions", json.dumps({"messages": messages, **more}).encode(), headers
            )
            with DIRECT.open(request) as answer:
                return [*messages, json.load(answer)["choices"][0]["message"], {"role": "user", "content": "Go on."}]

        path = self.job(
            *routed.SGLANG,
            "--reply=steady:200",
            tasks=None,
            env=None,
            agent=None,
            player="program",
            search={"kind": "group", "size": 1},
        )
        with concurrent.futures.ThreadPoolExecutor() as threads, Job(path, out=self.dir / "run") as job:
            played = threads.submit(job.play, [{"prompt": "Begin."}])
            with job.open_rollout() as rollout:
                before = self.stats()["expert_rows"]
                messages = ask(rollout, ask(rollout, rollout.messages))
                side = ask(rollout, [{"role": "user", "content": "Find a title."}])
                messages = ask(rollout, messages)
                fetched = self.stats()["expert_rows"] - before
                ask(rollout, ask(rollout, messages, stop=[side[1]["content"][-6:]]))
                rollout.end(1.0)
            rows = played.result().rows()
        self.assert_true(rows)
        main, title = (next(row for row in rows if text in row["messages"]) for text in ("Begin.", "Find a title."))
        third = [start for start, kind in zip(main["span_start"], main["span_kind"]) if kind == "observation"][2]
        self.assertEqual(fetched, third - 1 + len(title["token_ids"]) - 1)
