"""SkyRL-Gym, played as SkyRL's generator does: it passes all that was sampled. The package has no tasks."""

import contextlib
import json
import sqlite3
from pathlib import Path

import skyrl_gym
from loops import Case, Reply, Step, play, scripts
from mock_server import shared_server
from omegaconf import DictConfig
from skyrl_gym.envs.registration import registry

MAX_TURNS = 4
PROMPT = [{"role": "system", "content": "Be brief."}, {"role": "user", "content": "How many?"}]
QUERY = "SELECT n FROM stock"
CODE = "```python\nprint(int(input()) * %d)\n```"
# The truth, the right replies and a wrong one.
TASKS: dict[str, tuple[object, list[str], str]] = {
    "aime": ("42", ["Answer: \\boxed{42}"], "Answer: \\boxed{9}"),
    "gsm8k": ("42", ["#### 42"], "#### 9"),
    "gsm8k_multi_turn": ("42", ["#### 41", "#### 42"], "#### 9"),
    "text2sql": (QUERY, [f"<sql>{QUERY}</sql>", f"<solution>{QUERY}</solution>"], "<sql>SELECT 9</sql>"),
    "search": ({"target": ["42"]}, ["<search>stock</search>", "<answer>42</answer>"], "<search>nine</search>"),
    "lcb": (json.dumps([{"input": "21", "output": "42"}]), [CODE % 2], CODE % 9),
    # Its tool `search` has a fixed address, so no reply calls it.
    "searchcode": ("42", ["<tool><python>print(42)</python></tool>", "<solution>#### 42</solution>"], "nine"),
}
ALWAYS = [name for name in TASKS if name not in ("lcb", "searchcode")]  # these two start processes


class Sky:
    def __init__(self, name: str, config: dict[str, object], row: dict[str, object]) -> None:
        self.env = skyrl_gym.make(name, env_config=DictConfig(config), extras=row | {"max_turns": MAX_TURNS})
        messages, _ = self.env.init(PROMPT)
        self.opening = "\n".join(message["content"] for message in messages)

    def step(self, reply: Reply) -> Step:
        out = self.env.step(reply.sampled)
        return Step("\n".join(message["content"] for message in out["observations"]), out["reward"], out["done"])


def names() -> list[str]:
    return list(registry)


def write_database() -> None:
    folder = Path("spider/database/shop")
    folder.mkdir(parents=True)
    with contextlib.closing(sqlite3.connect(folder / "shop.sqlite")) as database:
        database.executescript("CREATE TABLE stock (n); INSERT INTO stock VALUES (42);")


def case(name: str) -> Case:
    truth, good, wrong = TASKS[name]
    row: dict[str, object] = {"reward_model" if name == "aime" else "reward_spec": {"ground_truth": truth}}
    config: dict[str, object] = {"max_turns": MAX_TURNS}
    if name == "text2sql":
        write_database()
        row |= {"db_id": "shop", "data": "spider"}
        config["db_path"] = str(Path.cwd())
    if name == "search":
        config |= {"search_url": shared_server().url + "/retrieve", "topk": 1, "timeout": 600, "log_requests": False}
    Path(f"{name}.jsonl").write_text(json.dumps(row | {"prompt": PROMPT}))
    episodes = [play(lambda: Sky(name, config, row), script) for script in scripts(good, wrong)]
    return Case(name, {"path": "skyrl_gym", "name": name, "args": config}, episodes, {"path": f"{name}.jsonl"})
