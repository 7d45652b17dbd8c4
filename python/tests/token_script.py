"""A mock server with scripted replies. Unlike `policy: scripted`, it has logprobs and can continue a reply."""

import contextlib
import json
import pathlib
import runpy
import tempfile
import threading
import types
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import runs

# A token is a byte or a tag.
tokens = types.SimpleNamespace(**runpy.run_path(str(runs.REPOSITORY / "cmd/internal/e2e/pairs/tokens.py")))


@contextlib.contextmanager
def policy(reply_to: Callable[[str], str]) -> Iterator[dict[str, str]]:
    """Yields the section `policy`. reply_to gets the prompt up to the beginning of the reply."""

    def complete(prompt: list[int], limit: int, stops: set[int]) -> dict[str, object]:
        history, _, begun = tokens.decode(prompt).rpartition(tokens.REPLY)
        ids = tokens.encode(reply_to(history).removeprefix(begun) + tokens.END)[:limit]
        ids = ids[: next((at + 1 for at, token in enumerate(ids) if token in stops), limit)]
        choice = {"prompt_token_ids": prompt, "token_ids": ids, "logprobs": {"token_logprobs": [-i / 256 for i in ids]}}
        usage = {"prompt_tokens": len(prompt), "completion_tokens": len(ids), "total_tokens": len(prompt + ids)}
        return {"usage": usage, "choices": [choice | {"finish_reason": "stop" if ids[-1] in stops else "length"}]}

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            request = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "{}")
            answer = {}
            if self.path == "/v1/models":
                answer = {"data": [{"id": "script", "max_model_len": 8192}]}
            elif self.path == "/v1/completions" and not request.get("echo"):
                answer = complete(
                    request["prompt"], request["max_tokens"], {tokens.END_ID, *request.get("stop_token_ids", ())}
                )
            self.send_response_only(200 if answer else 404)
            self.end_headers()
            self.wfile.write(json.dumps(answer).encode())

        do_GET = do_POST

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server, tempfile.TemporaryDirectory() as temporary:
        folder = pathlib.Path(temporary, "model")
        tokens.write_tokenizer(folder, "none", pictures=False)
        threading.Thread(target=server.serve_forever).start()
        try:
            yield {"kind": "vllm", "url": f"http://127.0.0.1:{server.server_port}", "tokenizer": str(folder)}
        finally:
            server.shutdown()
