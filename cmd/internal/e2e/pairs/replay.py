"""Plays the replies of a rollout again, for its observations, its reward and its mistake."""

import math
import re

import check_lots
import jobs
import managers
import tokens
from findings import Findings
from jobs import Job
from rollouts import Reply, Rollout, Run
from user import game


def add_given(found: Findings, run: Run, rollout: Rollout) -> None:
    """Puts the given replies before the sampled ones. The rollouts that may have given them must be scored."""
    if run.job.features["start"] == "column":
        move = tokens.call("move", '{"value": 1}') if rollout.env == "tools" else "<m>1</m>"
        if run.job.features["think"] == "open":  # the reply must close what its prompt has opened
            move = "<think>\n\n</think>\n\n" + move
        texts = [move + tokens.END] * rollout.given
    else:
        # The random letters of a reply tell which success it is from. After a fold, only the stored episode has them.
        shown = "".join(turn.prompt for turn in rollout.turns) + str(
            rollout.last["info"].get("volatile", {}).get("episode")
        )
        successes = [r for r in run.rollouts if r.solved and r.last["task_id"] == rollout.last["task_id"]]
        # A given reply is made from its message, which has no blank at its end, even if the reply was cut at one.
        beginnings = [[reply.text.rstrip() for reply in r.replies[: rollout.given]] for r in successes]
        texts = max(
            beginnings,
            key=lambda replies: sum(tokens.answer(text) in shown for text in replies if tokens.answer(text)),
            default=[],
        )
    found.equal("given turns", len(texts), rollout.given)
    rollout.replies[:0] = map(Reply, texts)
    found.met["late starts"] += 1


def move_of(rollout: Rollout, reply: Reply) -> str | None:
    """Returns what the game is told of a reply, or None if the reply does not reach it."""
    if rollout.env == "single" or reply.abandoned:
        return None
    if rollout.env == "tools":
        value = re.search(r'"value": (\d)}}\n</tool_call>', reply.text)
        return f"<m>{value[1]}</m>" if value and reply.ended and not reply.asked_to_finish else None
    if "<tool_call>" in reply.text:  # it calls a context tool
        return None
    # A model with tools is asked again if its reply ends within the reasoning.
    if managers.offer_tools(rollout.managers) and reply.text.count("think>") == 1:
        return None
    return tokens.answer(reply.text)


def whole_text(job: Job, reply: Reply) -> str:
    """Returns the text of `env.text: reply`. A tag that the template has written belongs to the prompt."""
    return tokens.without_special(reply.text).removeprefix("<think>\n" if job.features["think"] == "open" else "")


def has_bugs(job: Job, rollout: Rollout) -> bool:
    """Says whether the game is one of broken_step.py, which also have `get_reward`."""
    return rollout.env == "step" and job.features["env"] != "step"


def play(found: Findings, job: Job, rollout: Rollout) -> game.Game:
    state = game.Game()
    for reply in rollout.replies:
        found.need("goes on after an exception", not rollout.broke)
        move = move_of(rollout, reply)
        if move is None:
            continue
        if job.features["step_text"] == "reply":
            move = whole_text(job, reply)
            found.met["steps that read the reasoning"] += "</think>" in move
        if has_bugs(job, rollout) and game.breaks_step(move):
            rollout.broke = True
            found.met["broken steps scored 0" if job.features["env"] == "step_zero" else "broken steps"] += 1
        else:
            reply.move = move
            reply.observation, _ = state.play(move)
    if job.features["env"] == "step_zero" and not rollout.broke and not rollout.stopped and state.breaks_score():
        rollout.broke = True
        found.met["broken scores"] += 1
        if state.over():
            rollout.replies[-1].observation = None  # the exception has taken the place of the last answer
    return state


def check_broken(found: Findings, job: Job, rollout: Rollout, state: game.Game) -> None:
    """After an exception in `step` or `get_reward`, `on_error: skip` gives no reward, and `zero` gives 0."""
    info = rollout.last["info"]
    found.need("traceback", game.BUG in info.get("volatile", {}).get("failure_detail", ""), info.get("volatile"))
    found.need("a reward reads a broken episode", not info.get("rewards"), info.get("rewards"))
    if job.features["env"] == "step_zero":
        rollout.reward = 0.0
        rollout.agent_rewards = {turn.agent: 0.0 for turn in rollout.turns}
        rollout.mistake = mistake_of(rollout, state)
    for row in rollout.rows:
        found.equal("reward after an exception", row["reward"], rollout.reward)


def check_stopped(found: Findings, job: Job, rollout: Rollout) -> None:
    """A rollout that a lot has stopped has only the rewards of its turns."""
    rollout.reward = sum(check_lots.of_reply(job, rollout, reply) for reply in rollout.replies)
    rollout.agent_rewards = {turn.agent: rollout.reward for turn in rollout.turns}
    for row in rollout.rows:
        found.equal("reward of a stopped rollout", row["reward"], rollout.reward)
    found.met["stopped rollouts"] += 1


def score(job: Job, rollout: Rollout, state: game.Game) -> None:
    last_is_good = game.good(tokens.answer(rollout.replies[-1].text))
    added = 0.0
    if job.features["reward"] in ("sum", "raises") and rollout.env != "single":
        added += jobs.ADDED_WEIGHT * last_is_good
    if job.features["episode"] != "no":
        *earlier, last = rollout.main_replies
        added += jobs.ADDED_WEIGHT * game.effort(
            "".join(reply.text + (reply.observation or "") for reply in earlier) + last.text
        )
    own = last_is_good if rollout.env == "single" else state.score()
    if rollout.env == "step":
        own += sum(map(game.good, state.told)) / 32
    if has_bugs(job, rollout):
        own += state.bonus()
    rollout.reward = own + added
    rollout.agent_rewards = {turn.agent: rollout.reward for turn in rollout.turns}
    if rollout.env == "agents" and state.over():
        rollout.agent_rewards = {agent: reward + added for agent, reward in state.scores_of_two().items()}


def mistake_of(rollout: Rollout, state: game.Game) -> Reply | None:
    """Returns the reply that the user's code means, whether it says "this" or a number."""
    if rollout.solved:
        return None
    if rollout.env == "single":
        return rollout.replies[0]
    if rollout.env in ("program", "agents") and not state.over():
        return None  # a limit has ended the program before it could return
    return next((reply for reply in rollout.replies if "WRONG" in (reply.observation or "")), None)


def check_prefill(found: Findings, job: Job, rollout: Rollout) -> None:
    first = next((reply.text for reply in rollout.replies if reply.turns), "")
    found.equal("prefill", jobs.PREFILL in first, job.features["prefill"] == "yes")


def check_earned(found: Findings, job: Job, rollout: Rollout) -> None:
    """A critic subtracts from a reply's target what the game has paid for the earlier replies, and their penalties."""
    penalties, so_far = {}, 0.0
    for turn in rollout.turns:
        penalties[turn.id] = so_far
        if rollout.env not in ("program", "agents"):
            so_far += turn.info.get("fold", {}).get("penalty", 0)
    paid = 0.0
    for reply in rollout.replies:
        for turn in reply.turns:
            info = turn.row["info"]
            earned = info.get("volatile", {}).get("earned", [math.nan])
            got = earned[: info["turns"].index(turn.info) + 1][-1]
            # A sub-agent does not get the penalties of its own fold.
            if not (reply.delegated and so_far):
                found.need("earned before a turn", abs(got - paid - penalties[turn.id]) < 1e-9, (got, paid))
            found.met["turns after a reward"] += paid != 0
        paid += check_lots.of_reply(job, rollout, reply)


def check_rollout(found: Findings, run: Run, rollout: Rollout) -> None:
    job, info = run.job, rollout.last["info"]
    # After given turns, the questions of a manager can reach a limit before the first reply.
    only_notes = rollout.given and job.limits_tokens and rollout.last["stop_reason"] == "fold_failed"
    if not found.need("no sampled reply", rollout.replies or only_notes):
        return
    if rollout.given:
        add_given(found, run, rollout)
    state = play(found, job, rollout)
    check_prefill(found, job, rollout)
    check_earned(found, job, rollout)
    if rollout.broke:
        check_broken(found, job, rollout, state)
        return
    if rollout.stopped:
        check_stopped(found, job, rollout)
        return
    if job.features["reward"] == "raises" and game.unreadable(tokens.answer(rollout.replies[-1].text)):
        found.need("broken reward is scored", all(row["reward"] is None for row in rollout.rows))
        found.met["broken rewards"] += 1
        return
    if not found.need("no reward", rollout.last["reward"] is not None, (info.get("failure"), info.get("volatile"))):
        return
    score(job, rollout, state)
    found.met["rewards beside a broken observer"] += any("failure" in part for part in info.get("rewards", []))
    found.met["get_reward beside step"] += has_bugs(job, rollout)
    rollout.mistake = mistake_of(rollout, state)
    finished = rollout.last["stop_reason"] in ("answered", "env_done")
    found.need("ends early", not finished or state.over() or rollout.env in ("single", "tools"), state.told)
    for row in rollout.rows:
        found.equal("reward", row["reward"], rollout.agent_rewards.get(row["agent"]))
        found.equal(
            "truncated", row["truncated"], not finished or not all(reply.ended for reply in rollout.task_replies)
        )
