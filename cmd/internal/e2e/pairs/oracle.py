"""What the rows of a run must be, from the manual and from what the mock server has sampled. It uses no code of focus."""

import check_context
import check_credit
import check_episode
import check_hints
import check_manager
import check_memory
import check_questions
import check_search
import check_segments
import check_starts
import check_tokens
import check_tools
import replay
from findings import Findings
from rollouts import Run, rewrites_before
from server import Sampled


def check_rollouts(found: Findings, run: Run, record: list[Sampled]) -> None:
    """Checks tokens and rewards, and gives each rollout the reward and the mistake that it must have."""
    check_tokens.check_record(found, run, record)
    check_starts.check(found, run, record)
    for rollout in run.rollouts:
        check_tokens.check_rollout(found.at(rollout.place), run.job, rollout)
        replay.check_rollout(found.at(rollout.place), run, rollout)
        if rollout.replies:
            check_hints.check_rollout(found.at(rollout.place), run.job, rollout)
            check_segments.check_rollout(found.at(rollout.place), run.job, rollout)
            check_tools.check_rollout(found.at(rollout.place), run.job, rollout)
            check_prompts = check_manager.check_rollout if "python" in rollout.managers else check_context.check_rollout
            check_prompts(found.at(rollout.place), run.job, rollout)
        if rollout.reward is not None and not rollout.broke and not rollout.stopped:
            check_episode.check_rollout(found.at(rollout.place), run.job, rollout)
        found.met["rollouts"] += 1
        if any(map(rewrites_before, rollout.rows)):
            found.met["rewritten by " + run.job.features["context"]] += 1
    check_tokens.check_trained_once(found, run)


def check(found: Findings, run: Run, record: list[Sampled]) -> None:
    check_rollouts(found, run, record)
    if run.job.remembers:
        check_memory.check(found, run)
    for tree in run.trees:
        check_search.check_tree(found.at(tree[0].place), run.job, tree, record)
        check_questions.count_replays(found, tree)
        check_credit.check_tree(found, run.job, tree)
