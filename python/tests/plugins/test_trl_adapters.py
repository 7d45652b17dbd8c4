"""TRL loads its LoRA adapter into a vLLM server under a new name at each step."""

import http.server
import json
import subprocess
import threading

from datasets import Dataset
from focus_rollouts import JobError
from focus_rollouts.plugins._jobfile import JobFile, Sampling
from focus_rollouts.plugins._player import Player
from focus_rollouts.plugins.trl import FocusTrainer
from plugged import MODEL, TASKS, PluginTest
from test_trl_plugin import load
from transformers import PrinterCallback
from trl import GRPOConfig
from trl_servers import generation_at

MODELS = ["base", "v1", "v2", "v3"]
FIRST_ID = 100  # a reply begins with this id plus the index of its model
END = 2


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def send(self, status, value):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(value).encode())

    def do_GET(self):
        models = [{"id": "base", "max_model_len": 2048}, {"id": self.server.adapter, "parent": "base"}]
        self.send(200 if self.path == "/v1/models" else 404, {"data": models})

    def do_POST(self):
        asked = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        if self.path != "/v1/completions" or asked["model"] not in ("base", self.server.adapter):
            return self.send(404, {})
        if asked.get("echo"):
            return self.send(400, {})
        ids = [FIRST_ID + MODELS.index(asked["model"]), *range(60, 70), END][: asked["max_tokens"]]
        stop = next((at + 1 for at, one in enumerate(ids) if one in (END, *asked.get("stop_token_ids", ()))), None)
        ids = ids[:stop]
        names, values = [f"token_id:{one}" for one in ids], [-0.1 - one % 17 / 20 for one in ids]
        top = [{name: value} for name, value in zip(names, values)]
        choice = {
            "index": 0,
            "text": "",
            "finish_reason": "stop" if stop else "length",
            "token_ids": ids,
            "prompt_token_ids": asked["prompt"],
            "logprobs": {"tokens": names, "token_logprobs": values, "top_logprobs": top},
        }
        usage = {"prompt_tokens": len(asked["prompt"]), "completion_tokens": len(ids)}
        self.send(200, {"choices": [choice], "usage": usage})


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128
    adapter = "v3"  # an earlier training has left it


class AdapterTest(PluginTest):
    def setUp(self):
        super().setUp()
        (self.dir / "reward.py").write_text("def compute_score(solution_str):\n    return len(solution_str)\n")
        self.server = self.enterContext(Server(("127.0.0.1", 0), Handler))
        threading.Thread(target=self.server.serve_forever).start()
        self.addCleanup(self.server.shutdown)
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        self.generation = generation_at(self.url, "base")

    def load_next_adapter(self):
        """Does what `sync_weights` of trl 1.21 does."""
        name = MODELS[self.generation.sync_weights.call_count]
        self.server.adapter = self.generation.lora_name = self.generation.vllm_client.model = name

    def train(self, users_model, **config):
        args = GRPOConfig(
            str(self.dir),
            use_cpu=True,
            bf16=False,
            report_to="none",
            disable_tqdm=True,
            save_strategy="no",
            num_generations=2,
            per_device_train_batch_size=2,
            per_device_eval_batch_size=2,
            **config,
        )
        tasks = Dataset.from_list(TASKS[:1])  # each step has the same prompt, which the log of replies must not answer
        policy = {"policy": {"kind": "server", "url": self.url, "model": users_model}}
        trainer = FocusTrainer(load(), job=self.job, set=policy, args=args, train_dataset=tasks, eval_dataset=tasks)
        trainer.remove_callback(PrinterCallback)
        trainer.use_vllm, trainer.vllm_generation = True, self.generation
        trainer.train()

    def play(self, player, version, adapter):
        keys = player.file.served([self.url], MODEL, None) | player.file.training(Sampling(2, 12, 1, 1, None))
        player.play(player.job("train", keys, version, adapter=adapter), TASKS[:1])

    def sampled(self, run="train-1"):
        """Returns each version of the rows, with the model that has really sampled it."""
        rows = self.rows(run)
        return {(row["span_version"][-1], MODELS[row["token_ids"][row["prompt_len"]] - FIRST_ID]) for row in rows}

    def test_each_step_and_each_evaluation_has_its_adapter_in_one_run(self):
        self.generation.sync_weights.side_effect = self.load_next_adapter
        self.train("base", max_steps=2, eval_strategy="steps", eval_steps=1)
        self.assertEqual(self.sampled(), {("0+v1", "v1"), ("1+v2", "v2")})
        self.assertEqual(self.sampled("eval-1"), {("1+v2", "v2"), ("2+v3", "v3")})

    def test_whole_weights_sample_beside_the_adapter_of_an_earlier_training(self):
        self.train("v3", max_steps=1)
        self.assertEqual(self.sampled(), {("0", "base")})

    def test_an_adapter_that_the_server_lacks_is_an_error(self):
        player = Player(JobFile(self.job), self.dir / "focus")
        self.addCleanup(player.close)
        self.play(player, 0, "v3")
        with self.assertRaisesRegex(JobError, 'no server has the adapter "v1"'):
            self.play(player, 0, "v1")

    def test_a_worker_follows_and_a_later_one_begins_with_the_present_adapter(self):
        worker, address = self.worker()
        player = Player(JobFile(self.job), self.dir / "focus", workers={"listen": address})
        self.addCleanup(player.close)
        for version, name in enumerate(["v1", "v2"]):
            self.server.adapter = name
            self.play(player, version, name)
        worker.terminate()
        worker.wait()
        later = self.enterContext(subprocess.Popen(worker.args))
        self.addCleanup(later.kill)
        self.server.adapter = "v3"
        self.play(player, 2, "v3")
        player.close()
        self.assertEqual(self.sampled(), {("0+v1", "v1"), ("1+v2", "v2"), ("2+v3", "v3")})
