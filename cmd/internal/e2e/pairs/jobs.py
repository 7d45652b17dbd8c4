"""Writes the files of a job that has some features."""

import json
import shutil
from dataclasses import dataclass
from pathlib import Path

import managers
import model
import tokens
from features import Features
from managers import Managers
from server import WINDOW, Json
from user import game, plans

HINT = "Hint: always 1."
SYSTEM = "WIN"
PREFILL = "HM"
TAG = "</tool_call>"
DOCUMENT = "A large column. " * 300
PICTURE_FOLDER = "shots"
REPLY_TOKENS = 120
TRAINING_STEPS = 3
LAST_VERSION = TRAINING_STEPS + 2  # the further updates meet groups that go on across them
BATCH_GROUPS = 2
ADDED_WEIGHT = 0.25  # of each reward that adds to the first
OBSERVER: Json = {"path": "last_reply.py", "name": "fragile", "weight": 0}
TEXTS = ["answer", "reply", "prompt_and_reply"]
LUCKS = {"a": [8, 10, 5], "b": [6]}  # the tasks of each source, by their good moves in ten

CHANCE = 0.75
SEARCHES: dict[str, Json] = {
    "group": {"kind": "group", "size": 3},
    "pilot": {"kind": "group", "size": 3, "pilot": 2},
    "until_spread": {"kind": "group", "size": 2, "until_spread": 4},
    "pairs": {"kind": "pairs", "roots": 2, "steps": 2},
    "tree_grpo": {"kind": "tree-grpo", "trees": 2, "nodes": 2, "keep": 0},
    "treepo": {"kind": "treepo", "size": 4, "first_max": 2},
    "arpo": {"kind": "arpo", "size": 4, "roots": 2},
    "beam": {"kind": "beam", "keep": 2, "children": 2, "depth": 2},
    "puct": {"kind": "puct", "simulations": 5, "widen": 1},
    "rewind": {"kind": "rewind", "size": 2, "branches": 2, "when": "any_fails"},
    "until_solved": {"kind": "rewind", "size": 1, "branches": 2, "until_solved": True, "budget": {"leaves": 7}},
    "python": {"kind": "python", "path": "methods.py"},
    "roulette": {"kind": "python", "path": "lots.py", "args": {"chance": CHANCE}},
}
CREDITS: dict[str, Json] = {
    "mistake": {"kind": "mistake"},
    "mask": {"overlong": "mask"},
    "drop": {"drop_zero_spread": True},
    "soft": {"overlong": "soft", "soft_overlong": {"max": 300, "buffer": 256}},
    "all": {"kind": "mistake", "overlong": "mask", "drop_zero_spread": True},
    "distill": {"kind": "combine", "terms": [{"method": "grpo"}, {"method": "distill", "weight": 0.5}]},
    "python": {"kind": "python", "path": "methods.py"},
    "critic": {"kind": "critic"},
}
# The folder in which user/service.py notes its outages.
OUTAGES = "outages"
# The values of `env` that are games with `step`, and their keys.
STEPS: dict[str, Json | str] = {
    "step": "step.py",
    "step_raises": {"path": "broken_step.py", "name": "BrokenStep", "on_error": "skip"},
    "step_zero": {"path": "broken_step.py", "name": "BrokenScore", "on_error": "zero"},
}


@dataclass
class Job:
    features: Features
    keys: Json
    # The value of `env`, the keys and the context managers of each source, by its name.
    envs: dict[str, str]
    sources: dict[str, Json]
    contexts: dict[str, Managers]
    tasks: int

    @property
    def window(self) -> int:
        return int(self.keys["policy"].get("max_window", WINDOW))

    @property
    def limits_context(self) -> bool:
        """Says whether a context can be full, so that a manager acts without its trigger."""
        return self.features["limit"] in ("window", "response")

    @property
    def limits_tokens(self) -> bool:
        """Says whether a reply can be cut before `max_tokens`."""
        return self.limits_context or self.features["limit"] == "rollout"

    @property
    def remembers(self) -> bool:
        return remembers(self.features, self.keys["seed"])

    @property
    def credit(self) -> Json:
        return dict(self.keys.get("credit", {}))


def lucks(f: Features, source: str) -> list[int]:
    """One task has only a few rollouts. If the reward raised for all of a source, focus would rightly give up."""
    if source == "b" and f["reward"] in ("raises", "logged"):
        return [*LUCKS[source], 7]
    return LUCKS[source]


def prefill(f: Features) -> str:
    return PREFILL if f["think"] == "none" else "<think>\n" + PREFILL


def branch_hint(f: Features) -> Json:
    """Returns what the search in Python gives to some branches. The rules for managers know no such messages."""
    say = [{"role": "user", "content": plans.SAID}] if f["context"] == "append_only" else []
    return {"begin": prefill(f).replace(PREFILL, plans.BEGIN), "say": say}


def task_picture(luck: int) -> bytes:
    return game.png(48, luck)


def solution(env: str, *, shows: bool, before: str = "") -> list[Json]:
    """Returns the messages of a game that is won. The game is told `before` in front of each move."""
    state = game.Game()
    move = {"role": "assistant", "content": "<m>1</m>"}
    messages: list[Json] = []
    while not state.over():
        text, picture = state.play(before + "<m>1</m>")
        seen = game.parts(text, picture) if shows else text
        if env == "tools":
            call = {
                "id": f"c{len(state.told)}",
                "type": "function",
                "function": {"name": "move", "arguments": '{"value": 1}'},
            }
            messages.append({"role": "assistant", "content": "", "tool_calls": [call]})
            messages.append({"role": "tool", "tool_call_id": call["id"], "content": seen})
        else:
            messages += [move, {"role": "user", "content": seen}]
    return [*messages, move] if env == "tools" else messages[:-1]


def task(f: Features, source: str, env: str, luck: int, folder: Path) -> Json:
    row: Json = {
        "id": f"{source}-{luck}",
        "prompt": [{"role": "user", "content": f"Play {source} with luck {luck}!"}],
        "answer": "1",
        "tip": HINT,
        "played_by": env,
        "shows": f["pictures"] == "yes",
        "stops": f["stop"] == "yes",
        "outages": str(folder / OUTAGES) if f["outages"] == "yes" else "",
    }
    if env == "tools" and f["offers"] == "by_task":
        row["tools"] = [game.tool(row["id"], changes=0)]
    if f["prefill"] == "yes":
        row["prompt"].append({"role": "assistant", "content": prefill(f)})
    if f["rows"] != "plain":
        row["prompt"][0]["content"] = TAG + row["prompt"][0]["content"]
        row["document"] = DOCUMENT
    if f["rows"] == "column":
        row["chat_template_kwargs"] = {"given": True}
    if row["shows"] and f["rows"] == "plain":
        row["image"] = game.url(task_picture(luck))
    elif row["shows"]:
        row["image"] = f"{luck}.png"
        (folder / PICTURE_FOLDER / row["image"]).write_bytes(task_picture(luck))
    if f["start"] == "column" and source == "a":
        reads_closing = f["step_text"] == "reply" and f["think"] == "open"
        row["solved"] = solution(env, shows=row["shows"], before="\n</think>\n\n" if reads_closing else "")
    if f["opening"] == "reset" and source == "a":
        row["first"] = row.pop("prompt")[0]["content"]
        if row.pop("image", None):
            row["shade"] = luck
    return row


def tasks_keys(f: Features, source: str) -> Json:
    keys: Json = {"path": source + ".jsonl", "epochs": 1 if f["start"] == "no" else 2}
    if f["mode"] == "train":
        keys["epochs"] = 8
    if f["prefill"] == "yes":
        keys["prefill"] = True
    if f["opening"] == "reset" and source == "a":
        keys["system"] = SYSTEM
    if f["rows"] != "plain":
        keys["chat_template_kwargs"] = {"given": f["rows"] == "source"}
        keys["picture_folder"] = PICTURE_FOLDER
    if f["start"] != "no" and source == "a":
        step = 2 if f["context"] == "append_only" else 1  # so that some starts come after a fold
        keys["start"] = {"step": step, "column": "solved"} if f["start"] == "column" else {"step": step, "own": True}
    return keys


def agent_keys(f: Features, env: str, context: Managers) -> Json:
    """Each limit is set so that some rollouts reach it."""
    usual_reply = (56 if env == "tools" else 16) + (0 if f["think"] == "none" else 19)
    keys: Json = {"max_steps": 12, "max_tokens": REPLY_TOKENS}
    if managers.segments_are_steps(context, env):
        spare = 5 if f["limit"] in ("response", "rollout") else 0  # so that those limits are reached too
        keys = {"max_steps": 24, "max_reply_tokens": usual_reply + spare}
    if f["stop"] == "yes" and env not in ("program", "agents"):
        keys["stop"] = ["</m>"]
    if context.get("python", {}).get("args", {}).get("discards"):
        keys["max_fold_failures"] = 99
    elif env not in ("program", "agents") or context:
        keys["max_fold_failures"] = 1  # the oracle cannot know whether a context has room to go on unfolded
    if f["loops"] == "yes":
        keys["max_repeated_tokens"] = model.LOOP_TOKENS
    match f["limit"]:
        case "steps":
            keys["max_steps"] = 2 if env == "single" else 4
        case "response":
            keys["max_response_tokens"] = usual_reply + 5 if env == "single" else 3 * usual_reply + 330
        case "rollout":
            keys["max_rollout_tokens"] = usual_reply + 5 if env == "single" else 5 * usual_reply + 8
    return keys


def episode_reward(f: Features) -> str:
    return "verl" if f["episode"] == "verl" else "trl"


def rewards(f: Features, env: str) -> list[Json | str]:
    last_reply = {"path": "last_reply.py", "name": "score"}
    if f["reward"] == "raises":
        last_reply |= {"name": "fragile", "on_error": "skip"}
    found: list[Json | str] = [last_reply if env == "single" else "env"]
    if env != "single" and f["reward"] in ("sum", "raises"):
        found.append({**last_reply, "weight": ADDED_WEIGHT})
    if f["episode"] != "no":
        # The search reads each reward when its rollout ends.
        alone = {"compares": False} if f["search"] == "python" else {}
        found.append({"path": "whole_episode.py", "name": episode_reward(f), "weight": ADDED_WEIGHT, **alone})
        found.append({"path": "typed.py", "name": "one" if f["episode"] == "verl" else "group", **alone})
    if f["episode"] == "texts":
        found += [{"path": "texts.py", "name": text, "text": text} for text in TEXTS]
    if f["reward"] == "logged":
        return [OBSERVER] if found == ["env"] else [*found, OBSERVER]
    return found


def source_keys(f: Features, source: str, env: str, context: Managers) -> Json:
    keys: Json = {"tasks": tasks_keys(f, source), "agent": agent_keys(f, env, context)}
    if env == "step":
        keys["env"] = STEPS[f["env"]]
    if env == "step" and f["forms"] == "objects":
        keys["env"] = {"path": "forms.py", "name": "BatchOfOne"}
    if env == "step" and f["step_text"] == "reply":
        section = keys["env"] if isinstance(keys["env"], dict) else {"path": keys["env"]}
        keys["env"] = section | {"text": "reply"}
    if env == "tools":
        keys["env"] = {"path": "forms.py", "name": "Described"} if f["forms"] == "objects" else "tools.py"
    if env == "tools" and f["offers"] != "fixed":
        keys["env"] = {"path": "offers.py", "name": "ByTask" if f["offers"] == "by_task" else "Changing"}
    if "env" in keys and f["branching"] == "replay":
        section = keys["env"] if isinstance(keys["env"], dict) else {"path": keys["env"]}
        keys["env"] = section | {"branching": "replay"}
    if env in ("program", "agents"):
        keys["player"] = {"kind": "program", "path": "program.py", "models": {"x": "policy", "o": "policy"}}
    if rewards(f, env) != ["env"]:
        keys["reward"] = rewards(f, env)
    return keys


def policy_keys(f: Features, url: str) -> Json:
    keys: Json = {"kind": "server", "url": url, "tokenizer": "./model"}
    if f["seeds"] == "no":
        keys["omit_seeds"] = True
    if f["think"] == "keep":
        keys["history"] = "keep"
    if f["parser"] == "template":
        keys["response_template"] = tokens.response_template(f["think"])
    if f["rows"] != "plain":
        keys["chat_template_kwargs"] = {"given": False}
    if f["limit"] == "window":
        keys["max_window"] = managers.tight_window(f)
    return keys


def splits_groups(f: Features, seed: int) -> bool:
    """Says whether the job has env.split_groups. The key must change no row, so it has no rule of its own."""
    has_class = f["env"] in STEPS or f["env"] == "tools"
    plays_whole = f["search"] in ("group", "pilot", "until_spread") and f["start"] == "no"
    return has_class and plays_whole and seed % 2 == 1


def remembers(f: Features, seed: int) -> bool:
    """Says whether the search has the parameters `state` and `shared`. A training is then synchronous."""
    return f["search"] == "python" and seed % 2 == 1


def records_top(seed: int) -> bool:
    """Says whether the job has sampling.top_logprobs. The key only adds arrays, so it needs no jobs of its own."""
    return seed % 3 == 2


def write(f: Features, seed: int, folder: Path, policy_url: str, teacher_url: str) -> Job:
    """Writes job.yaml and all files that it names."""
    first = "step" if f["env"] in STEPS else f["env"]
    envs = {"a": first, "b": "single"} if f["mix"] != "no" else {"a": first}
    keys: Json = {
        "seed": seed,
        # The oracle knows what a reward gives to one rollout alone. The column `document` only has to be large.
        "warnings": {"reward-alone": "show", "task-misread": "show"},
        "policy": policy_keys(f, policy_url),
        "search": SEARCHES[f["search"]],
        "python": {"workers": 1, "limit": "10m"},
    }
    chosen = managers.chosen(f, keys["policy"].get("max_window", WINDOW), seed)
    contexts = {"a": chosen, "b": managers.other() if f["mix"] == "own_context" else chosen}
    sources = {name: source_keys(f, name, env, contexts[name]) for name, env in envs.items()}
    if splits_groups(f, seed):
        keys["python"]["workers"] = 2
        section = sources["a"]["env"]
        sources["a"]["env"] = (section if isinstance(section, dict) else {"path": section}) | {"split_groups": True}
    if records_top(seed):
        keys["sampling"] = {"top_logprobs": 2}
    keys["context"] = managers.section(f, contexts["b"])
    if f["mix"] == "own_context":
        sources["a"]["context"] = managers.section(f, chosen)
    if f["search"] == "python":
        own_options = {} if remembers(f, seed) else {"state": None, "shared": None}
        keys["search"] = {**keys["search"], "args": branch_hint(f) | own_options}
    if f["rows"] == "source":
        keys["output"] = {"large_columns": "repeat"}
    if f["credit"] != "default":
        keys["credit"] = CREDITS[f["credit"]]
    if f["value"] == "python":
        keys["value"] = {"path": "methods.py", "limit": "10m"}
        if f["search"] == "beam":
            keys["search"] = {**keys["search"], "rank": "estimate"}
    if f["teacher"] != "no":
        keys["teacher"] = (
            {"hint": "tip"}
            if f["teacher"] == "hint"
            else {"kind": "server", "url": teacher_url, "tokenizer": "./model"}
        )
    if f["outages"] == "yes":
        # Each try gets past one more outage, so all rows must be as without them.
        keys["outages"] = {"add": ["ClosedError"]}
        keys["run"] = {"retries": 30}
        (folder / OUTAGES).mkdir()
    if f["mix"] != "no":
        keys["mix"] = [{"name": name, **source} for name, source in sources.items()]
    else:
        keys.update(sources["a"])
    if f["subclass"] == "yes" and f["mix"] == "no" and "summarize" in chosen:
        # The oracle expects the source's limit, which now only the manager sets.
        limit = keys["agent"]["max_tokens"]
        keys["context"] = managers.section(f, chosen, limit)
        keys["agent"] = keys["agent"] | {"max_tokens": 2 * limit}

    shutil.copytree(
        Path(__file__).parent / "user", folder, dirs_exist_ok=True, ignore=shutil.ignore_patterns("__pycache__")
    )
    tokens.write_tokenizer(folder / "model", f["think"], pictures=f["pictures"] == "yes")
    (folder / PICTURE_FOLDER).mkdir()
    for name, env in envs.items():
        (folder / f"{name}.jsonl").write_text(
            "".join(json.dumps(task(f, name, env, luck, folder)) + "\n" for luck in lucks(f, name))
        )
    (folder / "job.yaml").write_text(json.dumps(keys, indent=1))
    return Job(f, keys, envs, sources, contexts, sum(len(lucks(f, name)) for name in sources))
