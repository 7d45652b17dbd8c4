"""Calls that focus refuses. Both type checkers must refuse the marked lines, and no others."""

from focus_rollouts import AsyncJob, Job, play
from focus_rollouts.plugins.trl import FocusTrainer


def cost(response: str) -> float:
    return -len(response)


def eight_mistakes() -> None:
    """These were chosen before the types were written."""
    play(rewards=cost)  # refused
    play(agent={"max_token": 32})  # refused
    play(agent={"max_tokens": "32"})  # refused
    play(search={"kind": "tree-grpo", "size": 8})  # refused
    play(context={"kind": "summarize", "trigger": 300})  # refused
    play(policy={"kind": "sever", "url": "http://127.0.0.1:8000"})  # refused
    play(reward=[cost, {"func": cost, "weight": 0.05}])  # refused
    play(credit="dr_grpo")  # No type tells a wrong kind from the name of a file.


def other_keys() -> None:
    play(tasks={"path": "tasks.jsonl", "epoch": 2})  # refused
    play(context={"kind": "summarize", "max_tokens": 300})  # refused
    play(context=[{"kind": "keep_recent", "trigger": {"kind": "turns", "max": 3}}])  # refused
    play(reward=[cost, (cost, 0.05)])  # refused
    play(policy={"kind": "scripted", "path": 4})  # refused
    play(policy="Qwen/Qwen3-4B")  # refused
    play(mix=[{"name": "a", "agent": {"max_turns": 3}}])  # refused
    play(credit={"kind": "gae", "lambda": "0.9"})  # refused
    play(tools=cost)  # refused


async def other_entrances() -> None:
    job = AsyncJob(Job(search=4))  # refused
    await job.update_weights(object(), 1)  # refused
    FocusTrainer("model", search={"kind": "tree-grpo", "size": 8})  # refused
    FocusTrainer("model", tools=cost)  # refused
    FocusTrainer("model", args={"max_steps": 3})  # refused with TRL
