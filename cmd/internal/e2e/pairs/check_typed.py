"""Checks that the `Episode` which `Run` reads is the one that a reward has got, and the oracle's."""

import json
import os
import re
from itertools import groupby
from pathlib import Path

import check_episode
import focus_rollouts
import jobs
import tokens
from findings import Findings
from focus_rollouts.scoring import Episode, Turn
from jobs import Job
from rollouts import Reply, Rollout, Run
from server import Json
from user import parcel, typed


def check(found: Findings, run: Run, folder: Path) -> None:
    episodes = list(focus_rollouts.Run(folder).episodes()) if run.rollouts else []
    found.equal("typed rollouts", [e.rollout_id for e in episodes], [r.last["rollout_id"] for r in run.rollouts])
    lines = [line for source in run.job.sources for line in Path(f"{source}.jsonl").read_text().splitlines()]
    tasks = {task["id"]: task for task in map(json.loads, lines)}
    for episode, rollout in zip(episodes, run.rollouts):
        own = found.at(rollout.place)
        if run.job.features["rows"] != "plain":
            repeats = rollout.last["info"]["task"]["meta"]["document"] == jobs.DOCUMENT
            own.equal("large column repeats", repeats, run.job.features["rows"] == "source")
        for name, value in tasks[episode.task_id].items():
            if name not in typed.WITH_PICTURES:
                own.equal("typed row", episode.row.get(name), value)
        if rollout.reward is not None and not rollout.broke and not rollout.stopped:
            check_rollout(own, run.job, rollout, episode)


def check_rollout(found: Findings, job: Job, rollout: Rollout, episode: Episode) -> None:
    found.equal("typed reward", episode.reward, rollout.reward)
    found.equal("typed answer", tokens.without_calls(episode.answer), tokens.answer(rollout.replies[-1].text))
    found.equal("typed hint", episode.hinted, rollout.hinted)
    found.equal("typed turns", len(episode.turns), len(rollout.replies))
    check_tokens(found, rollout, episode)
    for turn, reply in zip(episode.turns, rollout.replies):
        check_turn(found, job, turn, reply)
    found.equal("rewards of an Episode", len(rollout.returned("typed")), job.features["episode"] != "no")
    for returned, whole in zip(rollout.returned("typed"), rollout.returned("episode")):
        got = json.loads(returned["typed"])
        for name, stored in typed.checksums(episode).items():
            found.equal(f"stored {name}", stored, got[name])
        check_messages(found, rollout, episode, parcel.unpack(whole["episode"]))
        found.met["typed episodes"] += 1


def check_tokens(found: Findings, rollout: Rollout, episode: Episode) -> None:
    found.equal("typed tokens", episode.tokens, sum(turn.length for turn in rollout.turns))
    places = groupby(rollout.turns, lambda turn: turn.fold)
    asked = [sum(turn.length for turn in turns) for fold, turns in places if fold]
    found.equal("typed questions", list(map(sum, episode.question_tokens)), asked)


def check_turn(found: Findings, job: Job, turn: Turn, reply: Reply) -> None:
    found.equal("typed sub-agent", turn.delegated, reply.delegated)
    sampled = [tokens.without_special(one.sampled) for one in reply.turns]
    found.equal("typed text", (turn.text, [one.text for one in turn.segments]), ("".join(sampled), sampled))
    found.equal(
        "typed logprobs", turn.logprobs, [value for one in reply.turns for value in one.row["logprobs"][one.span]]
    )
    # check_record has shown that the server got exactly the ids before a turn of a row.
    found.equal("typed prompt_tokens", turn.prompt_tokens, reply.turns[0].span.start if reply.turns else 0)
    if not reply.turns:
        found.need("typed given reply", tokens.answer(reply.text) in turn.given, turn.given)
        return
    given, before = "", ""
    for one in reply.turns:
        begun = one.text.removesuffix(one.sampled)
        given += begun.removeprefix(os.path.commonprefix([before, begun]))  # a manager can replace the end
        before = one.text
    # The template can open the reasoning, and that is no given text.
    opening = "<think>\n" if job.features["think"] == "open" else ""
    found.equal("typed given", turn.given.removeprefix(opening), tokens.without_special(given).removeprefix(opening))
    found.met["typed prefills"] += jobs.PREFILL in turn.given
    if reply.ended and turn.calls:
        calls = [json.loads(text) for text in re.findall(r"<tool_call>\n(.*}})\n</tool_call>", reply.text)]
        found.equal("typed calls", [{"name": call.name, "arguments": call.arguments} for call in turn.calls], calls)
    if reply.observation and turn.calls:
        found.equal("typed result", re.sub(r"<picture:\w+>", "", turn.calls[0].result or ""), reply.observation)


def check_messages(found: Findings, rollout: Rollout, episode: Episode, checked: Json) -> None:
    """checked is what a reward of a trainer has got. check_episode has compared it with the oracle's."""
    found.equal("typed notes", episode.notes, checked["notes"])
    first = next(at for at, message in enumerate(episode.messages) if message["role"] == "assistant")
    completion = [as_in_trl(message) for message in episode.messages[first:]]
    if len(checked["completion"]) > 1:
        found.equal("typed messages", completion, checked["completion"])
    elif found.equal("typed messages", len(completion), 1):  # TRL's form of a lone reply is not parsed
        check_episode.check_reply(found, rollout.main_replies[0], completion[0])


def as_in_trl(message: Json) -> Json:
    own: Json = json.loads(json.dumps(message))
    if isinstance(own["content"], list):
        own["content"] = "".join(part.get("text", "") for part in own["content"])
    for call in own.get("tool_calls", ()):
        call["function"]["arguments"] = json.loads(call["function"]["arguments"])
    return own
