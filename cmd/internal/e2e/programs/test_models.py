"""Programs ask other models with the real SDKs, and trainers take the rows beside an untrained name."""

import collections
import contextlib
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import threading
import unittest
import unittest.mock
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from focus_rollouts import Run, filled, pack, trainers

FOCUS, KEY = os.environ["FOCUS"], "sk-key-of-the-judge"
CHUNK = {"id": "c", "object": "chat.completion.chunk", "created": 0, "model": "big"}
MESSAGE = {
    "id": "m",
    "type": "message",
    "role": "assistant",
    "model": "big",
    "content": [],
    "usage": {"input_tokens": 1, "output_tokens": 1},
}
STREAMS = {
    "/v1/chat/completions": [
        CHUNK | {"choices": [{"index": 0, "delta": {"content": text}, "finish_reason": end}]}
        for text, end in (("PA", None), ("SS", "stop"))
    ],
    "/v1/messages": [
        {"type": "message_start", "message": MESSAGE},
        {"type": "content_block_start", "index": 0, "content_block": {"type": "text", "text": ""}},
        {"type": "content_block_delta", "index": 0, "delta": {"type": "text_delta", "text": "PASS"}},
        {"type": "content_block_stop", "index": 0},
        {"type": "message_stop"},
    ],
}
WITH_SDKS = """
import anthropic, openai
async def play(messages, base_url, api_key):
    client = openai.AsyncOpenAI(base_url=base_url, api_key=api_key, max_retries=0)
    claude = anthropic.AsyncAnthropic(base_url=base_url.removesuffix("/v1"), api_key=api_key, max_retries=0)
    await client.chat.completions.create(model="any", messages=messages)
    assert [m.id async for m in client.models.list()] == ["policy", "claude", "gpt-4.1"]
    assert (await client.embeddings.create(model="gpt-4.1", input="x")).data[0].embedding == [0.5]
    chunks = await client.chat.completions.create(model="gpt-4.1", messages=messages, stream=True)
    assert "".join([chunk.choices[0].delta.content async for chunk in chunks]) == "PASS"
    async with claude.messages.stream(model="claude", messages=messages, max_tokens=9) as stream:
        return await stream.get_final_text() == "PASS"
"""
WITH_CUSTOMER = """
import openai
async def play(messages, base_url, api_key):
    client = openai.AsyncOpenAI(base_url=base_url, api_key=api_key)
    said = [(await client.chat.completions.create(model=name, messages=messages)).choices[0].message.content for name in ("customer", "any", "customer")]
    return len(set(said[1]))
"""


class Flaky(BaseHTTPRequestHandler):
    """It answers the first request of each route with 503, and breaks off the second answer."""

    def log_message(self, *_):
        pass

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        seen = self.server.seen[self.path]
        seen.append((request["model"], self.headers["X-Api-Key"] or self.headers["Authorization"]))
        self.send_response(503 if len(seen) == 1 else 200)
        self.send_header("Retry-After", "0.3")
        self.send_header("Content-Type", "text/event-stream" if request.get("stream") else "application/json")
        self.end_headers()
        parts = [
            (f"event: {e['type']}\n" if "type" in e else "") + f"data: {json.dumps(e)}\n\n"
            for e in STREAMS.get(self.path, ())
        ]
        parts = parts or ['{"data": [{"embedding": [0.5]}]', "}"]
        self.wfile.write("".join(parts if len(seen) > 2 else parts[:-1]).encode())


class OtherModelsTest(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.chdir(self.dir))
        self.enterContext(unittest.mock.patch.dict(os.environ, JUDGE_KEY=KEY, FOCUS_PYTHON=sys.executable))

    def play(self, code, models, size):
        (self.dir / "agent.py").write_text(code)
        (self.dir / "tasks.jsonl").write_text('{"prompt": "1+1?"}')
        job = {
            "tasks": "tasks.jsonl",
            "policy": "tinylm",
            "search": {"size": size},
            "agent": {"max_tokens": 8, "max_steps": 1},
            "python": {"workers": 1},
        }
        job |= {"player": {"kind": "program", "path": "agent.py", "models": models}, "output": {"compression": "none"}}
        (self.dir / "job.yaml").write_text(json.dumps(job))
        done = subprocess.run([FOCUS, "run", "job.yaml", "--out", "run"], capture_output=True, text=True, check=False)
        self.output = done.stdout + done.stderr
        self.assertEqual(done.returncode, 0, self.output)
        (group,) = Run(self.dir / "run").groups()
        return group

    def test_the_sdks_see_no_outage_and_no_key(self):
        server = self.enterContext(ThreadingHTTPServer(("127.0.0.1", 0), Flaky))
        server.seen = collections.defaultdict(list)
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        there = {"url": f"http://127.0.0.1:{server.server_port}", "model": "big", "api_key_env": "JUDGE_KEY"}
        (row,) = self.play(
            WITH_SDKS, {"gpt-4.1": {"kind": "openai", **there}, "claude": {"kind": "anthropic", **there}}, size=1
        )
        self.assertEqual(row["reward"], 1, self.output)
        bearer = [("big", "Bearer " + KEY)] * 3
        self.assertEqual(
            server.seen, {"/v1/embeddings": bearer, "/v1/chat/completions": bearer, "/v1/messages": [("big", KEY)] * 3}
        )
        self.assertIn("3 requests for other models", self.output)
        self.assertEqual(
            [file for file in (self.dir / "run").rglob("*") if file.is_file() and KEY.encode() in file.read_bytes()], []
        )

    def test_no_trainer_gets_the_replies_of_an_untrained_name(self):
        group = self.play(WITH_CUSTOMER, {"customer": {"kind": "policy", "train": False}}, size=2)
        self.assertEqual(
            [(row["agent"], row["valid"], any(row["loss_mask"])) for row in group],
            [("customer", 0, False), ("customer", 0, False), ("", 1, True)] * 2,
        )
        trained = group[2::3]
        responses = [row["token_ids"][row["prompt_len"] :] for row in trained]
        self.assertEqual(trainers.trl(group)["completion_ids"], responses)
        self.assertEqual(trainers.trl(group)["reward"], [row["reward"] for row in trained])
        self.assertEqual([trainers.verl(row)["response_ids"] for row in filled(group, 2)], responses)
        self.assertEqual([one["response_ids"] for one in trainers.verl_session(group, 1, 0)], responses[1:])
        self.assertEqual(set(pack(group)[0].rows), {2, 5})
