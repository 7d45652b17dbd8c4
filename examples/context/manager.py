"""A context manager of your own. `focus help folds` has the rules."""

from __future__ import annotations

from focus_rollouts.context import Compaction, Message

REQUEST = "Older messages will now be removed. Write down what you still need of them. Call no tool."


async def compact(c: Compaction, keep: int, notes: bool) -> list[Message] | None:
    """Returns the conversation with which the rollout goes on, or None to change nothing.

    focus calls it when the job's trigger fires, with the job's `args`.
    Keep the data of a rollout in the dict c.state, because all rollouts share the global variables.
    """
    if c.turn <= keep:
        return None
    messages = list(c.seed)  # the system prompt and the task
    if notes:
        # This reply is trained like any other. It can be empty, or cut off.
        reply = await c.ask([*c.messages, {"role": "user", "content": REQUEST}])
        messages.append({"role": "user", "content": f"Your notes:\n{reply}"})
    return messages + c.last_turns(keep)
