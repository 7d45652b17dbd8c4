"""A context manager that does all that one can, as plans.py tells it."""

import random

import plans
import service
from asking import delegate, gather_notes, score_last_reply, user
from focus_rollouts.context import Compaction, ContextError, IncompleteCompactionError, Message


def edit(message: Message) -> None:
    if message["role"] == "assistant":
        message.update(content=plans.EDITED.strip(), reasoning_content="")
    elif isinstance(message["content"], str):
        message["content"] += plans.EDITED
    else:
        message["content"][0]["text"] += plans.EDITED  # its picture stays


async def take_notes(c: Compaction, plan: plans.Plan, begin: str) -> str:
    if plan.form == "gather":
        return await gather_notes(c, plan, begin)
    if plan.form == "delegate":
        return await delegate(c, plans.ORDER, train=plan.train)
    conversation = list(c.messages) if plan.live else []
    notes = ""
    for _ in range(plan.questions):
        conversation.append(user(plans.request(c.state["trail"])))
        notes = await c.ask(conversation, max_tokens=120, train=plan.train)
        conversation.append({"role": "assistant", "content": notes})
        if "left" in notes:  # those of the rehearsal do not have it
            service.ask(c.row["outages"], notes)
    return notes


class Manager:
    reads_open_reply = True

    def __init__(
        self, seed: int, asks_at_start: bool, delegates: bool, begin: str, chains: bool = False, discards: bool = False
    ) -> None:
        self.chains = chains
        self.discards = discards
        self.seed = seed
        self.asks_at_start = asks_at_start
        self.delegates = delegates
        self.begin = begin

    async def compact(self, c: Compaction) -> list[Message] | None:
        if text := plans.appended(c.open_text):
            return [*c.messages, {"role": "assistant", "ids": [*c.open_ids, text]}]
        text, replaced = plans.written(c.open_text)
        if text:
            c.write(text, instead_of=replaced)
            return None
        last = c.last_turns(1)
        plan = next_plan(self, c)
        trail = c.state["trail"]
        await score_last_reply(c)
        notes = await take_notes(c, plan, self.begin)
        if self.discards and plan.form == "chain" and plans.are_unusable(notes) and "left" in notes:
            raise IncompleteCompactionError(plans.REFUSAL)  # focus must forget the new trail
        if self.chains and plan.change == "cut" and plans.calls_again(trail):
            c.again()
        if plan.change in ("edit", "none"):  # with None, focus must forget the edits
            for message in last[:2]:
                edit(message)
        if plan.change == "none":
            return None
        messages = c.messages
        if plan.change == "cut":
            messages = [*c.seed, user(f"{plans.heading(trail, c.folds)} {notes} #{random.randrange(10)}"), *last]
        hidden = plans.LETTERS.search("".join(map(chr, c.open_ids)))
        if plan.hides and hidden:
            messages.append(
                {
                    "role": "assistant",
                    "ids": [*c.open_ids[: hidden.start()], f"~{len(hidden[0])}", *c.open_ids[hidden.end() :]],
                }
            )
        return messages


def next_plan(manager: Manager, c: Compaction) -> plans.Plan:
    """Also extends the trail."""
    last = c.last_turns(1)
    letters = plans.first_letters(last[0]["content"]) if last else ""
    trail = plans.extended(c.state.get("trail", manager.seed), c.row["id"], c.turn, letters, c.open_text)
    c.state["trail"] = trail
    c.state["padding"] = list(range(50 + c.turn))  # the log has only the changes of a state of this size
    return plans.plan(
        trail,
        inside=bool(c.open_ids),
        may_ask=bool(manager.asks_at_start or c.turn or c.open_ids),
        may_delegate=manager.delegates and c.turn > 0,
    )


class WithTool(Manager):
    async def pin(self, c: Compaction, word: str) -> str:
        """Pins."""
        c.state["trail"] = plans.extended(c.state["trail"], word)
        await score_last_reply(c)
        if plans.asks(word):
            report = await delegate(c, plans.ORDER_OF_TOOL, train=plans.trains(word))
            c.state["trail"] = plans.extended(c.state["trail"], report)
        if plans.refuses(word):
            raise ContextError(plans.REFUSAL)  # focus must forget the new state, and keep the moves
        if plans.cuts(word):
            c.messages = c.seed + c.last_turns(2)
        return f"Pinned {c.state['trail']:08x}."
