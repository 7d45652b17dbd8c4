"""Checks what the rewards were given: every reply and observation, whatever the model could still see."""

import json
import re

import jobs
import tokens
from findings import Findings
from jobs import Job
from rollouts import FINAL_REQUEST, Reply, Rollout, Turn, answer_of, reasoning_of
from server import Json
from user import game, marks, parcel, plans


def check_rollout(found: Findings, job: Job, rollout: Rollout) -> None:
    for returned in rollout.returned("response"):
        found.equal("response", tokens.without_calls(returned["response"]), tokens.answer(rollout.replies[-1].text))
    found.equal("rewards of the episode", len(rollout.returned("episode")), job.features["episode"] != "no")
    for returned in rollout.returned("episode"):
        check_episode(found, job, rollout, parcel.unpack(returned["episode"]))
    if job.features["value"] == "python":
        check_estimate(found, rollout)


def check_estimate(found: Findings, rollout: Rollout) -> None:
    """The value model reads the episode too, but not the answer to its last reply."""
    contents = [
        content for reply in rollout.main_replies for content in (tokens.answer(reply.text), reply.observation or "")
    ]
    found.equal("estimate", rollout.last["info"].get("estimate"), marks.of_episode(contents[:-1]))
    found.met["values from Python"] += 1


def check_episode(found: Findings, job: Job, rollout: Rollout, got: Json) -> None:
    replies, completion = rollout.main_replies, got["completion"]
    starts = [i for i, message in enumerate(completion) if message["role"] == "assistant"]
    if not found.equal("episode replies", (len(starts), starts[:1]), (len(replies), [0])):
        return
    ids = [call["id"] for message in completion for call in message.get("tool_calls", [])]
    found.equal("repeated ids of calls", len(set(ids)), len(ids))
    # TRL leaves the reasoning in a lone reply, but all rollouts of an environment must have the same form.
    parsed = len(completion) > 1 or rollout.env in ("tools", "step")
    sequence = ""
    for reply, following, start, end in zip(replies, [*replies[1:], None], starts, [*starts[1:], None]):
        message, *observations = completion[start:end]
        if not parsed and not message.get("tool_calls"):
            found.equal("episode reply", message["content"], got["text"])
        else:
            check_reply(found, reply, message)
        check_observations(found, rollout, reply, following, observations)
        sequence += reply.text
        if following:
            sequence = sequence.removesuffix(tokens.END) + between_replies(job, observations)
    check_sequence(found, job, rollout, got, sequence)
    if job.features["episode"] == "texts":
        check_chosen_texts(found, rollout, got)
    notes = [tokens.answer(fold[-1].text) for fold in rollout.folds if are_used(rollout, fold[-1])]
    found.equal("episode notes", list(map(tokens.without_calls, got["notes"])), notes)
    found.met.update({"episodes": 1, "notes": len(notes)})
    found.met["sub-agents in episodes"] += any(reply.delegated for reply in replies)


def are_used(rollout: Rollout, notes: Turn) -> bool:
    """`summarize` can also use notes that were cut."""
    if "python" in rollout.managers:
        return notes.accepted
    if "<tool_call>" in notes.text:
        return False
    return notes.ended or ("summarize" in rollout.managers and notes.info.get("fold", {}).get("accepted", False))


def check_reply(found: Findings, reply: Reply, message: Json) -> None:
    found.equal("episode reply", answer_of(message), tokens.answer(reply.text))
    found.equal("episode reasoning", reasoning_of(message), tokens.reasoning(reply.text))
    if reply.ended:
        calls = [json.loads(text) for text in re.findall(r"<tool_call>\n(.*}})\n</tool_call>", reply.text)]
        found.equal("episode calls", [call["function"] for call in message.get("tool_calls", [])], calls)


def check_observations(
    found: Findings, rollout: Rollout, reply: Reply, following: Reply | None, messages: list[Json]
) -> None:
    check = "episode observations"
    got = [(message["role"], message["content"]) for message in messages]
    final_request = [("user", FINAL_REQUEST)] if following and following.asked_to_finish else []
    if following and plans.BEGIN in following.text and plans.SAID in following.turns[0].prompt:
        final_request.insert(0, ("user", plans.SAID))
    if not following and rollout.env in ("program", "agents"):
        found.equal(check, got, [])  # the program keeps its last observation to itself
    elif reply.observation:
        found.equal(check, got, [("tool" if rollout.env == "tools" else "user", reply.observation), *final_request])
    elif not following:
        # No prompt shows what focus has answered to the last reply. It must be neither notes nor from the game.
        found.need(check, len(got) <= 1 and not re.search(r"left \d", str(got)), got)
    elif found.need(check, got and got[1:] == final_request, got) and following.turns:
        # focus itself has answered, for example to a broken call. The server got these words before the next reply.
        if reply.delegated or following.delegated:
            return  # that reply is of another conversation
        first = rollout.turns.index(reply.turns[-1]) + 1 if reply.turns else 0
        last = rollout.turns.index(following.turns[0])
        found.need(check, got[0][1] and any(got[0][1] in turn.prompt for turn in rollout.turns[first : last + 1]), got)
        found.met["observations that focus wrote"] += 1


def between_replies(job: Job, observations: list[Json]) -> str:
    """Returns what the template writes from the end of a reply to the beginning of the next."""
    text = tokens.END + "\n"
    for message in observations:
        text += f"{tokens.START}{message['role']}\n{message['content']}"
        if job.features["pictures"] == "yes":
            for picture in game.pictures_of(message["content"]):
                text += "<|vision_start|>" + "<|image_pad|>" * tokens.pads(picture) + "<|vision_end|>"
        text += tokens.END + "\n"
    return text + tokens.REPLY


def check_sequence(found: Findings, job: Job, rollout: Rollout, got: Json, sequence: str) -> None:
    """Text and ids are those of a loop that only appends. sequence has that text from the first reply on."""
    opening = "<think>\n" if job.features["think"] == "open" else ""
    if job.features["prefill"] == "yes":
        opening = jobs.prefill(job.features)
    found.equal("episode ids", tokens.decode(got["ids"]), sequence.removeprefix(opening))
    found.equal("episode text", got["text"], tokens.without_special(sequence.removeprefix(opening)))
    first = next((reply.turns[0] for reply in rollout.main_replies if reply.turns), None)
    if not first:
        return  # all replies were given, so no row shows their prompt
    task = first.prompt.partition("!" + tokens.END)[0]
    # The tools of a manager belong to the context.
    task = re.sub(r'\n\{.*"name": "(drop_messages|summarise_messages|store|recall|stored|pin)".*\}', "", task)
    task = task.removeprefix(f"{tokens.START}system\nTools:{tokens.END}\n")
    # Given turns may have changed the tools, and the episode begins before them.
    task = re.sub(game.DESCRIPTION, lambda text: text[0][:-1] + "0", task)
    found.equal("episode prompt_ids", tokens.decode(got["prompt_ids"]), f"{task}!{tokens.END}\n{tokens.REPLY}{opening}")


def check_chosen_texts(found: Findings, rollout: Rollout, episode: Json) -> None:
    """Compares what each value of the key `text` gives with the episode, which is checked already."""
    got = {text: rollout.returned(text)[0][text] for text in jobs.TEXTS}
    found.equal("text: answer", tokens.without_calls(got["answer"]), tokens.answer(rollout.replies[-1].text))
    found.equal("text: reply", got["reply"], episode["text"])
    found.equal(
        "text: prompt_and_reply", got["prompt_and_reply"], tokens.decode(episode["prompt_ids"] + episode["ids"])
    )
