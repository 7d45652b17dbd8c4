"""The frames of wire.md."""

import copy
import json

from . import versions
from .blame import check_types
from .calls import Call, Randomness
from .environments import load_environment
from .files import files_of_job, is_async
from .results import text_of
from .rewards import load_reward

LOADED = {}  # rewards and environments, by the name that the caller gave
SESSIONS = {}  # open sessions, and those that rewards can still read


class Session:
    """One episode of an environment, with its own random numbers."""

    def __init__(self, environment, state, randomness):
        self.environment, self.state, self.randomness = environment, state, randomness

    @classmethod
    async def open(cls, frame):
        environment, randomness = LOADED[frame["fn"]], Randomness(frame["seed"])
        state, messages = await environment.open(Call(frame["limit"], randomness), frame)
        return cls(environment, state, randomness), messages

    async def copy(self, limit):
        state = await Call(limit, self.randomness).run(copy.deepcopy, self.state)
        return Session(self.environment, state, copy.copy(self.randomness))

    async def try_out(self, limit, actions):
        """Returns the answers to some actions as text, also what they raise."""
        answers = []
        for text, tool in actions:
            try:
                answer = await self.environment.step(Call(limit, self.randomness), self.state, text, tool)
            except Exception as error:
                answers.append(text_of(error))
                continue
            answers.append(json.dumps([answer["messages"], answer["done"], answer.get("reward"), answer.get("outcome")]))
            if answer["done"]:
                break
        return answers


async def load(frame):
    versions.DIGESTS.update(frame.get("versions", {}))
    if "owner" in frame:
        from .owner import watch

        watch(frame["owner"])
    if frame.get("threads"):
        from .threads import prepare

        prepare()
    loaded = await load_code(frame)
    check_types(frame.get("outages", {}))
    return {**loaded, "files": files_of_job(), "versions": versions.DIGESTS}


async def load_code(frame):
    call = Call(frame["limit"], Randomness(0))
    if frame["kind"] == "environment":
        name, e = await load_environment(call, frame)
        LOADED[frame["fn"]] = e
        return {
            "convention": e.convention,
            "name": name,
            "replies": e.replies,
            "tools": e.tools,
            "tasks": e.tasks,
            "count": e.count,
            "scored": e.scored,
            "async": e.waits,
        }
    reward = await load_reward(call, frame)
    LOADED[frame["fn"]] = reward
    return {
        "convention": reward.convention,
        "name": reward.name,
        "batch": reward.batch,
        "sessions": "environments" in reward.signature.names,
        "ids": reward.ids,
        "columns": reward.columns,
        "rendered": reward.convention in ("slime", "areal", "openrlhf"),
        "trainer": reward.reads_trainer,
        "answer": reward.answer,
        "names": reward.signature.names,
        "truths": reward.needed_truths,
        "parameters": str(reward.signature),
        "async": is_async(reward.function),
    }


async def machine(frame):
    from . import owner

    return owner.machine()


async def score(frame):
    samples = [{"ids": [], "prompt_ids": [], **s, "completion": s["completion"] or []} for s in frame["samples"]]
    call = Call(frame["limit"], Randomness(samples[0]["seed"]))
    environments = [SESSIONS[s].state for s in frame.get("sessions") or []]
    return {"scores": await LOADED[frame["fn"]].score(call, samples, environments)}


async def tasks(frame):
    environment, offset = LOADED[frame["fn"]], frame["offset"]
    end = min(offset + frame["count"], environment.count)
    call = Call(frame["limit"], Randomness(0))
    return {"tasks": [await call.run(environment.task, index) for index in range(offset, end)]}


async def probe(frame):
    """Says whether copies of a session have the same future, and whether each has its own state."""
    limit = frame["limit"]
    session, _ = await Session.open(frame)
    if frame.get("whole"):
        return {"copyable": False, "why": "no rollout branches in the middle"}
    actions = session.environment.examples(session.state)
    try:
        for _ in range(2):  # a new session, and one that was played
            other = await session.copy(limit)
            if await session.try_out(limit, actions) != await other.try_out(limit, actions):
                return {"copyable": False, "why": "a copy answered the same actions in another way"}
    except Exception as error:
        return {"copyable": False, "why": f"copy.deepcopy: {text_of(error)}"}
    return {"copyable": True}


async def open_session(frame):
    SESSIONS[frame["s"]], messages = await Session.open(frame)
    return {"messages": messages}


async def step(frame):
    session = SESSIONS[frame["s"]]
    call = Call(frame["limit"], session.randomness)
    return await session.environment.step(call, session.state, frame.get("text") or "", frame.get("call"))


async def outcome(frame):
    session = SESSIONS[frame["s"]]
    return {"outcome": await session.environment.outcome(Call(frame["limit"], session.randomness), session.state)}


async def fork(frame):
    SESSIONS[frame["to"]] = await SESSIONS[frame["s"]].copy(frame["limit"])
    return {}


async def close(frame):
    if not frame.get("keep"):
        session = SESSIONS.pop(frame["s"])
        if session.environment.replies == "text" and hasattr(session.state, "close"):  # else it is a tool
            await Call(frame["limit"], session.randomness).run(session.state.close)
    return {}


OPERATIONS = {f.__name__: f for f in (load, machine, score, tasks, probe, step, outcome, fork, close)}
OPERATIONS["open"] = open_session
