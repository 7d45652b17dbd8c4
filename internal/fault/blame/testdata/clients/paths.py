"""Lets a client fail in each kind of code that a job can have. The row or the reply names the error."""

import importlib
import json
import os
import sys
import urllib.request

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
fail = importlib.import_module("real" if os.environ.get("FOCUS_CLIENTS_PYTHON") else "recorded").fail


class Tool:
    def reset(self, error):
        self.error = error

    def look_up(self) -> str:
        """Asks the service."""
        fail(self.error)

    def get_reward(self):
        return 0.0


class Step:
    def reset(self, error):
        self.error = error

    def step(self, reply):
        fail(self.error)


def reward(response, error):
    return fail(error)


def run(row, base_url, api_key):
    body = json.dumps({"messages": [{"role": "user", "content": "go"}]}).encode()
    request = urllib.request.Request(base_url + "/chat/completions", body, {"Authorization": "Bearer " + api_key})
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).close()
    fail(row["error"])


async def play(row, base_url, api_key):
    run(row, base_url, api_key)


def answer(method, params):
    """Is an MCP server. Like the SDK's, it sends only the message of an exception."""
    if method == "initialize":
        return {
            "protocolVersion": params["protocolVersion"],
            "capabilities": {"tools": {}},
            "serverInfo": {"name": "s", "version": "1"},
        }
    if method == "tools/list":
        return {"tools": [{"name": "look_up", "inputSchema": {"type": "object"}}]}
    if method == "tools/call":
        try:
            # Words that the model has written would prove nothing.
            fail(bytes.fromhex(params["arguments"]["error"]).decode())
        except Exception as error:  # noqa: BLE001 (a server reports any error of a tool)
            return {"content": [{"type": "text", "text": f"Error executing tool look_up: {error}"}], "isError": True}
    return None


def serve():
    for request in map(json.loads, sys.stdin):
        if "id" in request:
            result = answer(request["method"], request.get("params"))
            reply = {"result": result} if result else {"error": {"code": -32601, "message": "no such method"}}
            print(json.dumps({"jsonrpc": "2.0", "id": request["id"], **reply}), flush=True)


if __name__ == "__main__" and sys.argv[1:] == ["serve"]:
    serve()
elif __name__ == "__main__":
    with open(os.environ["FOCUS_TASK"]) as task:
        run(json.load(task), os.environ["OPENAI_BASE_URL"], os.environ["OPENAI_API_KEY"])
