"""The questions of the manager in Python that are gathered or that have tools, and its scores."""

import asyncio

import plans
import service
from focus_rollouts.context import Compaction, Message
from focus_rollouts.scoring import TooLongError


def user(text: str) -> Message:
    return {"role": "user", "content": text}


async def score_last_reply(c: Compaction) -> None:
    """The oracle expects the rows that the rollout would have without this score."""
    last = c.last_turns(1)
    if not last or last[0]["content"] == plans.EDITED.strip():  # an edited reply has lost its ids
        return
    try:
        got = await c.score(c.seed, last[0])
    except TooLongError:
        return
    assert len(got.logprobs) == len(got.ids) > 0
    assert plans.first_letters(last[0]["content"]) in "".join(map(chr, got.ids))


async def turn_round(c: Compaction, word: str) -> str:
    """Turns."""
    await score_last_reply(c)
    return word[::-1]


async def gather_notes(c: Compaction, plan: plans.Plan, begin: str) -> str:
    before = c.messages if plan.live else []
    request = plans.request(c.state["trail"])
    replies = await asyncio.gather(
        c.ask([*before, user(request)], max_tokens=120, train=plan.train),
        c.ask([*before, user(request + plans.SHORT)], max_tokens=120, train=plan.train, begin=begin, stop=plans.STOP),
        score_last_reply(c),
    )
    notes: str = replies[1]
    return notes


async def delegate(c: Compaction, order: str, *, train: bool) -> str:
    """Lets a sub-agent make moves, if the game has a tool. Returns a checksum of all that comes back."""
    reply = await c.ask(
        [user(plans.request(c.state["trail"]) + order)],
        tools=True if c.row["played_by"] == "tools" else [turn_round],
        steps=plans.SUB_STEPS,
        max_tokens=120,
        train=train,
    )
    if reply.calls:  # a retry must not make the moves twice
        service.ask(c.row["outages"], str(c.state["trail"]))
    return plans.report(reply, [call.result for call in reply.calls if call.result])
