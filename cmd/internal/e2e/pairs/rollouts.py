"""Reads the rows of a run with plain pyarrow, and puts them together as turns, replies and rollouts."""

import json
from bisect import bisect
from collections import defaultdict
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from pathlib import Path

import managers
import model
import pyarrow.ipc
import tokens
from jobs import Job
from managers import Managers
from server import Json
from user import plans

SOLVED_ABOVE = 0.5
FINAL_REQUEST = "No steps are left. Reply with your final answer now, in words and without calling a tool."
NO_STEPS = "Not run: no steps are left."


def tool_changes(row: Json) -> int:
    """Counts the context versions before a row that are no rewrites. check_tools proves the number."""
    return int(row["info"].get("volatile", {}).get("tool_changes", 0))


def rewrites_before(row: Json) -> int:
    return int(max(row["span_context_version"])) - tool_changes(row)


@dataclass(eq=False)
class Turn:
    """The sampled tokens of a reply, a segment or a fold, in one row."""

    row: Json
    info: Json
    span: slice
    hashes: list[int]
    weights: list[int]
    # prompt has the messages before the reply. text is the reply so far, with its prefill and earlier segments.
    prompt: str
    text: str
    ended: bool
    # The prompt asks for notes.
    fold: bool
    # What the row has of text. It differs if a manager has rewritten the open reply.
    shown: str
    # The user's code has asked that it is not trained.
    untrained: bool = False
    # It is False for notes after which a manager in Python has changed nothing.
    accepted: bool = True
    # Another fold of a manager in Python can follow at once.
    ends_fold: bool = False
    # A sub-agent has sampled it after the last step of the rollout, when no tool of the game runs.
    is_late: bool = False

    @property
    def is_of_sub_agent(self) -> bool:
        return plans.ORDER in self.prompt

    @property
    def wants_result(self) -> bool:
        """Says whether a sub-agent goes on after this reply. A broken call or unfinished reasoning gets feedback."""
        has_steps = self.is_of_sub_agent and self.prompt.count(tokens.REPLY) < plans.SUB_STEPS
        return has_steps and ("<tool_call>" in self.text or self.text.count("think>") == 1)

    @property
    def acts(self) -> bool:
        """Says whether it is a sub-agent's reply that the game gets."""
        return self.wants_result and model.offers(self.prompt, "move") and not self.is_late

    @property
    def context_version(self) -> int:
        """Counts the rewrites before the turn, without the changes of tools."""
        version = self.row["span_context_version"][bisect(self.row["span_start"], self.span.start) - 1]
        return int(version) - tool_changes(self.row)

    @property
    def header(self) -> str:
        """The messages before the task, which have the tools."""
        return self.prompt.partition(tokens.START + "user")[0]

    @property
    def sampled(self) -> str:
        return tokens.decode(self.row["token_ids"][self.span])

    @property
    def node(self) -> int:
        return int(self.info["node"])

    @property
    def id(self) -> tuple[str, int, int]:
        """Is the same in all rollouts that share the turn."""
        return self.row["tree_id"], self.node, self.info["turn"]

    @property
    def agent(self) -> str:
        return str(self.row["agent"])

    @property
    def length(self) -> int:
        return len(self.hashes)

    @property
    def trained(self) -> int:
        return sum(self.row["loss_mask"][self.span])


@dataclass(eq=False)
class Reply:
    """A whole reply. One that was given has no turns."""

    text: str
    turns: list[Turn] = field(default_factory=list)
    # The turns of the fold just before it.
    fold: list[Turn] = field(default_factory=list)
    # What the game has answered, if the reply was a move.
    observation: str | None = None
    # What the game was told, if the reply was a move.
    move: str | None = None
    # The rollout has ended between two of its segments.
    abandoned: bool = False

    @property
    def ended(self) -> bool:
        return not self.turns or self.turns[-1].ended

    @property
    def delegated(self) -> bool:
        return bool(self.turns) and self.turns[0].fold

    @property
    def looped(self) -> bool:
        return model.ends_in_loop(self.text)

    @property
    def rewritten(self) -> bool:
        """Says whether the context has changed between two of its segments."""
        return len({turn.context_version for turn in self.turns}) > 1

    @property
    def asked_to_finish(self) -> bool:
        return bool(self.turns) and FINAL_REQUEST in self.turns[0].prompt


@dataclass(eq=False)
class Rollout:
    rows: list[Json]
    env: str
    limits: Json
    managers: Managers
    # Both are in the order of time.
    turns: list[Turn]
    replies: list[Reply]
    # The nodes from where its advantage is measured to its leaf.
    path: list[int] = field(default_factory=list)
    # The oracle computes the rest. It stays empty if the reward breaks.
    reward: float | None = None
    agent_rewards: dict[str, float] = field(default_factory=dict)
    mistake: Reply | None = None
    # The environment has raised an exception, so no reward of the job was asked.
    broke: bool = False

    @property
    def last(self) -> Json:
        return self.rows[-1]

    @property
    def place(self) -> str:
        return f"rollout {self.last['rollout_id']} ({self.last['stop_reason']})"

    @property
    def given(self) -> int:
        return int(self.last["given_turns"])

    @property
    def given_folds(self) -> int:
        """Counts the folds with notes between the given turns. check_starts compares that with the prompts."""
        rewrites = self.rows[0]["info"].get("volatile", {}).get("rewrites", [])
        return sum(rewrite["turn"] < 0 and "notes" in rewrite for rewrite in rewrites)

    @property
    def rewound(self) -> bool:
        return "rewound_to" in self.last["info"]

    @property
    def hinted(self) -> bool:
        return "hinted" in self.last["info"]

    @property
    def stopped(self) -> bool:
        return bool(self.last["stop_reason"] == "lot")

    @property
    def solved(self) -> bool:
        return self.reward is not None and self.reward > SOLVED_ABOVE

    @property
    def segments_are_steps(self) -> bool:
        return managers.segments_are_steps(self.managers, self.env)

    @property
    def fold_keys(self) -> Json:
        """Returns the keys of the manager that asks for notes, if there is one."""
        return self.managers.get("summarize") or self.managers.get("prefix_summary", {})

    @property
    def folds(self) -> list[list[Turn]]:
        """Returns the turns of each fold. The last of them has the notes."""
        others = (turn for turn in self.turns if not turn.acts)
        folds: list[list[Turn]] = [[]]
        for turn in others:
            if turn.fold:
                folds[-1].append(turn)
            if turn.ends_fold or not turn.fold:
                folds.append([])
        return [turns for turns in folds if turns]

    @property
    def task_replies(self) -> list[Reply]:
        """Returns the replies without those of sub-agents."""
        return [reply for reply in self.replies if not reply.delegated]

    @property
    def main_replies(self) -> list[Reply]:
        """Returns the replies that rewards read: those of the agent that spoke last."""
        return self.replies_of(self.turns[-1].agent)

    def replies_of(self, agent: str) -> list[Reply]:
        return [reply for reply in self.replies if all(turn.agent == agent for turn in reply.turns)]

    def owns(self, turn: Turn) -> bool:
        return turn.node in self.path[1:]

    def returned(self, key: str) -> list[Json]:
        """Returns the dicts with this key that its rewards have returned."""
        return [part["extra"] for part in self.last["info"].get("rewards", []) if key in part.get("extra", {})]


def grouped[Item, Key](items: Iterable[Item], key: Callable[[Item], Key]) -> dict[Key, list[Item]]:
    groups = defaultdict(list)
    for item in items:
        groups[key(item)].append(item)
    return dict(groups)


def read_rows(run: Path) -> list[Json]:
    rows = []
    for shard in json.loads((run / "manifest.json").read_text())["shards"] or []:
        if "samples" in shard["name"]:
            rows += (
                pyarrow.ipc.open_stream((run / "shards" / Path(shard["name"]).name).read_bytes()).read_all().to_pylist()
            )
    return [{**row, "info": json.loads(row["info"])} for row in rows]


def answer_of(message: Json) -> str:
    """Returns the content of a message without a broken call, which stays in it."""
    content = message.get("content") or ""
    return tokens.without_calls(content if isinstance(content, str) else "".join(part["text"] for part in content))


def reasoning_of(message: Json) -> str:
    return (message.get("reasoning_content") or "").strip()


def pictures_of(row: Json) -> list[str]:
    return [picture["sha256"] for picture in row["pictures"]]


def turns_of(job: Job, row: Json) -> list[Turn]:
    ids = row["token_ids"]
    hashes = tokens.hashes(ids, pictures_of(row))
    weights = []
    for start, end, version in zip(row["span_start"], [*row["span_start"][1:], len(ids)], row["span_version"]):
        weights += [int(version) if version.isdigit() else 0] * (end - start)
    turns = []
    for info in row["info"]["turns"]:
        span = slice(info["at"], info["at"] + info["n"])
        prompt, _, text = tokens.decode(ids[: span.stop]).rpartition(tokens.REPLY)
        fold = model.is_fold(prompt)
        stops = job.features["stop"] == "yes" and not fold
        ended = text.endswith(tokens.END) or (stops and tokens.answer(text).endswith("</m>"))
        ended |= plans.SHORT in prompt and text.endswith(plans.STOP)
        turns.append(Turn(row, info, span, hashes[span], weights[span], prompt, text, ended, fold, text))
    return turns


def continues(turn: Turn, before: Turn, *, rewritable: bool) -> bool:
    """Says whether the server was asked to go on with the reply of an earlier turn."""
    begun = turn.shown.removesuffix(turn.sampled)
    same_ids: bool = turn.row["token_ids"][: turn.span.start] == before.row["token_ids"][: before.span.stop]
    # After a manager in Python, check_manager says what the prompt must be.
    return not before.ended and (same_ids or (rewritable and begun.removesuffix(plans.BEGIN) not in ("", "<think>\n")))


def mark_late(turns: list[Turn]) -> None:
    """Finds the sub-agents that a manager has started for the final answer. If a limit has prevented that answer,
    only the refusal shows them."""
    is_late = bool(turns) and NO_STEPS in turns[-1].prompt
    for turn in reversed(turns):
        if not turn.fold:
            is_late = FINAL_REQUEST in turn.prompt
        turn.is_late = is_late and model.offers(turn.prompt, "move") and plans.ORDER_OF_TOOL not in turn.prompt


def replies_of(turns: list[Turn], context: Managers) -> list[Reply]:
    mark_late(turns)
    replies: list[Reply] = []
    fold = []
    for turn in turns:
        if turn.acts:
            replies.append(Reply(turn.text, [turn]))
        elif turn.fold:
            fold.append(turn)
        elif replies and continues(turn, replies[-1].turns[-1], rewritable="python" in context):
            given = plans.appended(replies[-1].turns[-1].shown) if "python" in context else ""
            written, replaced = plans.written(replies[-1].turns[-1].shown) if "python" in context else ("", "")
            turn.text = replies[-1].text.removesuffix(replaced) + given + written + turn.sampled
            replies[-1].text = turn.text
            replies[-1].turns.append(turn)
        else:
            replies.append(Reply(turn.text, [turn], fold))
        if not turn.fold:
            fold = []
    return replies


def reaches_limit(job: Job, rollout: Rollout, reply: Reply) -> bool:
    last = reply.turns[-1]
    used = {
        "max_tokens": sum(turn.length for turn in reply.turns),
        "max_response_tokens": last.span.stop - last.row["prompt_len"],
        "max_rollout_tokens": sum(turn.length for turn in rollout.turns[: rollout.turns.index(last) + 1]),
    }
    return (
        reply.looped
        or last.span.stop >= job.window
        or any(count == rollout.limits.get(key) for key, count in used.items())
    )


def rollout_of(job: Job, rows: list[Json]) -> Rollout:
    source = rows[-1]["info"]["task"].get("source", "a")
    turns = [turn for row in rows for turn in turns_of(job, row)]
    turns.sort(key=lambda turn: (rows[-1]["branch"].index(turn.node), turn.info["turn"]))
    if job.envs[source] == "agents":
        # x begins each round, and a fold belongs to the round of the next reply.
        rounds: dict[Turn, int] = {}
        for own in grouped(turns, lambda turn: turn.agent).values():
            rounds |= {turn: sum(not earlier.fold for earlier in own[:at]) for at, turn in enumerate(own)}
        turns.sort(key=lambda turn: (rounds[turn], turn.agent == "o"))
    rollout = Rollout(
        rows,
        job.envs[source],
        job.sources[source]["agent"],
        job.contexts[source],
        turns,
        replies_of(turns, job.contexts[source]),
    )
    if "python" in rollout.managers and job.limits_tokens and rollout.replies:
        last = rollout.task_replies[-1]
        last.abandoned = not last.ended and not reaches_limit(job, rollout, last)
    if rollout.stopped and rollout.task_replies and not rollout.task_replies[-1].ended:
        rollout.task_replies[-1].abandoned = not reaches_limit(job, rollout, rollout.task_replies[-1])
    return rollout


def set_paths(tree: list[Rollout]) -> None:
    """A branch of a rewind owns only the nodes that no earlier rollout has. Its path begins at the node before them."""
    known: set[int] = set()
    for rollout in sorted(tree, key=lambda r: r.last["branch"][-1]):
        branch = rollout.last["branch"]
        shared = max(1, len(known.intersection(branch)))
        rollout.path = branch[shared - 1 :] if rollout.rewound else branch
        known.update(branch)


class Run:
    def __init__(self, job: Job, rows: list[Json]) -> None:
        self.job = job
        self.rows = rows
        self.rollouts = [rollout_of(job, own) for own in grouped(rows, lambda row: row["rollout_id"]).values()]
        self.trees = list(grouped(self.rollouts, lambda r: r.last["tree_id"]).values())
        # Each turn once, also if several rollouts share it.
        self.turns = list({turn.id: turn for r in self.rollouts for turn in r.turns}.values())
        for tree in self.trees:
            set_paths(tree)
