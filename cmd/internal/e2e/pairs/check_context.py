"""Checks what the context managers have left in each prompt, where the folds stand, and how many steps all that has cost."""

import re
from itertools import pairwise

import model
import tokens
from findings import Findings
from jobs import Job
from rollouts import FINAL_REQUEST, Reply, Rollout, Turn, rewrites_before
from user import plans

PLACEHOLDER = "[old output removed]"
# An observation of the game, with its picture.
RESULT = re.compile(r"seen \w{8} left \d \w+\.+(<\|(vision|image)_\w+\|>)*")


def check_rollout(found: Findings, job: Job, rollout: Rollout) -> None:
    check_steps(found, job, rollout, paid_steps(rollout))
    for reply, following in pairwise(rollout.main_replies):
        if not following.turns:
            continue
        if reply.observation:
            readers = [*following.fold, following.turns[0]]
            found.need(
                "unread result is lost",
                any(reply.observation in turn.prompt for turn in readers),
                reply.observation[:20],
            )
        if following.fold:
            check_fold(found, job, rollout, reply, following)
            found.met["folds of a program"] += rollout.env in ("program", "agents")
    if rollout.env != "tools" and "python" not in rollout.managers:
        check_open_request(found, job, rollout)
    if "mask_observations" in rollout.managers:
        for agent in sorted({turn.agent for turn in rollout.turns}):
            check_masks(found, job, rollout, rollout.replies_of(agent))
    if "workspace" in rollout.managers:
        check_workspace(found, rollout)
    if "max_folds" in rollout.fold_keys:
        found.need("max_folds", rollout.given_folds + len(rollout.folds) <= rollout.fold_keys["max_folds"])
        last = rollout.replies[-1]
        is_due = last.turns[0].span.start > rollout.fold_keys["trigger"]["max"]
        found.met["folds that max_folds prevents"] += bool(rollout.folds) and is_due and not last.fold


def check_open_request(found: Findings, job: Job, rollout: Rollout) -> None:
    """A class with `step` is the user of a dialogue. Each prompt has its latest message, also after calls of a manager's tools."""
    request = ""
    for reply in rollout.main_replies:
        if request and reply.turns:
            is_kept = request in tokens.without_special(reply.turns[0].prompt)
            # Notes replace an observation that has no room beside them.
            found.need("open request is lost", is_kept or (job.limits_context and reply.fold), request[:20])
            found.met["requests that outlast a fold"] += is_kept and bool(reply.fold)
        request = reply.observation or request


def paid_steps(rollout: Rollout) -> int:
    """A fold costs a step, however many turns it has. So does a cut by keep_recent. Masking is free."""
    if rollout.env in ("program", "agents"):
        return 0  # only its requests are steps
    paid = 0 if rollout.fold_keys.get("no_step") else rollout.given_folds + len(rollout.folds)
    if "keep_recent" in rollout.managers and not rollout.managers["keep_recent"]["no_step"]:
        paid += rewrites_before(rollout.last)
    return paid


def may_ask_for_answer(job: Job, rollout: Rollout) -> bool:
    """The class with tools reads no answer, so another part of the job must have a use for it."""
    if rollout.env != "tools":
        return rollout.env == "single"
    f = job.features
    has_reward = f["reward"] in ("sum", "raises") or f["episode"] != "no"
    has_reader = has_reward or f["teacher"] != "no" or "value" in job.keys
    return has_reader or f["start"] != "no"


def check_steps(found: Findings, job: Job, rollout: Rollout, paid: int) -> None:
    """A reply costs a step. paid counts those of the managers."""
    replies = [reply for reply in rollout.task_replies if not reply.asked_to_finish]
    steps = rollout.given + len(rollout.turns) if rollout.segments_are_steps else len(replies)
    rewrites = rewrites_before(rollout.last)
    final_answers = len(rollout.task_replies) - len(replies)
    found.need("final answers", final_answers <= may_ask_for_answer(job, rollout))
    # A full context is compacted for the final answer too, and for the last step that can score.
    is_free_at_last_step = rollout.env != "single" and "python" not in rollout.managers
    forced = final_answers + is_free_at_last_step if job.limits_context else 0
    found.need("max_steps", steps + paid <= rollout.limits["max_steps"] + forced)
    if final_answers and rollout.env == "tools" and paid_steps(rollout) and not job.limits_context:
        is_built_in = "python" not in rollout.managers
        found.need("a fold takes the last step that can score", not (is_built_in and rollout.task_replies[-1].fold))
        found.met["last steps that no fold takes"] += is_built_in
    if final_answers or rollout.last["stop_reason"] == "max_steps":
        found.need("steps are left", steps + paid >= rollout.limits["max_steps"], f"after {steps} + {paid}")
        found.met["last steps after a paid rewrite"] += paid > 0
        found.met["last steps after a free rewrite"] += rewrites > paid


def check_fold(found: Findings, job: Job, rollout: Rollout, before: Reply, after: Reply) -> None:
    keys, prompt = rollout.fold_keys, after.turns[0].prompt
    if not found.need("fold without its manager", keys):
        return
    found.need("notes in the prompt", tokens.answer(after.fold[-1].text) in prompt)
    if before.turns:
        check_place(found, job, rollout, before.turns[-1], after.fold)
    if "summary_template" in keys:
        found.need("own wrapper of the summary", f"{tokens.START}user\nSo far: " in prompt)
    if keys.get("guided"):
        check_guided(found, after)
    if "background_tokens" in keys:
        check_background(found, rollout, after)
    if "summarize" not in rollout.managers or job.limits_context:
        return
    kept = prompt.rpartition(model.FIRST_WORDS)[2]  # guided notes can follow a call
    found.equal("keep_turns", kept.count(tokens.REPLY), keys.get("keep_turns", int("guided" in keys)))
    if "mask_observations" in rollout.managers and before.turns and before.observation:
        found.need("fold although masking made room", masked_length(job, before) > keys["trigger"]["max"])
        found.met["folds after masking"] += 1


def check_background(found: Findings, rollout: Rollout, after: Reply) -> None:
    """The cut can be some replies old. The request for the summary has each result before it, and all others stay."""
    earlier = rollout.replies[: next(i for i, reply in enumerate(rollout.replies) if reply is after)]
    since = max((i for i, reply in enumerate(earlier) if reply.fold), default=0)
    results = [reply.observation for reply in earlier[since:] if reply.turns and reply.observation]
    request, prompt = (tokens.without_special(turn.prompt) for turn in (after.fold[0], after.turns[0]))
    # A record that does not fit is shortened.
    if "mask_observations" in rollout.managers:  # check_masks knows which results stay
        # Masking follows each reply, and a new cut would keep only the last one.
        found.met["summaries that outlast masking"] += after.turns[0].prompt.count(tokens.REPLY) > 1
    elif "characters are left out" not in request:
        found.equal("neither summarised nor kept", [r for r in results if r not in request + prompt], [])
    # Without the key, keep_recent_tokens leaves only the last result.
    found.met["replies beside a summary"] += len(results) > 1 and results[-2] in prompt


def check_guided(found: Findings, after: Reply) -> None:
    """The first words are given, outside the reasoning. Only the newest notes stay."""
    for turn in after.fold:
        found.equal("first words", tokens.answer(turn.text.removesuffix(turn.sampled)), model.FIRST_WORDS)
    prompt = after.turns[0].prompt
    found.equal("notes in the prompt", prompt.count(model.FIRST_WORDS), 1)
    is_result = f"{tokens.START}tool\n{model.FIRST_WORDS}" in prompt
    found.met["guided notes as a " + ("result" if is_result else "message")] += 1


def masked_length(job: Job, reply: Reply) -> int:
    """Returns at least the length of the prompt after a reply, if only the newest result stays."""
    read = RESULT.sub(PLACEHOLDER, reply.turns[-1].prompt) + tokens.REPLY + reply.text.removesuffix(tokens.END)
    unread = f"{tokens.END}\n{tokens.START}user\n{reply.observation}{tokens.END}\n{tokens.REPLY}<think>\n"
    if job.features["limit"] == "steps":
        unread += f"{tokens.START}user\n{FINAL_REQUEST}{tokens.END}\n"
    hint = plans.BEGIN if job.features["search"] == "python" else ""
    largest_picture = 6
    return len(tokens.encode(read + unread + hint)) + largest_picture


def check_place(found: Findings, job: Job, rollout: Rollout, before: Turn, fold: list[Turn]) -> None:
    """A fold in place goes on from the very ids of the reply before it, in the same row."""
    in_place = rollout.fold_keys["in_place"] or "guided" in rollout.fold_keys
    if in_place and job.limits_context and tokens.REPLY not in fold[0].prompt:
        in_place = False
        found.met["folds retold for lack of room"] += 1
    for turn in fold:
        found.equal(
            "fold continues the ids", turn.prompt.startswith(before.prompt + tokens.REPLY + before.text), in_place
        )
        found.equal("fold continues the row", turn.row is before.row, in_place)
    if in_place:
        found.met["folds in place by " + job.features["context"]] += 1
        found.met["moves within a fold"] += any('"move"' in turn.text for turn in fold)


def shown_results(rollout: Rollout, replies: list[Reply], number: int) -> dict[int, str]:
    """Returns the results in the prompt of a reply, by the number of the reply that each has answered."""
    pieces = replies[number].turns[0].prompt.rpartition(model.FIRST_WORDS)[2].split(tokens.REPLY)[1:]
    shown = {}
    for earlier, piece in enumerate(pieces, number - len(pieces)):
        role, _, content = piece.partition(tokens.START)[2].partition(tokens.END)[0].partition("\n")
        if role == "tool" or rollout.env != "tools":
            shown[earlier] = content
    return shown


def check_masks(found: Findings, job: Job, rollout: Rollout, replies: list[Reply]) -> None:
    keys = rollout.managers["mask_observations"]
    masked: list[int] = []
    for number, reply in enumerate(replies):
        if not reply.turns:
            continue
        shown = shown_results(rollout, replies, number)
        as_before = [i for i in masked if i in shown]
        all_old = list(shown)[: -keys["keep"]]
        masked = [i for i, content in shown.items() if content == PLACEHOLDER]
        allowed = [as_before, all_old]
        if "keep_tools" in keys:
            spared = [i for i in shown if replies[i].observation]
            found.need("spared results", not set(masked) & set(spared), f"before reply {number}, {masked} are masked")
            allowed = [masked]  # only the errors of other calls can go
        elif keys["trigger"]["kind"] == "turns":
            # This is LastNObservations of SWE-agent, whose first observation is the task.
            end = (len(shown) + 1) // keys["batch"] * keys["batch"] - keys["keep"]
            polled = list(shown)[: max(0, end - 1)]
            allowed = [max(polled, as_before), all_old] if job.limits_context else [polled]
        elif number == rollout.given:  # no prompt shows what was masked between the given turns
            allowed = [all_old[:count] for count in range(len(all_old) + 1)]
        found.need("masked results", masked in allowed, f"before reply {number} are {masked}, not one of {allowed}")
        for i, content in shown.items():
            if i not in masked and replies[i].observation:
                found.equal("results beside masked ones", tokens.without_special(content), replies[i].observation)
        found.met["masked results"] += len(masked)


def check_workspace(found: Findings, rollout: Rollout) -> None:
    """`recall` returns what the latest fold of this very branch has stored."""
    if "guided" in rollout.fold_keys:  # such a fold runs no tool
        return
    stored = None
    for turn, following in pairwise(rollout.turns):
        if not turn.ended:
            continue
        if text := re.search(r'"text": "(\w+)"', turn.text):
            stored = text[1]
        if stored and '"recall"' in turn.text and not following.fold:
            found.equal(
                "recalled text",
                following.prompt.rpartition(tokens.START + "tool\n")[2].partition(tokens.END)[0],
                stored,
            )
            found.met["recalled texts"] += 1
