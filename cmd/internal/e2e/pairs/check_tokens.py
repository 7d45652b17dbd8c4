"""Checks the tokens of rows against the server's record, and against the limits of the job."""

import hashlib
import json
import math
import re
import struct
from collections import Counter

import jobs
import model
import tokens
from check_credit import gets_none, masked, method_of
from findings import Findings
from jobs import Job
from rollouts import Rollout, Run, Turn, answer_of, grouped, pictures_of, reasoning_of
from server import TEACHER_WEIGHTS, Json, Sampled
from user import game, plans

# The most tokens between a call in a fold and the first sampled token of the next reply.
REFUSAL_TOKENS = 150


def check_record(found: Findings, run: Run, record: list[Sampled]) -> None:
    """Proves that each turn is what the server sampled, after the prompt that it got. The other checks rely on that."""
    sampled = {(h, answer.weights) for answer in record for h in answer.hashes}
    for rollout in run.rollouts:
        for turn in rollout.turns:
            found.at(rollout.place).need("not sampled so", sampled.issuperset(zip(turn.hashes, turn.weights)))
    found.need("seeds", all(answer.seeded == (run.job.features["seeds"] == "yes") for answer in record))
    found.met["replies without seeds"] += sum(not answer.seeded for answer in record)
    stored = Counter(h for turn in run.turns for h in turn.hashes)
    distinct = {answer for answer in record if not answer.review}  # a resumed run can ask the same again
    found.need("one sample in two turns", not stored - Counter(h for answer in distinct for h in answer.hashes))
    # The notes between given turns have no row. Nor have those that were asked for in the background, and not used.
    if run.job.features["start"] != "no" or run.job.features["background"] != "no":
        distinct = {answer for answer in distinct if not answer.fold}
    if run.job.features["mode"] != "train" and run.job.features["search"] != "beam":  # these leave rollouts unfinished
        found.equal("reply in no row", [answer.text for answer in distinct if answer.hashes[0] not in stored], [])


def check_trained_once(found: Findings, run: Run) -> None:
    turns = [(rollout, turn) for rollout in run.rollouts for turn in rollout.turns]
    turns = [(r, turn) for r, turn in turns if not (run.job.features["search"] == "roulette" and r.reward is None)]
    scored_trees = {rollout.last["tree_id"] for rollout in run.rollouts if rollout.reward is not None}
    for turn_id, copies in grouped(turns, lambda copy: copy[1].id).items():
        trained = sum(turn.trained for _, turn in copies)
        want = max(turn.length if turn.row["valid"] and rollout.owns(turn) else 0 for rollout, turn in copies)
        # Only turns with a number from the credit are trained. A row without advantages keeps its mask.
        only_distilled = method_of(run.job) == "combine" and turn_id[0] not in scored_trees
        if not only_distilled and all(
            gets_none(run.job, r, turn) or masked(run.job, r)
            for r, turn in copies
            if r.owns(turn) and r.reward is not None
        ):
            want = min(want, sum(turn.trained for _, turn in copies if not turn.row["advantages"]))
        found.at(f"turn {turn_id}").equal("trained once", trained, want)
        found.met["trained tokens"] += trained


def check_rollout(found: Findings, job: Job, rollout: Rollout) -> None:
    rows, limits = rollout.rows, rollout.limits
    found.equal(
        "row numbers",
        [(row["row"], row["is_last_row"]) for row in rows],
        [(i, i == len(rows) - 1) for i in range(len(rows))],
    )
    found.need(
        "max_rollout_tokens", sum(turn.length for turn in rollout.turns) <= limits.get("max_rollout_tokens", math.inf)
    )
    if rollout.turns[-1].fold and not rollout.stopped and plans.ORDER_OF_TOOL not in rollout.turns[-1].prompt:
        found.need(
            "fold without a reply", may_end_with_notes(job, rollout) and rollout.last["stop_reason"] != "max_steps"
        )
    for row in rows:
        check_row(found, job, row)
        if row["kind"] == "task":
            check_conversation(found, job, rollout, row)
            found.need(
                "max_response_tokens",
                len(row["token_ids"]) - row["prompt_len"] <= limits.get("max_response_tokens", math.inf),
            )
    for turn in rollout.turns:
        check_turn(found, job, turn)
        if job.features["teacher"] != "no" and turn.row["valid"]:
            check_teacher(found, job, turn)


def may_end_with_notes(job: Job, rollout: Rollout) -> bool:
    """Nobody knows before a fold whether its notes will fit the window, or what a manager in Python will ask."""
    if job.features["limit"] == "rollout":
        # Notes never take the last tokens, so only unusable ones end a rollout.
        used = sum(turn.length for turn in rollout.turns)
        return bool(used < rollout.limits["max_rollout_tokens"] and rollout.last["stop_reason"] == "fold_failed")
    if "python" in rollout.managers:
        return job.limits_tokens
    if job.features["limit"] == "response":
        # A fold in place has room for one reply. A call and its refusal can use that up.
        used = len(rollout.last["token_ids"]) - rollout.last["prompt_len"]
        is_full = used + REFUSAL_TOKENS >= rollout.limits["max_response_tokens"]
        return bool(is_full and "<tool_call>" in rollout.turns[-1].text and rollout.last["truncated"])
    return job.features["limit"] == "window"


def sampled_places(row: Json) -> list[int]:
    return [i for turn in row["info"]["turns"] for i in range(turn["at"], turn["at"] + turn["n"])]


def check_row(found: Findings, job: Job, row: Json) -> None:
    text = tokens.decode(row["token_ids"])
    places = sampled_places(row)
    found.equal("sampled_mask", [i for i, sampled in enumerate(row["sampled_mask"]) if sampled], places)
    found.equal("loss_mask", sum(row["loss_mask"]), sum(row["loss_mask"][i] for i in places) if row["valid"] else 0)
    found.need(
        "broken chat", re.fullmatch("(startend)*(start)?", "".join(re.findall(r"<\|im_(\w+)", text))), repr(text[-300:])
    )
    found.need("window", len(row["token_ids"]) <= job.window)
    found.need("hint is shown", jobs.HINT not in text)
    if "sampling" in job.keys:
        check_top(found, row)
    if job.features["rows"] != "plain":
        check_task_prompt(found, row, text)
    found.equal(
        "kind", row["kind"], "fold" if model.is_fold(tokens.decode(row["token_ids"][: row["prompt_len"]])) else "task"
    )


def check_top(found: Findings, row: Json) -> None:
    """Each sampled token has the server's top logprobs, and each other token has -1 and minus infinity."""
    data = {array["name"]: array["data"] for array in row["arrays"]}
    ids = struct.iter_unpack("<2i", data.get("top_ids", b""))
    logprobs = struct.iter_unpack("<2f", data.get("top_logprobs", b""))
    want = [
        model.top(token, logprob) if sampled else [(-1, -math.inf)] * 2
        for token, logprob, sampled in zip(row["token_ids"], row["logprobs"], row["sampled_mask"])
    ]
    found.need("top logprobs", [list(zip(*pair)) for pair in zip(ids, logprobs)] == want)
    found.met["rows with top logprobs"] += 1


def check_task_prompt(found: Findings, row: Json, text: str) -> None:
    """The variables of a task hold in all its rows, and the tag before its text is one token, as in transformers."""
    found.need("variables of the task", "UNSET" not in text, repr(text[:300]))
    found.equal("stored variables", row["info"]["task"].get("chat_template_kwargs"), {"given": True})
    if task := re.search(re.escape(jobs.TAG) + r"Play \w with luck \d+!", text):
        want, got = ("".join(map(chr, ids)) for ids in (tokens.encode(task[0]), row["token_ids"]))
        found.need("tag of the task", want in got)
        found.met["tags after a rewrite"] += any(row["span_context_version"])


def check_conversation(found: Findings, job: Job, rollout: Rollout, row: Json) -> None:
    turns = [turn for turn in rollout.turns if turn.row is row]
    text = tokens.decode(row["token_ids"])
    source, luck = row["task_id"].split("/")[-1].split("-")
    found.equal("task in prompt", text.count(f"Play {source} with luck {luck}!"), 1)
    if job.features["opening"] == "reset" and source == "a":
        rules, _, rest = text.partition("<|im_start|>user")
        found.need("opening", rules.count(jobs.SYSTEM) == 1 and f"luck {luck}!" in rest, repr(text[:300]))
        found.met["openings by reset"] += 1
    if job.features["pictures"] == "yes":
        pictures = [jobs.task_picture(int(luck)), *game.pictures_of(text)]
        found.equal("pictures", pictures_of(row), [hashlib.sha256(picture).hexdigest() for picture in pictures])
    messages = [message for message in json.loads(row["messages"]) if message["role"] == "assistant"]
    replies = [piece.partition(tokens.END)[0] for piece in text.split(tokens.REPLY)[1:]]
    replies = replies[: len(replies) - sum(turn.fold for turn in turns)]  # the messages end before a fold in place
    is_open = any(turns[-1] in (reply.turns if reply.abandoned else reply.turns[:-1]) for reply in rollout.replies)
    if is_open and ("python" in rollout.managers or rollout.stopped):
        # Nothing has parsed the reply yet. If only notes have come between, the message can be the finished one.
        del messages[-1], replies[-1]
    found.equal("messages", [answer_of(message) for message in messages], list(map(tokens.answer, replies)))
    for message, reply in zip(messages, replies):
        if tokens.reasoning(reply):  # otherwise the template may have dropped it
            found.equal("reasoning in messages", reasoning_of(message), tokens.reasoning(reply))


def check_teacher(found: Findings, job: Job, turn: Turn) -> None:
    row = turn.row
    ids = row["token_ids"][: turn.span.stop]
    hint = []
    if job.features["teacher"] == "hint" and not turn.fold:
        hint = tokens.encode("\n\n" + jobs.HINT)
        end_of_task = ids.index(ord("!")) + 1
        ids = ids[:end_of_task] + hint + ids[end_of_task:]
    hashes = tokens.hashes(ids, pictures_of(row))[len(hint) :]
    possible_weights = [TEACHER_WEIGHTS]
    if job.features["teacher"] == "hint":  # the policy is its own teacher, with the weights that it has at that time
        possible_weights = list(range(jobs.LAST_VERSION + 1)) if job.features["mode"] == "train" else [0]
    if found.need("teacher_logprobs", row["teacher_logprobs"]):
        for i in range(turn.span.start, turn.span.stop):
            found.need(
                "teacher_logprobs",
                row["teacher_logprobs"][i] in [model.logprob(hashes[i], weights) for weights in possible_weights],
            )


def check_turn(found: Findings, job: Job, turn: Turn) -> None:
    found.equal("logprobs", turn.row["logprobs"][turn.span], list(map(model.logprob, turn.hashes, turn.weights)))
    if job.features["stop"] == "yes" and not turn.fold:
        found.need("stop string passed", "</m>" not in tokens.answer(turn.text)[:-1], repr(turn.text))
    spans = zip(turn.row["span_start"], turn.row["span_tag"])
    found.equal(
        "span_tag", [tag for start, tag in spans if start <= turn.span.start][-1], "fold" if turn.fold else "task"
    )
    found.met["replies across an update"] += len(set(turn.weights)) > 1
