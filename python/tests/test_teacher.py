"""Teachers under a trainer: with new weights, agent programs and workers."""

import os
import pathlib
import shutil
import socket
import subprocess
import tempfile
import unittest
import unittest.mock

import numpy as np
import runs
from focus_rollouts import Job, trainable, trainers
from focus_rollouts._running import _program

PROGRAM = """
import json, urllib.request
async def play(messages, base_url, api_key):
    def ask(messages):
        body = json.dumps({"model": "any", "messages": messages, "max_tokens": 24}).encode()
        request = urllib.request.Request(base_url + "/chat/completions", body, {"Authorization": "Bearer " + api_key, "Content-Type": "application/json"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as reply:
            return json.load(reply)["choices"][0]["message"]
    first = ask(messages)
    ask([{"role": "system", "content": "Help."}, {"role": "user", "content": "1 2"}])
    ask([*messages, first, {"role": "user", "content": "Again."}])
"""


class TeacherTest(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.dir / "tasks.jsonl").write_text(
            "".join(f'{{"prompt": "3 {i}", "solution": "3+{i}"}}\n' for i in range(4))
        )
        self.path = self.dir / "job.yaml"
        self.path.write_text(
            "{tasks: tasks.jsonl, policy: tinylm, credit: distill, search: {size: 2}, agent: {max_tokens: 8}, python: {workers: 1}}"
        )
        self.other = shutil.copytree(runs.REPOSITORY / "policy/tinylm/model", self.dir / "other")
        weights = bytearray((self.other / "model.safetensors").read_bytes())
        weights[-65536::4] = bytes(16384)
        (self.other / "model.safetensors").write_bytes(weights)

    def job(self, name, teacher, *keys, **more):
        return self.enterContext(Job(self.path, out=self.dir / name, set=[f"teacher={teacher}", *keys], **more))

    def test_the_policy_teaches_itself_with_its_present_weights(self):
        def second_batch(job):
            job.batch(2)
            job.update_weights(self.other, 1)
            return np.concatenate(job.batch(2).arrays("teacher_logprobs")).tolist()

        got = second_batch(self.job("self", "{hint: solution}"))
        self.assertEqual(got, second_batch(self.job("new", f"{{kind: tinylm, model: {self.other}, hint: solution}}")))
        self.assertNotEqual(got, second_batch(self.job("old", "{kind: tinylm, hint: solution}")))

    def test_the_rows_of_a_program(self):
        (self.dir / "agent.py").write_text(PROGRAM)
        player = f"player={{kind: program, path: {self.dir}/agent.py}}"
        plain, hinted = (
            self.job(name, teacher, player).batch(1).rows()
            for name, teacher in (("plain", "tinylm"), ("hinted", "{hint: solution}"))
        )
        self.assertGreater(len({row["agent"] for row in plain}), 1)
        for row, other in zip(plain, hinted, strict=True):
            self.assertTrue(trainable(row))
            np.testing.assert_allclose(row["teacher_logprobs"], row["logprobs"], atol=1e-3)  # it is the same model
            self.assertEqual(row["token_ids"], other["token_ids"])
            self.assertNotEqual(row["teacher_logprobs"], other["teacher_logprobs"])

    def test_a_worker_gets_the_teachers_folder(self):
        teacher = f"{{kind: tinylm, model: {self.other}, top_k: 2, hint: solution}}"
        want = self.job("one", teacher).batch(2).rows()
        self.enterContext(unittest.mock.patch.dict(os.environ, FOCUS_QUEUE_TOKEN="token-of-the-test"))
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = f"127.0.0.1:{free.getsockname()[1]}"
        job = self.job("many", teacher, listen=address)
        worker = self.enterContext(
            subprocess.Popen([_program.find(None), "work", f"nats://{address}", "--dir", self.dir / "worker"], cwd="/")
        )
        self.addCleanup(worker.kill)
        self.assertEqual(job.batch(2, timeout=300).rows(), want)
        self.assertTrue(list(self.dir.glob("worker/**/teacher-*/model.safetensors")))

    def test_slime_gets_one_number_for_each_id_of_the_response(self):
        (self.dir / "score.py").write_text("def score(response): return len(response)")
        for row in self.job("run", "tinylm", "credit=grpo", f"reward={self.dir}/score.py").batch(1).rows():
            sample = trainers.slime(row)
            # It is the same model.
            np.testing.assert_allclose(sample["teacher_log_probs"], sample["rollout_log_probs"], atol=1e-3)

    def test_a_trainer_that_gets_only_rewards_is_refused(self):
        batch = self.job("run", "tinylm").batch(1)
        self.assertRaisesRegex(ValueError, "credit: distill", trainers.slime, batch.rows()[0])
        self.assertRaisesRegex(KeyError, "teacher.top_k", batch.arrays, "teacher_top_ids")
