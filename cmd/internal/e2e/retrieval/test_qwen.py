"""Plays gpu.yaml with Qwen3's tokenizer and chat template, against a mock of vLLM that draws its replies from a table."""

import gzip
import json
import os
import pathlib
import random
import subprocess
import threading
import unittest
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pyarrow as pa
import pyarrow.parquet as pq
from test_scripted import rollouts, sampled
from tokenizers import Tokenizer

THOUGHT = "<think>\nLet me see.\n</think>\n\n"
GIVEN = "<think>\n\n</think>\n\nThe results so far were:\n1."
NOTES = " Next: <search>Ombry</search>, then <answer>Ombry</answer>.<|im_end|>"
# Each reply, and what it counts as.
REPLIES = {
    THOUGHT + "<search>Skarrow Lighthouse</search>": "search",
    THOUGHT + '<search>title:"river AND (town* 東京</search>': "search",
    THOUGHT + "<search>the</search>\n<answer>Ombry</answer>": "search",  # one token has the > and the line break
    "<think>\n" + "Let me see. " * 200 + "\n</think>\n\n<search>Quillmoor</search>": "search",
    "<think>\n" + "Think again. " * 300 + "\n</think>\n\n<search>Dunmere</search>": "search",
    "<think>\nPerhaps <answer>Ombry</answer>\n</think>\n\n<search>river</search>": "search",
    "<think>\nNo need for <search>river</search>\n</think>\n\n<answer> The Ombry. </answer>": "right",
    THOUGHT + "<answer>Ombry or Sedge</answer>": "wrong",
    THOUGHT + "Ombry<|im_end|>": "nothing",
    "<think>\nSurely <answer>Ombry</answer><|im_end|>": "nothing",
    "<think>\nIt is <answer>Ombry</answer>" + " But wait." * 400: "nothing",
}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send({"data": [{"id": "mock", "max_model_len": 8192}]} if self.path == "/v1/models" else None)

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.send(self.complete(json.loads(body)) if self.path == "/v1/completions" else None)

    def complete(self, request):
        if request.get("echo") or not request["max_tokens"]:
            return None  # the mock cannot score a prompt
        tokenizer = self.server.tokenizer
        prompt = tokenizer.decode(request["prompt"], skip_special_tokens=False)
        begun = prompt.rpartition("<|im_start|>assistant\n")[2]  # focus goes on after a stop string in the reasoning
        fitting = [reply.removeprefix(begun) for reply in REPLIES if reply.startswith(begun)]
        reply = NOTES if "Write down" in prompt or not fitting else random.Random(request.get("seed")).choice(fitting)
        ids, stop = [], None
        for token in tokenizer.encode(reply).ids[: request["max_tokens"]]:
            ids.append(token)
            stop = next((stop for stop in request.get("stop", []) if stop in tokenizer.decode(ids[-5:])), None)
            if stop or token in request.get("stop_token_ids", []):
                break
        ended = stop or ids[-1] in request.get("stop_token_ids", [])
        logprobs = {
            "tokens": [f"token_id:{token}" for token in ids],
            "token_logprobs": [-0.1 - token % 97 / 100 for token in ids],
        }
        choice = {
            "index": 0,
            "token_ids": ids,
            "logprobs": logprobs,
            "finish_reason": "stop" if ended else "length",
            "stop_reason": stop,
        }
        usage = {"prompt_tokens": len(request["prompt"]), "completion_tokens": len(ids)}
        return {"choices": [choice], "prompt_token_ids": request["prompt"], "usage": usage}

    def send(self, answer):
        self.wfile.write(
            f"HTTP/1.0 {200 if answer else 404} X\r\nContent-Type: application/json\r\n\r\n{json.dumps(answer or {})}".encode()
        )


class Server(ThreadingHTTPServer):
    request_queue_size = 256


def write_tokenizer(folder):
    goldens = pathlib.Path(os.environ["FOCUS_GOLDENS"])
    template = (goldens / "chat/templates/llamacpp__Qwen-Qwen3-0.6B.jinja").read_text()
    folder.mkdir()
    (folder / "tokenizer.json").write_bytes(
        gzip.decompress((goldens / "tokenizer/qwen3.tokenizer.json.gz").read_bytes())
    )
    (folder / "tokenizer_config.json").write_text(json.dumps({"chat_template": template, "eos_token": "<|im_end|>"}))
    return Tokenizer.from_file(str(folder / "tokenizer.json")).compile()


def task(source, index):
    """Returns a row with the columns that Search-R1's qa_search_train_merge.py writes. Each source counts its ids from 0."""
    return {
        "id": f"train_{index}",
        "question": f"Which is river {index} of {source}?",
        "golden_answers": ["River Ombry", "Ombry"],
        "data_source": source,
        "prompt": [{"role": "user", "content": "Other instructions."}],
        "ability": "fact-reasoning",
        "reward_model": {"style": "rule", "ground_truth": {"target": ["River Ombry", "Ombry"]}},
        "extra_info": {"split": "train", "index": index},
    }


class Qwen(unittest.TestCase):
    def test_rewards_and_rows(self):
        tokenizer = write_tokenizer(pathlib.Path("qwen"))
        pq.write_table(
            pa.Table.from_pylist([task(source, i) for source in ("nq", "hotpotqa") for i in range(4)]), "train.parquet"
        )
        server = self.enterContext(Server(("127.0.0.1", 0), Handler))
        server.tokenizer = tokenizer
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        settings = [
            "tasks.path=train.parquet",
            "env.args.index=index",
            "policy.tokenizer=qwen",
            f"policy.url=http://127.0.0.1:{server.server_port}",
        ]
        subprocess.run(
            ["focus", "run", "retrieval/gpu.yaml", "--out=runs/qwen", *(f"--set={one}" for one in settings)],
            check=True,
            timeout=120,
        )

        seen, trained_notes = set(), 0
        for rows in rollouts("runs/qwen"):
            texts = [tokenizer.decode(ids, skip_special_tokens=False) for ids in sampled(rows, "task")]
            drawn = [next(reply for reply in REPLIES if reply.startswith(text)) for text in texts]
            seen.update(drawn)
            kinds = [REPLIES[reply] for reply in drawn]
            tagged = kinds[-1] in ("right", "wrong") and "nothing" not in kinds
            want = (80 * (kinds[-1] == "right") + 20 * tagged - 2 * kinds.count("search")) / 100
            self.assertIn(
                "<|im_start|>user\nWhich is river", tokenizer.decode(rows[0]["token_ids"], skip_special_tokens=False)
            )
            for i, row in enumerate(rows):
                self.assertAlmostEqual(row["reward"], want, msg=[text[:70] for text in texts])
                self.assertEqual(row["span_tag"][-1] == "fold", i < len(rows) - 1, "only a fold begins a new sequence")
                self.assertEqual(row["loss_mask"], row["sampled_mask"])
                trained = tokenizer.decode(
                    [token for token, loss in zip(row["token_ids"], row["loss_mask"]) if loss],
                    skip_special_tokens=False,
                )
                self.assertNotIn("<information>", trained)
                if row["span_tag"][-1] == "fold":
                    self.assertIn(GIVEN + NOTES, tokenizer.decode(row["token_ids"], skip_special_tokens=False))
                    self.assertTrue(trained.endswith(NOTES))
                    self.assertNotIn("so far", trained)
                    self.assertEqual(row["advantages"][-1], rows[-1]["advantages"][-1])
                    trained_notes += row["advantages"][-1] != 0
        self.assertEqual(seen, set(REPLIES))
        self.assertGreater(trained_notes, 0)
