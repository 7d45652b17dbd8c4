"""Searches of a walk: four moves, each R or W."""

import asyncio
import json
import os
import random
import sys
from pathlib import Path

from omegaprm import first_error

NOTED = Path(__file__).with_name("noted")
CHANCE = random.SystemRandom()
ARRIVED = []


def note(line):
    with NOTED.open("a") as file:
        print(line, file=file)


def moves(path):
    return "".join(node.text for node in path)


def is_rehearsal(path):
    return "made" in moves(path)


async def halves(t):
    for path in await t.expand([t.root] * 4):
        if not path[-1].reward:
            await t.expand([path[len(path) // 2]] * 4)


async def compares_rewards(t):
    [path] = await t.expand([t.root])
    return path[-1].reward > 0


async def rewind(t):
    for path in await t.expand([t.root] * 4):
        if path[-1].reward == 0:
            await t.expand([path[moves(path).find("W")].parent] * 3, apart=True)
            return


async def jittery(t):
    """Makes every kind of call, from nested tasks that wait for a random time."""
    limit = asyncio.Semaphore(2)

    async def grow(path, own, depth):
        async with limit:
            await asyncio.sleep(CHANCE.random() / 200)
        await asyncio.get_running_loop().run_in_executor(None, int)
        how = own.choice([{}, {"steps": 1}, {"steps": 2, "apart": True}, {"apart": True}, {"train": False}])
        start = own.choice([path[0].parent, *path])
        [paths] = await asyncio.gather(asyncio.wait_for(t.expand([start] * (1 if path[-1].reward else 2), **how), 999))
        await grow_all(paths, own, depth + 1)

    async def grow_all(paths, own, depth):
        if depth < 3:
            await asyncio.gather(*(grow(path, random.Random(own.random()), depth) for path in paths))

    done, _ = await asyncio.wait([asyncio.create_task(t.expand([t.root], steps=3)) for _ in range(4)])
    await grow_all([task.result()[0] for task in done], t.random, 0)


async def impure(t):
    [path] = await t.expand([t.root])
    if not is_rehearsal(path):
        note(path[-1].reward)
    for _ in range(12):
        await t.expand([CHANCE.choice(path[:-1])])


async def loses_its_worker(t, changes):
    is_first = not NOTED.exists()
    [path, *_] = await t.expand([t.root] * (5 if is_first and changes else 2))
    await t.expand(path[:2])
    if is_first and not is_rehearsal(path):
        note("exit")
        os._exit(1)
    await t.expand(path[:1])


loses_its_worker.planned_rollouts = 5  # its size in the check at the start changes with NOTED


async def reads_nodes(t):
    [path] = await t.expand([t.root])
    if is_rehearsal(path):
        return
    [branch] = await t.expand(path[:1])
    assert t.row["answer"] == "TRUTH-MARK"
    for nodes in (path, path[:1] + branch):
        episode = [{"role": "user", "content": "Walk."}]
        assert t.root.messages == episode
        for i, (parent, node) in enumerate(zip([t.root, *nodes], nodes)):
            if node.text:
                episode += [
                    {"role": "assistant", "content": node.text},
                    {"role": "user", "content": f"[{moves(nodes[: i + 1])}]"},
                ]
                assert node.logprobs[:-1] == [-(1 + ord(node.text) % 8) / 8]
            node.messages[0]["content"] = "edited"
            assert node.messages == episode, node.messages
            assert (node.parent, node.value, node.failed, node.done) == (parent, None, False, node is nodes[-1])
            assert node.folds == parent.folds + (not node.text)
            assert node.reward == (3 * ("W" not in moves(nodes)) if node.done else None)
        note(nodes[-1].folds)


async def reads_segments(t):
    [path] = await t.expand([t.root])
    assert len(path) == 3
    for i, node in enumerate(path):
        [_, reply] = node.messages
        assert reply["content"].strip() == moves(path[: i + 1]).strip(), reply
        assert i == 0 or "added" not in node._given, "a segment sends only its own text"


async def reads_after_a_mistake(t):
    [path] = await t.expand([t.root])
    assert path[0].reward is None and path[0].value is None
    if "W" in moves(path[:2]):
        assert path[-1].reward == 0
    await t.expand([t.root] * 2)


async def endless(t, steps=0):
    while True:
        await t.expand([t.root] * 5, steps=steps)


async def first_waits_for_all(t):
    [path] = await t.expand([t.root])
    if not is_rehearsal(path):
        ARRIVED.append(t)
        while ARRIVED[0] is t and len(ARRIVED) < 6:
            await asyncio.sleep(0.01)


async def all_wait_for_first(t):
    """The others do not reach their first round until the first search has ended."""
    ARRIVED.append(t)
    if ARRIVED[0] is not t:
        while not NOTED.exists():
            await asyncio.sleep(0.01)
        await t.expand([t.root])
        return
    [path, _] = await t.expand([t.root] * 2)
    if is_rehearsal(path):
        ARRIVED.clear()
        return
    while len(ARRIVED) < 5:
        await asyncio.sleep(0.01)
    await t.expand([t.root])
    note(len(ARRIVED) - 1)


async def counts_sessions(t):
    node = t.root
    for _ in range(8):
        node = (await t.expand([node] * 6, steps=1))[0][-1]
    if not is_rehearsal([node]):
        # The eight of the path stay, and the five others of this round. Sessions are closed in the background.
        while len(sys.open_sessions) > 13:
            await asyncio.sleep(0.01)
        assert len(sys.open_sessions) == 13
        await t.expand([node.parent.parent])


async def raises_after_a_mistake(t):
    [path, _] = await t.expand([t.root] * 2)
    if "W" in moves(path[:2]):
        raise ValueError("no such move")
    await t.expand(path[:2])


async def bisects(t):
    for path in await t.expand([t.root] * 6):
        if path[-1].reward == 0 and not is_rehearsal(path):
            note(json.dumps({"moves": moves(path), "step": path.index(await first_error(t, path, 24))}))
