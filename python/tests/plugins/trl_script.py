"""The tools, environments and rewards of a script for TRL, and both trainers with scripted replies."""

import asyncio
import collections
import copy
import datetime
import itertools
import math
import signal
import warnings
from typing import Literal
from unittest import mock

import scripted
import torch
from datasets import Dataset
from focus_rollouts import info, weighted
from focus_rollouts.groups import _rollouts
from focus_rollouts.plugins._player import Player
from focus_rollouts.plugins.trl import FocusTrainer
from plugged import PluginTest
from transformers import (
    PrinterCallback,
    Qwen3Config,
    Qwen3ForCausalLM,
)
from trl import GRPOConfig, GRPOTrainer, chat_template_utils
from trl_servers import generation_at

flat = torch.nn.utils.parameters_to_vector
torch.set_num_threads(1)


def call(name, arguments):
    return f'<tool_call>\n{{"name": "{name}", "arguments": {{{arguments}}}}}\n</tool_call>'


def double(n: int, unit: Literal["m", "µm"] | None = None) -> int:
    """Doubles a number.

    Args:
        n: The number's value.
        unit: Its unit.

    Returns:
        Twice "n".
    """
    signal.signal(signal.SIGUSR2, signal.SIG_DFL)  # only the main thread may
    asyncio.run(asyncio.sleep(0))  # no loop may be running
    if n == 13:
        raise ValueError("unlucky")
    return 2 * n


async def search(count: int):
    """Finds rows.

    Args:
        count: How many.
    """
    await asyncio.sleep(0)
    return [{"type": i} for i in range(count)]


class Counter:
    made = 0

    def __init__(self):
        Counter.made += 1

    def reset(self, day, prompt, system, choices):
        self.count, self.done = day.day, False
        return f" It is {self.count}."

    def add(self, n: int) -> int:
        """Adds.

        Args:
            n: A number.
        """
        self.count += n
        self.done = True  # TRL gives this name no meaning
        return self.count

    def close(self):
        """Ends."""
        self.count *= -1

    def get_reward(self):
        return self.count / 10


class Quiz:
    def reset(self, **_):
        pass

    async def get_reward(self):
        return 0.5


TWO, THREE, ADD = call("double", '"n": 2'), call("double", '"n": 3'), call("add", '"n": 1')
# Each prompt has four rollouts, each of which is a list of replies.
ANSWERS = {
    "First": [["4"], [" Four \n"], ["<think>\nHm.\n</think>\n\nfünf"], ["long" * 200]],
    "Second": [["No score"], [""], ["abc"], ["<think>open"]],
    "Alike <think>": [["same"]] * 4,
    "Fourth": [["a"], ["bb"], ["ccc"], [call("f", "")]],
}
CALLS = {
    "First": [
        ["4 "],
        ["<think>\nSo.\n</think>\n\n" + TWO, "And " + THREE, "6"],
        [TWO + "\n" + THREE, TWO, "Both"],
        [THREE, THREE, THREE],
    ],
    "Second": [
        [call("double", '"n": 13'), "Oh"],
        [call("double", '"n": "2"'), call("double", '"n": 2.5, "unit": 7'), "Odd"],
        [call("double", '"m": 2'), "Wrong"],
        [call("half", "") + "\n" + call("third", ""), "None"],
    ],
    "Third": [
        [call("search", '"count": 2'), "Found"],
        [call("search", '"count": 0'), "Empty"],
        [call("search", '"count": 50')],
        [TWO, "long" * 200],
    ],
    "Fourth": [
        ["<tool_call>\n{oops\n</tool_call>"],
        [TWO, "<tool_call>\n[\n</tool_call>"],
        ["<think>\n" + "hm" * 400],
        ["No score"],
    ],
}
MOVES = {
    prompt: [["Pass"], [ADD, ADD, "Twice"], [call("close", ""), "Closed"], [TWO, ADD, prompt]]
    for prompt in ("First", "Second")
}
ONE_GROUP = {"max_completion_length": 400, "gradient_accumulation_steps": 1, "max_steps": 1}


class Model(scripted.Model):
    """Gives the rollouts of a prompt in turn. The first reply tells which of them a conversation is."""

    def __init__(self, tokenizer, scripts):
        super().__init__(tokenizer, scripts)
        self.turns = {prompt: itertools.cycle(listed) for prompt, listed in scripts.items()}

    def reply(self, ids):
        return self.tokenizer.encode(self.say(self.tokenizer.decode(ids)) + "<|im_end|>", add_special_tokens=False)

    def say(self, text):
        prompt = next((prompt for prompt in self.scripts if prompt in text), None)
        said = [part.split("<|im_end|>")[0] for part in text.split("<|im_start|>assistant\n")[1:-1]]
        if prompt is None:
            return "This is a probe."
        return (
            next(replies for replies in self.scripts[prompt] if replies[0] == said[0])[len(said)]
            if said
            else next(self.turns[prompt])[0]
        )


class Forgetful(Model):
    """Doubles until it has 8 or 16. After a fold, only its notes have the last number."""

    def say(self, text):
        if "First" not in text:
            return "This is a probe."
        known = [n for n in (2, 4, 8, 16) if f"<tool_response>\n{n}\n" in text or f"I have {n}." in text]
        if not known:
            return next(self.turns["First"])[0]
        if "Take notes." in text:
            return f"I have {known[-1]}."
        return call("double", f'"n": {known[-1]}') if known[-1] < 8 else str(known[-1])


def rows_for(scripts):
    """focus would give the columns `system` and `choices` a meaning, and JSON has no date."""
    return [
        {
            "prompt": [{"role": "user", "content": prompt}],
            "day": datetime.date(2020, 1, day),
            "system": "Unused",
            "choices": [b"\xff"],
        }
        for day, prompt in enumerate(scripts, 1)
    ]


def short(completions, completion_ids, trainer_state, log_metric, log_extra, **_):
    asyncio.run(asyncio.sleep(0))
    log_metric("ids", sum(map(len, completion_ids)) / len(completion_ids))
    log_extra("last", [ids[-1] for ids in completion_ids])
    return [
        None if "No score" in str(one) else -len(ids) * (1 + trainer_state.global_step) / 1024
        for one, ids in zip(completions, completion_ids)
    ]


async def odd_days(completions, day, **_):
    return [len(str(one)) % 4 if when.day % 2 else None for one, when in zip(completions, day)]


class ScriptTest(PluginTest):
    maxDiff = None

    def setUp(self):
        super().setUp()
        self.tokenizer = scripted.tokenizer_with(chat_template_utils.qwen3_chat_template)
        self.groups, play = [], Player.play

        def watched(*args):
            groups, metrics = play(*args)
            self.groups += groups
            return groups, metrics

        self.enterContext(mock.patch.object(Player, "play", watched))
        self.enterContext(mock.patch("trl.trainer.grpo_trainer.print_prompt_completions_sample"))
        self.enterContext(warnings.catch_warnings())
        warnings.filterwarnings("error", ".*where GRPOTrainer has")

    def saved(self, kind, name):
        torch.manual_seed(0)
        sizes = {
            "hidden_size": 8,
            "intermediate_size": 8,
            "head_dim": 8,
            "num_hidden_layers": 1,
            "num_attention_heads": 1,
            "num_key_value_heads": 1,
        }
        kind(Qwen3Config(vocab_size=len(self.tokenizer), initializer_range=0.5, num_labels=1, **sizes)).save_pretrained(
            self.dir / name
        )
        self.tokenizer.save_pretrained(self.dir / name)
        return str(self.dir / name)

    def trainer(self, kind, rewards, rows, config, **more):
        usual = {
            "use_cpu": True,
            "bf16": False,
            "gradient_checkpointing": False,
            "report_to": "none",
            "disable_tqdm": True,
            "logging_steps": 1,
            "save_strategy": "no",
            "num_generations": 4,
            "per_device_train_batch_size": 4,
            "gradient_accumulation_steps": 2,
            "max_completion_length": 40,
            "max_steps": 2,
            "optim": "sgd",
            "learning_rate": 0.5,
            "vllm_importance_sampling_correction": False,
            "log_completions": True,
            "pad_to_multiple_of": None,
        }
        data = rows and Dataset.from_list(rows)
        trainer = kind(
            self.saved(Qwen3ForCausalLM, "model"),
            rewards,
            GRPOConfig(str(self.dir), **usual | config),
            data,
            data,
            **more,
        )
        trainer.remove_callback(PrinterCallback)
        return trainer

    def ours(self, model, *args, **more):
        trainer = self.trainer(FocusTrainer, *args, **more)
        trainer.use_vllm, trainer._sampler = True, None
        trainer.vllm_generation = generation_at(self.enterContext(model.served()))
        return trainer

    def theirs(self, model, *args, **more):
        """Returns a trainer whose rollouts begin as those that focus has played, in the same order."""
        begun = collections.deque(rows[0] for group in self.groups for rows in _rollouts(group))
        trainer = self.trainer(GRPOTrainer, *args, **more)

        def first_reply(prompt):
            row = begun.popleft()
            ids = list(row["token_ids"])
            self.assertEqual(self.tokenizer.decode(ids[: row["prompt_len"]]), self.tokenizer.decode(prompt))
            self.assertEqual(ids[: row["prompt_len"]], prompt)
            return ids[len(prompt) :][: info(row)["turns"][0]["n"]]

        trainer._generate_single_turn = lambda prompts, *_, **later: (
            list(map(model.reply if later else first_reply, prompts)),
            None,
            None,
        )
        return trainer

    def train(self, trainer):
        """Returns the table of completions at each line of the log, and all that a reward function has got."""
        tables, got, log = [], [], trainer.log

        def spy(trainer_state, log_metric, log_extra, environments=None, **lists):
            self.assertIs(trainer_state, trainer.state)
            lists["environments"] = [vars(one) for one in environments] if environments else lists["prompts"]
            got.extend(repr(sorted(zip(lists, values))) for values in zip(*lists.values(), strict=True))
            return [None] * len(lists["prompts"])

        trainer.reward_funcs.append(spy)
        trainer.reward_func_names.append("spy")
        trainer.reward_processing_classes.append(None)
        trainer.reward_weights = torch.cat([trainer.reward_weights, torch.ones(1)])
        trainer.log = lambda *args: (tables.append(copy.deepcopy(trainer._logs)), log(*args))
        trainer.train()
        return tables, sorted(got)

    def assert_close(self, got, want, name=""):
        if isinstance(want, dict):
            self.assertEqual(got.keys(), want.keys(), name)
            for key in want:
                self.assert_close(got[key], want[key], f"{name} {key}")
        elif isinstance(want, (list, collections.deque)):
            self.assertEqual(len(got), len(want), f"{name}: {got} {want}")
            for i, pair in enumerate(zip(got, want)):
                self.assert_close(*pair, f"{name} {i}")
        elif isinstance(want, float):
            self.assertTrue(
                math.isclose(got, want, rel_tol=2e-5, abs_tol=2e-5) or math.isnan(got) and math.isnan(want),
                f"{name}: {got}, and TRL has {want}",
            )
        else:
            self.assertEqual(got, want, name)

    def assert_same_training(self, ours, theirs, but=()):
        def logged(trainer):
            left_out = ("focus/", "time", "per_second", *but)
            return [
                {name: value for name, value in line.items() if not any(part in name for part in left_out)}
                for line in trainer.state.log_history
            ]

        self.assert_close(logged(ours), logged(theirs))
        start = flat(Qwen3ForCausalLM.from_pretrained(self.dir / "model").parameters())
        got, want = (flat(trainer.model.parameters()) - start for trainer in (ours, theirs))
        self.assertLess(((got - want).norm() / want.norm()).item(), 1e-4)

    def assert_loss_got_the_last_group(self, trainer):
        got = [
            value for part in trainer._buffered_inputs[0] for value in part["advantages"].flatten().tolist() if value
        ]
        self.assert_close(sorted(got), sorted(value for row in self.groups[-1] for value in weighted(row) if value))

    def compare(self, scripts, rewards, config, rows=None, **more):
        self.groups.clear()
        model, rows = Model(self.tokenizer, scripts), rows or rows_for(scripts)
        ours = self.ours(model, list(rewards), rows, config, **more)
        with mock.patch.object(ours, "_packed_pass", wraps=ours._packed_pass) as packs:
            got = self.train(ours)
        theirs = self.theirs(model, list(rewards), rows, config, **more)
        self.assert_close(list(got), list(self.train(theirs)))
        self.assert_same_training(ours, theirs, but=["entropy"] if packs.called else [])
        # The entropy is a mean over passes, between which packing moves rows.
        entropies = [
            [value for line in one.state.log_history for name, value in line.items() if "entropy" in name]
            for one in (ours, theirs)
        ]
        torch.testing.assert_close(*entropies, rtol=0.01, atol=0)
