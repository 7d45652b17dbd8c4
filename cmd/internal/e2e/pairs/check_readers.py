"""Compares what the commands and the Python package say about a run with the rollouts of the oracle."""

import json
from collections import Counter
from collections.abc import Iterable
from pathlib import Path
from statistics import fmean

import check_lots
import focus_rollouts
import jobs
import tokens
from check_credit import planned
from findings import Findings
from rollouts import SOLVED_ABOVE, Rollout, Run, Turn, answer_of, grouped, reasoning_of
from server import Json, Sampled

EVAL_ROLLOUTS = 4  # with fewer, the fragile reward can break for all of a source, which stops the job
Batch = tuple[list[Json], dict[str, float]]  # its rows and metrics


def counted(run: Run) -> list[Rollout]:
    """Returns the rollouts that count in a mean."""
    return [r for r in run.rollouts if r.reward is not None and not r.rewound]


def mean(values: Iterable[float | None]) -> float | None:
    known = [value for value in values if value is not None]
    return fmean(known) if known else None


def counting(run: Run, rollout: Rollout) -> float:
    """Returns what a rollout adds to a mean reward."""
    return check_lots.estimated(run.job, rollout, rollout.reward or 0)


def check_fields(found: Findings, reader: str, got: Json, want: Json) -> None:
    for key, value in want.items():
        found.equal(f"{reader} {key}", got.get(key), value)


def check_twins(found: Findings, run: Run, got: Json) -> None:
    """Only trees in which two trunks lead to a reward count."""
    gaps = []
    for tree in run.trees:
        trunks = grouped((r for r in tree if r.reward is not None), lambda r: r.last["branch"][1]).values()
        if len(trunks) > 1:
            gaps += [(twins[0].reward or 0) - (twins[1].reward or 0) for twins in trunks if len(twins) == 2]
    want = {"scored": len(gaps), "variance_after_fork": sum(gap**2 / 2 for gap in gaps)}
    check_fields(found, "twins", dict.fromkeys(want, 0) | got, want)
    found.met["twins that differ"] += any(gaps)


def check_summary(found: Findings, run: Run, got: Json, record: list[Sampled]) -> None:
    # `overlong` changes the returns that are compared.
    if run.job.features["search"] == "pairs" and "overlong" not in run.job.credit:
        check_twins(found, run, got.get("twins", {}))
    want = {
        "rollouts": len(run.rollouts),
        "groups": len(run.trees),
        "rows": len(run.rows),
        "scored": len(counted(run)),
        "reward_sum": sum(counting(run, r) for r in counted(run)),
        "stops": Counter(r.last["stop_reason"] for r in run.rollouts),
    }
    if run.job.features["search"] != "beam":  # it leaves rollouts unfinished
        of_search = sum(len(answer.hashes) for answer in set(record) if answer.review)
        want["generated_tokens"] = sum(turn.length for turn in run.turns) + of_search
    check_fields(found, "summary", got, want)
    if "python" not in (run.job.features[name] for name in ("search", "credit", "value")):
        has_scores = got.get("scored_tokens", 0) > 0
        found.need(
            "tokens are scored without a method that scores", run.job.features["context"] == "python" or not has_scores
        )
        found.met["scores of a manager"] += has_scores
    loops = {reply.turns[-1].id for r in run.rollouts for reply in r.replies if reply.turns and reply.looped}
    found.equal("loops", got.get("loops", {}).get("replies", 0), len(loops))
    found.equal(
        "row_tokens",
        got["row_tokens"]["all"],
        sum(len(row["token_ids"]) for row in run.rows if row["info"].get("invalid") != "untrained"),
    )
    solved = [
        any(r.solved and not r.hinted for r in tree)
        for tree in run.trees
        if not tree[0].given and any(r.reward is not None for r in tree)
    ]
    check_fields(
        found,
        "solved_tasks",
        {"solved": 0, "tasks": 0, **got.get("solved_tasks", {})},
        {"solved": sum(solved), "tasks": len(solved)},
    )
    check_fields(
        found,
        "verify",
        got["verified"],
        {"problems": [], "loss_tokens": sum(sum(row["loss_mask"]) for row in run.rows)},
    )
    groups = Counter(tree[0].last["task_id"] for tree in run.trees)
    found.equal("groups of each task", list(groups.values()), [run.job.sources["a"]["tasks"]["epochs"]] * run.job.tasks)
    check_warnings(found, run, got.get("notices", []))
    check_notes(found, run, got)


def check_notes(found: Findings, run: Run, got: Json) -> None:
    """The mock neither repeats a request nor refuses it, but it can call the game's tool in a fold."""
    notes = got.get("notes", {})
    found.need("false faults of notes", not {"repeats_request", "refusal"} & set(notes.get("bad", {})), notes)
    if run.job.features["context"] not in ("summarize", "prefix_summary") or run.job.features["search"] == "beam":
        return
    calls = {turn.id for turn in run.turns if turn.fold and '{"value": 0}}' in turn.text and turn.ended}
    # A guided fold does not run the tools of the workspace either.
    guided = [turn for r in run.rollouts if "guided" in r.managers.get("summarize", {}) for turn in r.turns]
    calls |= {turn.id for turn in guided if turn.fold and "</tool_call>" in turn.text and turn.ended}
    found.equal("call_in_fold", (got["failures_shown_to_policy"] or {}).get("call_in_fold", 0), len(calls))


def check_warnings(found: Findings, run: Run, notices: list[Json]) -> None:
    """Each warning has a code and comes once, also from a worker. Code that has broken gets one."""
    codes = [notice["code"] for notice in notices]
    found.need("warning without a code", all(codes), notices)
    found.met["standstills"] += "standstill" in codes
    found.need("warning of a reward that counts", "env-reward-unused" not in codes, notices)
    found.need("warning of a form that is on its list", "value-unreadable" not in codes, notices)
    found.equal("repeated warnings", len({notice["text"] for notice in notices}), len(notices))
    if run.job.features["search"] in ("tree_grpo", "treepo", "arpo", "beam", "puct") and planned(run.job):
        found.equal("warnings of a biased search", codes.count("gradient-biased"), 1)
    if run.job.features["mode"] == "resume":
        return  # a kill can come between a group and its warning
    if run.job.features["episode"] in ("trl", "texts") and run.job.features["search"] == "puct":
        found.need("warning of a reward that compares", "reward-alone" in codes, codes)
    if any(r.broke for r in run.rollouts):
        code = "error-scored-zero" if run.job.features["env"] == "step_zero" else "env-broke"
        found.need("warning of a broken environment", code in codes, codes)
    if found.met["broken rewards"]:
        found.need("warning of a broken reward", "reward-broke" in codes, codes)


def check_inspect(found: Findings, run: Run, got: Json) -> None:
    want = {
        "rollouts": len(run.rollouts),
        "scored": len(counted(run)),
        "truncated": sum(r.last["truncated"] for r in run.rollouts),
        "mean_reward": mean(counting(run, r) for r in counted(run)),
    }
    check_fields(found, "inspect", got, want)


def check_description(found: Findings, run: Run, got: Json) -> None:
    """The plug-ins allow a loss by these facts, so the rows must have nothing that they deny."""
    sources = got["sources"]
    found.equal("describe sources", len(sources), len(run.job.sources))
    if any(turn.fold for turn in run.turns):
        found.need("describe splits", any(source["splits"] for source in sources))
    if sum(len(r.turns) for r in run.rollouts) > len({turn.id for turn in run.turns}):
        found.need("describe tree", got["tree"])
    if any(row["teacher_logprobs"] for row in run.rows):
        found.need("describe teacher", any(source["teacher"] for source in sources))


def exported(run: Run) -> dict[tuple[str, str], Rollout]:
    """Returns the successes that are not truncated or stopped, by rollout and agent."""
    whole = [r for r in run.rollouts if not (r.last["truncated"] or r.stopped)]
    return {
        (r.last["rollout_id"], agent): r
        for r in whole
        for agent, reward in r.agent_rewards.items()
        if reward > SOLVED_ABOVE
    }


def task_targets(rollout: Rollout, agent: str) -> list[Turn]:
    """Returns the last turn of each reply that can be exported."""
    sampled = [reply for reply in rollout.replies_of(agent) if reply.turns]
    return [reply.turns[-1] for reply in sampled if not reply.rewritten and not reply.delegated]


def has_targets(run: Run) -> bool:
    """focus refuses an export without any."""
    return any(task_targets(rollout, agent) for (_, agent), rollout in exported(run).items())


def targets_of(conversation: Json) -> list[tuple[str, str]]:
    """Returns the reasoning and the answer of each message that is trained on."""
    messages = conversation["completion" if "completion" in conversation else "messages"]
    return [(reasoning_of(message), answer_of(message)) for message in messages if message["role"] == "assistant"]


def check_export(found: Findings, run: Run, output: str, *, notes: bool) -> None:
    """Each sampled reply of a success is a target once, also if branches share it. So are the notes, if they were asked for."""
    lines = grouped(map(json.loads, output.splitlines()), lambda line: (line["rollout_id"], line["agent"]))
    if not found.equal("export rollouts", lines.keys() - exported(run).keys(), set()):
        return
    variables = None if run.job.features["rows"] == "plain" else {"given": True}
    found.need(
        "export variables",
        all(line.get("chat_template_kwargs") == variables for some in lines.values() for line in some),
    )
    got = []
    want = {}
    for (rollout_id, agent), rollout in exported(run).items():
        turns = task_targets(rollout, agent)
        if notes:
            for fold in grouped((turn for turn in rollout.turns if turn.fold), lambda turn: turn.row["row"]).values():
                used = [turn for turn in fold if turn.accepted or turn.is_of_sub_agent]
                turns += [turn for turn in used if not turn.untrained and fold[-1].ended]
        own = {turn.id: (tokens.reasoning(turn.text), tokens.answer(turn.text)) for turn in turns}
        targets = [target for line in lines.get((rollout_id, agent), []) for target in targets_of(line)]
        # A branch that begins after the last turn of an agent has nothing new of that agent.
        is_shared = rollout.env == "agents" and all(turn.node != rollout.last["branch"][-1] for turn in turns)
        found.need(
            "export rollouts",
            targets or is_shared or any(reply.rewritten for reply in rollout.replies) or not rollout.replies[-1].turns,
        )
        found.at(rollout.place).equal("export has foreign targets", set(targets) - set(own.values()), set())
        got += targets
        want.update(own)
    found.equal("export targets", sorted(got), sorted(want.values()))
    found.met["exported targets"] += len(got)


def check_eval(found: Findings, run: Run, report: Json) -> None:
    got = report["results"][0]
    found.need("eval starts late", not any(r.given for r in run.rollouts))
    found.equal("eval rollouts", [len(tree) for tree in run.trees], [EVAL_ROLLOUTS] * run.job.tasks)
    found.equal("eval rollouts_scored", got["rollouts_scored"], len(counted(run)))
    if counted(run):
        found.equal("eval mean_reward", got["mean_reward"], mean(r.reward for r in counted(run)))
        found.equal("eval success", got["success"]["value"], mean(r.solved for r in counted(run)))


def check_batches(found: Findings, run: Run, batches: list[Batch]) -> None:
    stored = {row["sample_id"]: row for row in run.rows}
    for step, (rows, metrics) in enumerate(batches):
        rollouts = check_batch(found, run, stored, (rows, metrics))
        found.equal(
            "groups of a batch",
            [any(row["valid"] for row in tree) for tree in grouped(rows, lambda row: row["tree_id"]).values()],
            [True] * jobs.BATCH_GROUPS,
        )
        found.need("staleness", all(min(turn.weights) >= step - 1 for r in rollouts for turn in r.turns))
        found.met["batches"] += 1


def check_step_across_updates(found: Findings, run: Run, step: Batch) -> None:
    """`check_tokens` proves the version of each stored token, so these rows need only equal the stored ones."""
    rows, metrics = step
    rollouts = check_batch(found, run, {row["sample_id"]: row for row in run.rows}, step)
    trees = grouped(rows, lambda row: row["tree_id"])
    found.equal("groups across updates", (len(trees), metrics["groups"]), (run.job.tasks, run.job.tasks))
    oldest = min((min(turn.weights) for r in rollouts for turn in r.turns), default=jobs.LAST_VERSION)
    found.need("staleness across updates", metrics["staleness/max"] >= jobs.LAST_VERSION - oldest)
    found.met["rollouts of open calls across an update"] += sum(
        len({weights for turn in r.turns for weights in turn.weights}) > 1 for r in rollouts
    )


def check_batch(found: Findings, run: Run, stored: dict[str, Json], batch: Batch) -> list[Rollout]:
    """Takes the batch's rows out of stored, because none may come twice. Returns the rollouts that count."""
    rows, metrics = batch
    columns = ["token_ids", "loss_mask", "logprobs", "advantages", "weights", "reward", "span_start", "span_version"]
    for row in rows:
        want = stored.pop(row["sample_id"], {})
        check_fields(found, "batch", row, {column: want.get(column) for column in columns})
    trees = {row["tree_id"] for row in rows}
    rollouts = [r for r in counted(run) if r.last["tree_id"] in trees]
    means = {
        "reward/mean": mean(counting(run, r) for r in rollouts),
        "success/mean": mean(check_lots.successes(run.job, r) for r in rollouts),
    }
    if run.job.features["episode"] != "no":
        # The numbers of one reward count also where another reward broke.
        reporting = [r for r in run.rollouts if r.last["tree_id"] in trees and not (r.rewound or r.broke or r.stopped)]
        means[f"rewards/{jobs.episode_reward(run.job.features)}/replies"] = mean(len(r.main_replies) for r in reporting)
    check_fields(found, "batch", metrics, means)
    return rollouts


def hashes_of_pack(found: Findings, pack: focus_rollouts.Pack) -> list[int]:
    """Returns, for each token of a pack, the hash of all that it attends to."""
    pictures = {picture["start"]: picture["sha256"] for picture in pack.pictures}
    ends = pack.ends.tolist()
    hashes: list[int] = []
    path: list[int] = []
    for i, (token, position) in enumerate(zip(pack.ids.tolist(), pack.positions.tolist())):
        while path and ends[path[-1]] <= i:
            path.pop()
        found.equal("pack positions", position, len(path))
        hashes.append(tokens.next_hash(hashes[path[-1]] if path else 1, token, pictures.get(i, "0")))
        path.append(i)
    return hashes


def check_targets(found: Findings, pack: focus_rollouts.Pack) -> None:
    """`check_credit` proves that each term has the return of its agent as its advantage. A critic must learn that."""
    _, returns = pack.gae(pack.old_logprobs)
    found.need("targets of a critic", abs(returns - pack.advantages).max() < 1e-5)
    found.met["targets of a critic"] += len(returns)


def check_packs(found: Findings, run: Run, folder: Path) -> None:
    """Each term of a pack must see its own prefix, and have the numbers of its row."""
    rows = list(focus_rollouts.Run(folder).rows())
    found.equal("Run.rows", [row["sample_id"] for row in rows], [row["sample_id"] for row in run.rows])
    got: Counter[tuple[float, ...]] = Counter()
    for pack in focus_rollouts.pack(rows, 3000):
        if run.job.features["credit"] == "critic":
            check_targets(found, pack)
        before = hashes_of_pack(found, pack)
        hashes = [
            tokens.next_hash(before[at], token) for at, token in zip(pack.predictors.tolist(), pack.targets.tolist())
        ]
        got.update(zip(hashes, pack.old_logprobs.tolist(), pack.advantages.tolist(), pack.weights.tolist()))
    want: Counter[tuple[float, ...]] = Counter()
    for rollout in run.rollouts:
        for turn in rollout.turns:
            if turn.trained and turn.row["advantages"]:
                want.update(
                    zip(turn.hashes, *(turn.row[column][turn.span] for column in ("logprobs", "advantages", "weights")))
                )
    found.need("pack adds terms", not got - want)
    found.need("pack lacks terms", all(weight == 0 for *_, weight in want - got))
