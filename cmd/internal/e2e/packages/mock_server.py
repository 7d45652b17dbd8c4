"""A mock of vLLM that says the replies of the plain loops. It also is the search engine of SkyRL-Gym."""

import functools
import re
from collections import defaultdict

import tokens
from features import PLAIN
from loops import Case
from server import Json, Server, until_stop

WINDOW = 1 << 20
# Several environments have the same prompt. So each source has its own max_tokens, from this number on.
FIRST_LIMIT = 50_000
EARLIER_REPLY = re.compile(f"(?s){re.escape(tokens.REPLY)}(.*?){re.escape(tokens.END)}")


class Scripted(Server):  # type: ignore[misc]  # mypy does not read the folder of the pairs
    def __init__(self) -> None:
        super().__init__(PLAIN)
        # The replies that are still to be said, by max_tokens and the earlier replies.
        self.replies: dict[tuple[object, ...], list[str]] = defaultdict(list)

    def expect(self, cases: list[Case]) -> None:
        self.replies.clear()
        for limit, case in enumerate(cases, FIRST_LIMIT):
            for played in case.episodes:
                texts = [reply.sampled.encode().decode("latin1") for reply in played.replies]
                for turn, text in enumerate(texts):
                    self.replies[(limit, *texts[:turn])].append(text)

    def answer(self, path: str, request: Json) -> tuple[int, Json]:
        if path == "/v1/models":
            return 200, {"data": [{"id": "mock", "max_model_len": WINDOW}]}
        if path == "/retrieve":
            return 200, {"result": [[{"document": {"contents": f"{request['query']}: 42"}}]]}
        if path == "/inference/v1/generate":
            return 404, {}
        if request.get("max_tokens", 0) < FIRST_LIMIT:  # a probe of focus
            status, answer = super().answer(path, request)
            return status, answer
        return 200, self.complete(request)

    def complete(self, request: Json) -> Json:
        prompt = request["prompt"]
        left = self.replies[(request["max_tokens"], *EARLIER_REPLY.findall(tokens.decode(prompt)))]
        text = left.pop() if left else "The plain loop has ended."
        choice = until_stop(tokens.encode(text + tokens.END), request)
        ids = choice["token_ids"]
        logprobs = [-(1 + token) / 512 for token in ids]
        choice["logprobs"] = {"tokens": [f"token_id:{token}" for token in ids], "token_logprobs": logprobs}
        usage = {"prompt_tokens": len(prompt), "completion_tokens": len(ids)}
        return {"choices": [choice], "usage": usage, "prompt_token_ids": prompt}


@functools.cache
def shared_server() -> Scripted:
    return Scripted()
