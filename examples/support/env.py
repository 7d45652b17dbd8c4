"""A support chat. Tool calls go to the tools, and other replies to a customer, who can be a second model."""

import json
import os
import urllib.request

ROLE = (
    "You are a customer who wants the money for order {order} back. Say the number only when you are asked for it. "
    "The other speaker works at the shop. Answer in one sentence."
)


class Support:
    # The chat server keeps no state, so a tree search can copy this object although it uses a socket.
    branching = "copy"

    def __init__(self, url: str = "", model: str = "") -> None:
        """Gets the `args` of the job. Without a URL, the customer follows a script."""
        self.url, self.model = url, model

    def reset(self, order: str, **row: object) -> None:
        self.order = order
        self.refunded: list[str] = []
        self.chat = [{"role": "system", "content": ROLE.format(order=order)}]

    def refund(self, order: str) -> str:
        """Pays an order back."""
        self.refunded.append(order)
        return "refunded"

    def step(self, reply: str) -> tuple[str, float, bool]:
        if self.refunded:
            return "Goodbye.", float(self.refunded == [self.order]), True
        # For the second model the roles are swapped. The chat changes only after it has answered.
        chat = [*self.chat, {"role": "user", "content": reply}]
        said = self._customer(chat) if self.url else f"It is order {self.order}."
        self.chat = [*chat, {"role": "assistant", "content": said}]
        return said, 0.0, False

    def _customer(self, chat: list[dict[str, str]]) -> str:
        """Asks the second model. focus takes an error of the connection for an outage, so it is never scored."""
        headers = {
            "Content-Type": "application/json",
            "Authorization": "Bearer " + os.environ.get("CUSTOMER_API_KEY", "none"),
        }
        body = json.dumps({"model": self.model, "messages": chat, "max_tokens": 100}).encode()
        with urllib.request.urlopen(
            urllib.request.Request(self.url + "/chat/completions", body, headers), timeout=50
        ) as answer:
            return str(json.load(answer)["choices"][0]["message"]["content"])
