"""AgentFold: each reply replaces a range of earlier steps by a summary, and also takes the next step."""

import re

from focus_rollouts.context import Compaction, Message

WORKSPACE = """Your steps so far:

{steps}

If there are any, begin your reply with <fold FIRST-LAST>summary</fold>. The summary replaces the steps with these numbers. \
Fold the latest step alone, or together with earlier ones whose details you no longer need. \
Then say what you do next, and call a tool or answer."""

FOLD = re.compile(r"<fold (\d{1,6})(?:-(\d{1,6}))?>(.*?)</fold>", re.DOTALL)


def compact(c: Compaction) -> list[Message]:
    blocks = c.state.get("blocks", [])  # each has its first step, its last step and its text
    if turn := c.last_turns(1):
        reply, *results = turn
        if fold := FOLD.search(reply["content"]):
            first, last = int(fold[1]), int(fold[2] or fold[1])
            if 1 <= first <= last < c.turn:
                blocks = [block for block in blocks if not first <= block[0] <= last]
                blocks.append([first, last, fold[3]])
        lines = [FOLD.sub("", reply["content"]).strip()]
        lines += [
            f"Call: {call['function']['name']} {call['function']['arguments']}" for call in reply.get("tool_calls", [])
        ]
        lines += [f"Result: {result['content']}" for result in results]
        blocks.append([c.turn, c.turn, "\n".join(lines)])
    c.state["blocks"] = sorted(blocks)
    steps = "\n\n".join(f"[{first}-{last}] {text}" for first, last, text in c.state["blocks"])
    return [*c.seed, {"role": "user", "content": WORKSPACE.format(steps=steps or "(none)")}]
