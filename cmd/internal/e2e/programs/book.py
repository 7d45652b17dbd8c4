"""A book that no context holds, and a command that reads it with the standard library alone."""

import json
import os
import sys
import urllib.request
from typing import Any

PAGES = 12
TOOLS = [{"type": "function", "function": {"name": "read", "parameters": {"type": "object"}}}]


class Book:
    def reset(self, **_: object) -> None:
        self.page = 0

    def read(self) -> str:
        """Read the next page."""
        self.page = getattr(self, "page", 0) + 1
        return f"Page {self.page}. " + ("The key is in the shed." if self.page == PAGES else "lorem ipsum " * 70)


def read_all(prompt: str, base_url: str, api_key: str) -> None:
    book = Book()
    messages: list[dict[str, Any]] = [{"role": "user", "content": prompt}]
    while True:
        body = json.dumps({"messages": messages, "tools": TOOLS}).encode()
        request = urllib.request.Request(base_url + "/chat/completions", body, {"Authorization": "Bearer " + api_key})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as answer:
            reply = json.load(answer)["choices"][0]["message"]
        if not reply.get("tool_calls"):
            return
        messages += [reply, {"role": "tool", "tool_call_id": reply["tool_calls"][0]["id"], "content": book.read()}]


if __name__ == "__main__":
    read_all(sys.stdin.read(), os.environ["OPENAI_BASE_URL"], os.environ["OPENAI_API_KEY"])
