"""A tokenizer with a real chat template, and a vLLM server whose model says what a test has written."""

import contextlib
import http.server
import json
import threading

from tokenizers import Tokenizer, decoders, models, pre_tokenizers
from transformers import PreTrainedTokenizerFast


def tokenizer_with(template):
    """Returns one id for each byte. As in Qwen's tokenizers, the tags of reasoning and calls are no special tokens."""
    inner = Tokenizer(
        models.BPE({letter: i for i, letter in enumerate(sorted(pre_tokenizers.ByteLevel.alphabet()))}, [])
    )
    inner.pre_tokenizer = pre_tokenizers.ByteLevel(add_prefix_space=False, use_regex=False)
    inner.decoder = decoders.ByteLevel()
    inner.add_special_tokens(["<|endoftext|>", "<|im_start|>", "<|im_end|>"])
    inner.add_tokens(["<think>", "</think>", "<tool_call>", "</tool_call>"])
    return PreTrainedTokenizerFast(
        tokenizer_object=inner, eos_token="<|im_end|>", pad_token="<|endoftext|>", chat_template=template
    )


class Model:
    def __init__(self, tokenizer, scripts):
        """scripts has the replies to each prompt."""
        self.tokenizer, self.scripts = tokenizer, scripts

    def reply(self, ids):
        text = self.tokenizer.decode(ids)
        replies = [
            replies[text.count("<|im_start|>assistant") - 1]
            for prompt, replies in self.scripts.items()
            if f"user\n{prompt}<" in text
        ]
        return self.tokenizer.encode((replies[0] if replies else "This is a probe.") + "<|im_end|>")

    def complete(self, request):
        ids, finish = self.reply(request["prompt"])[: request["max_tokens"]], "length"
        stops = [
            i for i, one in enumerate(ids) if one in (self.tokenizer.eos_token_id, *request.get("stop_token_ids", ()))
        ]
        if stops:
            ids, finish = ids[: stops[0] + 1], "stop"
        names = [f"token_id:{one}" for one in ids]
        values = [-0.1 - (one + i) % 17 / 20 for i, one in enumerate(ids)]  # focus takes equal ones for a broken server
        logprobs = {
            "tokens": names,
            "token_logprobs": values,
            "top_logprobs": [{name: value} for name, value in zip(names, values)],
        }
        choice = {
            "index": 0,
            "text": "",
            "finish_reason": finish,
            "token_ids": ids,
            "prompt_token_ids": request["prompt"],
            "logprobs": logprobs,
        }
        return {
            "model": "scripted",
            "choices": [choice],
            "usage": {"prompt_tokens": len(request["prompt"]), "completion_tokens": len(ids)},
        }

    @contextlib.contextmanager
    def served(self):
        with _Server(("127.0.0.1", 0), _Handler) as server:
            server.model = self
            threading.Thread(target=server.serve_forever).start()
            try:
                yield f"http://127.0.0.1:{server.server_port}"
            finally:
                server.shutdown()


class _Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128


class _Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def answer(self, status, value):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(value).encode())

    def do_GET(self):
        self.answer(200 if self.path == "/v1/models" else 404, {"data": [{"id": "scripted", "max_model_len": 8192}]})

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        if self.path != "/v1/completions" or request.get("echo"):
            self.answer(400 if request.get("echo") else 404, {})
        else:
            self.answer(200, self.server.model.complete(request))
