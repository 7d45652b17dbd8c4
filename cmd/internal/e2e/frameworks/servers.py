"""Serves the model of replies.py twice: as OpenAI's API, and by token ids as vLLM does."""

import json
import pathlib
import threading
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from replies import Reply, case_of, reply_to
from tokenizers import Tokenizer

Object = dict[str, Any]


class Server(ThreadingHTTPServer):
    request_queue_size = 256

    def __init__(self, model: pathlib.Path) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.tokenizer = Tokenizer.from_file(str(model / "tokenizer.json"))
        self.thinks = self.tokenizer.token_to_id("<think>") is not None
        # The case of each request to the API, the case, prompt and reply of each by ids, and the sites that were asked for.
        self.asked: list[tuple[str, ...]] = []
        self.sampled: list[tuple[tuple[str, ...], list[int], list[int]]] = []
        self.sites: list[str] = []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def text_of(self, ids: list[int]) -> str:
        return str(self.tokenizer.decode(ids, skip_special_tokens=False))

    def reply(self, request: Object) -> Reply:
        shown = json.dumps(request)
        self.asked.append(case_of(shown))
        reply = reply_to(shown)
        for stop in request.get("stop") or []:
            reply = reply._replace(text=reply.text.partition(stop)[0])
        return reply

    def chat(self, request: Object) -> Object:
        reply = self.reply(request)
        message: Object = {"role": "assistant", "content": reply.text or None}
        if reply.tool:
            message["tool_calls"] = [
                {
                    "id": new_id("call"),
                    "type": "function",
                    "function": {"name": reply.tool, "arguments": json.dumps(reply.arguments)},
                }
            ]
        choice = {"index": 0, "message": message, "finish_reason": "tool_calls" if reply.tool else "stop"}
        usage = {"prompt_tokens": 1, "completion_tokens": 1, "total_tokens": 2}
        return {
            "id": new_id("chatcmpl"),
            "object": "chat.completion",
            "created": 1,
            "model": request["model"],
            "choices": [choice],
            "usage": usage,
        }

    def responses(self, request: Object) -> Object:
        reply = self.reply(request)
        output: list[Object] = []
        if reply.text:
            content = [{"type": "output_text", "text": reply.text, "annotations": []}]
            output.append(
                {"type": "message", "id": new_id("msg"), "role": "assistant", "status": "completed", "content": content}
            )
        if reply.tool:
            call = {"call_id": new_id("call"), "name": reply.tool, "arguments": json.dumps(reply.arguments)}
            output.append({"type": "function_call", "id": new_id("fc"), "status": "completed", **call})
        usage = {"input_tokens": 1, "output_tokens": 1, "total_tokens": 2}
        return {
            "id": new_id("resp"),
            "object": "response",
            "created_at": 1,
            "model": request["model"],
            "status": "completed",
            "output": output,
            "usage": usage,
        }

    def embeddings(self, request: Object) -> Object:
        # LangChain sends ids of tiktoken. Texts that begin with the same one are near each other.
        vectors = [[1.0 if ids[0] >> bit & 1 else -1.0 for bit in range(18)] for ids in request["input"]]
        data = [{"object": "embedding", "index": i, "embedding": vector} for i, vector in enumerate(vectors)]
        return {
            "object": "list",
            "model": request["model"],
            "data": data,
            "usage": {"prompt_tokens": 1, "total_tokens": 1},
        }

    def continuation(self, shown: str) -> str:
        reply = reply_to(shown)
        call = (
            "<tool_call>\n" + json.dumps({"name": reply.tool, "arguments": reply.arguments}) + "\n</tool_call>"
            if reply.tool
            else ""
        )
        begun = shown.rpartition("<|im_start|>assistant\n")[2]
        if "<tool_call>" in begun:
            # A call is forced. A model that has none in mind goes on with one that is malformed.
            opening = begun[begun.index("<tool_call>") :]
            return call.removeprefix(opening) if call else reply.text
        thought = "<think>\nLet me see.\n</think>\n\n" if self.thinks and not begun else ""
        return thought + "\n".join(part for part in (reply.text, call) if part)

    def completions(self, request: Object) -> Object:
        shown = self.text_of(request["prompt"])
        whole = self.tokenizer.encode(self.continuation(shown) + "<|im_end|>", add_special_tokens=False).ids
        ids: list[int] = []
        finish: Object = {"finish_reason": "length"}
        for token in whole[: request["max_tokens"]]:
            ids.append(token)
            stop = next((s for s in request.get("stop") or [] if s in self.text_of(ids)), None)
            if stop or len(ids) == len(whole) or token in (request.get("stop_token_ids") or []):
                finish = {"finish_reason": "stop", "stop_reason": stop}
                break
        if case_of(shown):
            self.sampled.append((case_of(shown), request["prompt"], ids))
        names = [f"token_id:{token}" for token in ids]
        values = [-0.1 - token % 17 / 20 for token in ids]
        logprobs = {"tokens": names, "token_logprobs": values, "top_logprobs": [{n: v} for n, v in zip(names, values)]}
        choice = {
            "index": 0,
            "text": "",
            "token_ids": ids,
            "prompt_token_ids": request["prompt"],
            "logprobs": logprobs,
            **finish,
        }
        usage = {
            "prompt_tokens": len(request["prompt"]),
            "completion_tokens": len(ids),
            "total_tokens": len(request["prompt"]) + len(ids),
        }
        return {"model": "mock", "choices": [choice], "usage": usage}


def new_id(kind: str) -> str:
    """Returns an id without digits, in which the model cannot see the answer by chance."""
    return kind + "_" + uuid.uuid4().hex.translate(str.maketrans("0123456789", "ghijklmnop"))


class Handler(BaseHTTPRequestHandler):
    server: Server

    def log_message(self, format: str, *args: Any) -> None:
        pass

    def send(self, status: int, value: Object) -> None:
        body = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_CONNECT(self) -> None:
        """The server is also the proxy of the frameworks, and lets none out."""
        self.server.sites.append(self.path)
        self.send(403, {})

    def do_GET(self) -> None:
        if self.path == "/v1/models":
            self.send(200, {"data": [{"id": "mock", "max_model_len": 32768}]})
        else:
            self.send(404, {})

    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        s = self.server
        routes = {
            "/v1/chat/completions": s.chat,
            "/v1/responses": s.responses,
            "/v1/embeddings": s.embeddings,
            "/v1/completions": s.completions,
        }
        if self.path not in routes or request.get("echo"):
            self.send(404, {})
        else:
            self.send(200, routes[self.path](request))
