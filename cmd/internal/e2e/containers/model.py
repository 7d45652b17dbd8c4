"""Runs focus with the given arguments, and with a policy on loopback that writes scripted replies.

For a code task, the seed of a request chooses a right or a wrong function. In a terminal task, it chooses twice
whether to append 1 or 2 to a file. With KILL=1, the job is killed after a first command, and then resumed.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

START, END = 256, 257
# Each run of the command prints another text, so a prompt shows whether a command was run again.
RANDOM = "cat /proc/sys/kernel/random/uuid"
UUID = re.compile(r"[0-9a-f]{8}-[0-9a-f-]{27}")


def write_tokenizer(folder: Path) -> None:
    """Writes a tokenizer in which the id of a byte is its value."""
    visible = [b for b in range(256) if b > 32 and not 127 <= b <= 160 and b != 173]
    hidden = [b for b in range(256) if b not in visible]
    vocabulary = {chr(b): b for b in visible}
    vocabulary |= {chr(256 + n): b for n, b in enumerate(hidden)}
    byte_level = {"type": "ByteLevel", "add_prefix_space": False, "use_regex": False}
    tokenizer = {
        "added_tokens": [
            {"id": START, "content": "<|im_start|>", "special": True},
            {"id": END, "content": "<|im_end|>", "special": True},
        ],
        "pre_tokenizer": byte_level,
        "decoder": byte_level,
        "model": {"type": "BPE", "vocab": vocabulary, "merges": []},
    }
    (folder / "tokenizer.json").write_text(json.dumps(tokenizer))
    (folder / "tokenizer_config.json").write_text('{"eos_token": "<|im_end|>"}')


def reply_to(prompt: str, seed: int) -> str:
    if "Double a number" in prompt:
        return f"```python\ndef double(x):\n    return {2 + seed % 2} * x\n```"
    if prompt.count(RANDOM) < 2:
        return f"```bash\necho {1 + seed % 2} >>numbers; {RANDOM}\n```"
    return "Done."


class Model(ThreadingHTTPServer):
    job: subprocess.Popen[bytes]
    killed: subprocess.Popen[bytes]
    kill = os.environ.get("KILL") == "1"
    lock = threading.Lock()
    # What the commands before the kill have printed, and whether a prompt after it has that too.
    printed: tuple[str, ...] = ()
    kept = False

    def see(self, prompt: str) -> None:
        printed = UUID.findall(prompt)
        with self.lock:
            if self.kill and len(printed) == 2:
                self.kill = False
                self.printed = tuple(printed)
                self.killed = self.job
                self.job.kill()
            elif printed and printed[0] in self.printed:
                self.kept = self.kept or self.job is not self.killed

    def play(self, command: list[str]) -> int:
        self.job = subprocess.Popen(command)
        return self.job.wait()

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Ignores the connections that a kill breaks."""


class Handler(BaseHTTPRequestHandler):
    server: Model

    def log_message(self, format: str, *args: Any) -> None:
        pass

    def answer(self, status: int, value: object) -> None:
        body = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self) -> None:
        models = {"data": [{"id": "script", "max_model_len": 16384}]}
        self.answer(200 if self.path == "/v1/models" else 404, models)

    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if self.path != "/v1/completions":
            return self.answer(404, {})
        if request.get("echo"):
            return self.answer(400, {})
        prompt = bytes(i for i in request["prompt"] if i < START).decode("latin-1")
        self.server.see(prompt)
        reply = reply_to(prompt, request.get("seed", 0))
        ids = [*reply.encode(), END][: request["max_tokens"]]
        stops = {END, *request.get("stop_token_ids", [])}
        while stops.intersection(ids[:-1]):
            ids.pop()
        choice = {
            "finish_reason": "stop" if ids[-1] in stops else "length",
            "prompt_token_ids": request["prompt"],
            "token_ids": ids,
            "logprobs": {"token_logprobs": [-0.1 - i / 1000 for i in ids]},
        }
        usage = {"prompt_tokens": len(request["prompt"]), "completion_tokens": len(ids)}
        self.answer(200, {"model": "script", "choices": [choice], "usage": usage})


def main() -> int:
    Model.request_queue_size = 128
    model = Model(("127.0.0.1", 0), Handler)
    threading.Thread(target=model.serve_forever, daemon=True).start()
    with tempfile.TemporaryDirectory() as folder:
        write_tokenizer(Path(folder))
        url = f"http://127.0.0.1:{model.server_port}"
        policy = json.dumps({"kind": "vllm", "url": url, "tokenizer": folder, "template": "chatml"})
        command = ["focus", *sys.argv[1:], "--set", f"policy={policy}"]
        resumes = model.kill
        code = model.play(command)
        if resumes:
            code = model.play([*command, "--resume"])
            assert model.kept, "the resumed job has not gone on from its snapshots"
        return code


if __name__ == "__main__":
    sys.exit(main())
