"""A search, a credit and a value model. What they decide depends on the texts that they get, so the rows show a wrong one."""

import asyncio
from statistics import fmean

import marks
import plans
from focus_rollouts.context import IncompleteCompactionError
from focus_rollouts.scoring import Node as Scored
from focus_rollouts.scoring import Rollout, Segment, TooLongError, Turn, score
from focus_rollouts.search import Node, Shared, Tree

reads_rewards = True
planned_rollouts = 4
Entry = list[float] | float | None


async def scored(reply: Turn | Node) -> list[float]:
    """Returns the scores of a reply in its own prompt. The oracle expects the logprobs with which it was sampled."""
    own = reply.logprobs or []
    try:
        got = await score(None, reply)
    except TooLongError:  # the reply has filled the window
        return own
    assert len(got.logprobs) == len(own)
    is_after_update = got.version.isdigit() and int(got.version) > 0
    return own if is_after_update else got.logprobs


async def least_likely(nodes: list[Node]) -> Node:
    scores = dict(zip(nodes, await asyncio.gather(*map(scored, nodes))))
    return min(nodes, key=lambda node: sum(scores[node] + node.notes_logprobs))


async def in_two_rounds(t: Tree, node: Node) -> None:
    [path] = await t.expand([node], steps=t.random.choice([1, 2]))
    await t.expand(path[-1:])


def is_between_replies(node: Node) -> bool:
    roles = [message["role"] for message in node.messages]
    return "assistant" in roles and roles[-1] != "assistant"


async def review(t: Tree, path: list[Node], begin: str) -> str:
    request = {"role": "user", "content": plans.review("".join(node.text for node in path))}
    try:
        return await t.ask([*path[-1].messages, request], max_tokens=120, begin=begin, stop=plans.STOP)
    except IncompleteCompactionError:
        return ""


async def search(
    t: Tree, begin: str, say: list[dict[str, str]], state: dict[str, float] | None, shared: Shared | None
) -> Node:
    """Branches two rollouts at their least likely steps. If the first has not solved the task, it gets two rivals.

    A job without a memory passes None for `state` and `shared` in its `args`.
    """
    paths = await t.expand([t.root] * 2)
    if state is not None and shared is not None:
        state.update(visits=state.get("visits", 0) + 1, saw=shared["groups"])
        shared.add("groups", 1)
    starts = await asyncio.gather(*(least_likely([t.root, *path[:-1]]) for path in paths))
    await asyncio.gather(*(in_two_rounds(t, start) for start in starts))
    *inner, end = paths[0]
    if not end.failed and (end.reward or 0) <= 0.5:
        advice = await review(t, paths[0], begin)
        start = max([t.root, *inner], key=lambda node: marks.of_text(advice + node.text + node.notes))
        rivals = await t.expand([start] * 2, steps=1, apart=True)
        await t.expand([path[-1] for path in rivals])
        await t.expand([node for node in inner if is_between_replies(node)][:1] * 2, begin=begin, say=say)
    return end


def of_segment(rollout: Rollout, turn: Turn, segment: Segment, baseline: float) -> float | None:
    if (
        marks.is_masked(segment.text, turn.observation)
        and turn is not [t for t in rollout.turns if t.kind == "task" and t.agent == turn.agent][-1]
    ):
        return None
    return rollout.reward - baseline + marks.of_segment(turn.kind, turn.text, segment.tokens)


async def of_turn(rollout: Rollout, turn: Turn, baseline: float) -> list[Entry]:
    """Returns an entry for each segment. In about half of the replies, each token also gets its score."""
    numbers = [of_segment(rollout, turn, segment, baseline) for segment in turn.segments]
    if not marks.is_by_token(turn.text):
        return list(numbers)
    scores = iter(await scored(turn))
    parts = [[next(scores) for _ in range(segment.tokens)] for segment in turn.segments]
    return [None if number is None else [number + one for one in part] for number, part in zip(numbers, parts)]


async def advantages(rollouts: list[Rollout], state: dict[str, float]) -> list[list[list[Entry]]]:
    baseline = fmean(r.reward for r in rollouts)
    state["mean"] = (state.get("mean", 0) + baseline) / 2  # the digest has it
    return await asyncio.gather(*(asyncio.gather(*(of_turn(r, turn, baseline) for turn in r.turns)) for r in rollouts))


async def value(nodes: list[Scored]) -> list[float]:
    for node in nodes:
        if node.done and marks.is_by_token(node.text):
            got = await score([{"role": "user", "content": "Hi"}], "ok", tools=False)
            assert len(got.logprobs) == len("ok")
    return [
        marks.of_episode(
            [m["content"] for m in node.messages if m["role"] == "assistant" or m["content"].startswith("seen ")]
        )
        for node in nodes
    ]
