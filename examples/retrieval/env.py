"""The environment: the model searches until it answers."""

import re

import retriever

RULES = """You can search an encyclopedia. End each reply in one of two ways:
<search>some keywords</search> gets you passages, between <information> tags.
<answer>a few words</answer> gives your final answer."""


def action(reply: str) -> tuple[str, str]:
    """Returns the first tag of a reply and the text in it, or two empty strings."""
    found = re.search(r"<(search|answer)>(.*?)</\1>", reply, re.DOTALL)
    return (found[1], found[2].strip()) if found else ("", "")


class Retrieval:
    branching = "copy"  # searches change nothing, so a branch of a tree need not repeat them

    def __init__(self, index: str, top_k: int) -> None:
        self.index = index
        self.top_k = top_k

    def reset(self, **row: object) -> str:
        """Returns the text that follows the question."""
        retriever.load(self.index)  # without an index, only the rollouts that guess would get a reward
        return "\n\n" + RULES

    def step(self, reply: str) -> tuple[str, float, bool]:
        """Returns the next message, a reward that reward.py replaces, and whether the rollout is over."""
        tag, text = action(reply)
        if tag == "answer":
            return "", 0.0, True
        if tag != "search":
            return "End your reply with a search or an answer, in its tags.", 0.0, False
        # Let an error of the retriever escape. The job then stops, and trains on no wrong reward.
        passages = "\n\n".join(retriever.search(self.index, text, self.top_k))
        return f"<information>\n{passages or 'Nothing was found.'}\n</information>", 0.0, False
