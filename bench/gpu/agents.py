"""Times an agent batch whose conversations do not fit into the KV cache, with focus and with a plain loop."""

import asyncio
import dataclasses
import functools
import json
import pathlib
import random
import subprocess
from collections.abc import Callable
from typing import Any

import aiohttp
import models
import servers
import tool_game
import words
from tokenizers import Tokenizer
from trial import Trial

GROUP = 8
MAX_TOKENS = 1000
SIMULATED_SPEED = 6  # at a higher one, the clients' own time would count

type Task = dict[str, Any]


@dataclasses.dataclass(frozen=True)
class Batch:
    """The numbers of turns and of tokens are means. The limits of the loop count conversations."""

    groups: int
    turns: int
    observation: int
    reply: int
    wait: float
    cache: int
    limits: tuple[int, ...]


FULL = Batch(groups=8, turns=10, observation=900, reply=32, wait=0.1, cache=90_112, limits=(11, 13, 15))
TINY = Batch(groups=1, turns=2, observation=100, reply=4, wait=0.01, cache=8192, limits=(4,))


@dataclasses.dataclass(frozen=True)
class Played:
    """The counts are the server's. What it computes again after a preemption is not among them."""

    seconds: float
    prompt_tokens: int
    cache_hits: int
    computed_tokens: int
    preemptions: int


class Clients:
    """Plays the same batch on one server in several ways."""

    def __init__(self, trial: Trial, batch: Batch, model: pathlib.Path, url: str) -> None:
        self._trial, self._batch, self._model, self._url = trial, batch, model, url
        self._tokenizer = Tokenizer.from_file(str(model / "tokenizer.json"))

    def warm_up(self) -> None:
        self.loop(self._batch.groups * GROUP, [task | {"turns": 2} for task in self._tasks("warm-up")])

    def compare(self) -> tuple[float, float]:
        """Returns the time of focus over that of the loop without a limit, and over that with its best limit."""
        ours = self._measure("focus", self.focus)
        free = self._measure("loop", functools.partial(self.loop, self._batch.groups * GROUP))
        limited = {n: self._measure(f"loop, limit {n}", functools.partial(self.loop, n)) for n in self._batch.limits}
        self._trial.note(best_limit=min(limited, key=limited.__getitem__))
        return ours / free, ours / min(limited.values())

    def focus(self, tasks: list[Task]) -> None:
        job = {
            "seed": self._trial.seed,
            "tasks": "tasks.jsonl",
            "env": {"path": tool_game.__file__, "convention": "gymnasium"},
            "search": {"size": GROUP},
            "agent": {"max_tokens": MAX_TOKENS, "max_steps": 50},
            "policy": {"kind": "server", "url": self._url, "tokenizer": str(self._model)},
        }
        pathlib.Path("tasks.jsonl").write_text("".join(json.dumps(task) + "\n" for task in tasks))
        pathlib.Path("job.yaml").write_text(json.dumps(job))
        subprocess.run([servers.FOCUS, "run", "job.yaml", "--out", "run"], check=True)

    def loop(self, limit: int, tasks: list[Task]) -> None:
        async def play_all() -> None:
            room, connector = asyncio.Semaphore(limit), aiohttp.TCPConnector(limit=0, keepalive_timeout=2)
            async with aiohttp.ClientSession(self._url, connector=connector, raise_for_status=True) as http:
                await asyncio.gather(*(self._converse(http, room, task, n) for task in tasks for n in range(GROUP)))

        asyncio.run(play_all())

    async def _converse(self, http: aiohttp.ClientSession, room: asyncio.Semaphore, task: Task, member: int) -> None:
        """Asks for what focus asks for: seeded replies, with their ids and logprobs."""
        seeds = random.Random(f"{self._trial.seed} {task['number']} {member}")
        request = {"max_tokens": MAX_TOKENS, "logprobs": 0, "return_tokens_as_token_ids": True}
        async with room:
            game, ids, text, done = tool_game.Game(), [], task["question"], False
            game.reset(task["number"], task["turns"], task["size"], task["wait"], task["clock"])
            while not done:
                ids += self._tokenizer.encode(f"\n<|im_start|>user\n{text}<|im_end|>\n<|im_start|>assistant\n").ids
                asked = request | {"prompt": ids, "seed": seeds.getrandbits(31)}
                async with http.post("/v1/completions", json=asked) as answer:
                    (choice,) = (await answer.json())["choices"]
                ids += [int(name.removeprefix("token_id:")) for name in choice["logprobs"]["tokens"]]
                text, _, done = await game.step(choice["text"])

    def _tasks(self, client: str) -> list[Task]:
        """Gives each client its own questions, so that none finds the prompts of another in the cache."""
        batch = self._batch
        spread = batch.turns // 3
        return [
            {
                "question": words.text(200, (client, n)),
                "number": 1000 * self._trial.seed + n,
                "turns": batch.turns - spread + n * 5 % (2 * spread + 1),
                "size": batch.observation,
                "wait": batch.wait,
                "clock": str(self._trial.folder / f"{client}.clock"),
            }
            for n in range(batch.groups)
        ]

    def _measure(self, client: str, play: Callable[[list[Task]], None]) -> float:
        tasks, names = self._tasks(client), ("prefix_cache_queries", "prefix_cache_hits", "num_preemptions")
        before = servers.counters(self._url, *names)
        play(tasks)
        asked, hits, preemptions = (b - a for a, b in zip(before, servers.counters(self._url, *names), strict=True))
        times = [float(word) for word in pathlib.Path(tasks[0]["clock"]).read_text().split()]
        self._trial.require(len(times) == 2 * GROUP * len(tasks), f"{client} has finished {len(times) // 2} rollouts")
        played = Played(max(times) - min(times), asked, hits, asked - hits, preemptions)
        self._trial.note(**{client: dataclasses.asdict(played)})
        self._trial.show(
            f"{client:14} {played.seconds:5.1f} s; computed {played.computed_tokens:,} of {asked:,} prompt tokens, "
            f"{preemptions} preemptions"
        )
        return played.seconds


def on_vllm(trial: Trial) -> None:
    name = trial.pick(tiny="Qwen3-0.6B", small="Qwen3-1.7B", large="Qwen3-4B")
    batch = trial.pick(tiny=TINY, small=FULL, large=FULL)
    trial.note(model=name, batch=dataclasses.asdict(batch))
    model = models.write(trial, name, mean_tokens=batch.reply)
    clients = Clients(trial, batch, model, servers.vllm(trial, model, batch.cache))
    clients.warm_up()
    with trial.alone():
        to_free, to_best = clients.compare()
    trial.floor("loop without a limit / focus", 1 / to_free, "at least", 2)
    trial.floor("focus / loop with its best limit", to_best, "at most", 1.1)


def on_the_simulation(trial: Trial) -> None:
    """Predicts the counts and ratios of `on_vllm`. Its GPU and its tools are faster, so the seconds are not the same."""
    batch = trial.pick(tiny=TINY, small=FULL, large=FULL)
    # The simulated model has twice the size of the real one.
    batch = dataclasses.replace(batch, wait=2 * batch.wait / SIMULATED_SPEED)
    model = trial.folder / "tokenizer"
    words.tokenizer(1024).save_pretrained(model)
    url = servers.simulated(model, batch.cache, batch.reply, SIMULATED_SPEED)
    to_free, to_best = Clients(trial, batch, model, url).compare()
    trial.show(f"loop without a limit / focus {1 / to_free:.2f}; focus / loop with its best limit {to_best:.2f}")
