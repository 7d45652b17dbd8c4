"""`GRPOTrainer` and `FocusTrainer` get the same arguments and the same replies, and must train alike."""

import asyncio
import collections
import copy
import datetime
import inspect
import itertools
import math
import random
import runpy
import signal
import warnings
from typing import Literal
from unittest import mock

import numpy
import scripted
import torch
from datasets import Dataset
from focus_rollouts import info, weighted
from focus_rollouts.groups import rollouts
from focus_rollouts.plugins._player import Player
from focus_rollouts.plugins._samples import Sample
from focus_rollouts.plugins.trl import FocusTrainer
from plugged import PluginTest
from tokenizers import processors
from transformers import (
    PrinterCallback,
    Qwen3Config,
    Qwen3ForCausalLM,
    Qwen3ForSequenceClassification,
)
from trl import GRPOConfig, GRPOTrainer, chat_template_utils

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
    "First": [["4 "], ["<think>\nSo.\n</think>\n\n" + TWO, "And " + THREE, "6"], [TWO + "\n" + THREE, TWO, "Both"], [THREE, THREE, THREE]],
    "Second": [[call("double", '"n": 13'), "Oh"], [call("double", '"n": "2"'), call("double", '"n": 2.5, "unit": 7'), "Odd"], [call("double", '"m": 2'), "Wrong"], [call("half", "") + "\n" + call("third", ""), "None"]],
    "Third": [[call("search", '"count": 2'), "Found"], [call("search", '"count": 0'), "Empty"], [call("search", '"count": 50')], [TWO, "long" * 200]],
    "Fourth": [["<tool_call>\n{oops\n</tool_call>"], [TWO, "<tool_call>\n[\n</tool_call>"], ["<think>\n" + "hm" * 400], ["No score"]],
}
MOVES = {prompt: [["Pass"], [ADD, ADD, "Twice"], [call("close", ""), "Closed"], [TWO, ADD, prompt]] for prompt in ("First", "Second")}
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
        return next(replies for replies in self.scripts[prompt] if replies[0] == said[0])[len(said)] if said else next(self.turns[prompt])[0]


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
        {"prompt": [{"role": "user", "content": prompt}], "day": datetime.date(2020, 1, day), "system": "Unused", "choices": [b"\xff"]}
        for day, prompt in enumerate(scripts, 1)
    ]


def short(completions, completion_ids, trainer_state, log_metric, log_extra, **_):
    asyncio.run(asyncio.sleep(0))
    log_metric("ids", sum(map(len, completion_ids)) / len(completion_ids))
    log_extra("last", [ids[-1] for ids in completion_ids])
    return [None if "No score" in str(one) else -len(ids) * (1 + trainer_state.global_step) / 1024 for one, ids in zip(completions, completion_ids)]


async def odd_days(completions, day, **_):
    return [len(str(one)) % 4 if when.day % 2 else None for one, when in zip(completions, day)]


class ParityTest(PluginTest):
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
        sizes = {"hidden_size": 8, "intermediate_size": 8, "head_dim": 8, "num_hidden_layers": 1, "num_attention_heads": 1, "num_key_value_heads": 1}
        kind(Qwen3Config(vocab_size=len(self.tokenizer), initializer_range=0.5, num_labels=1, **sizes)).save_pretrained(self.dir / name)
        self.tokenizer.save_pretrained(self.dir / name)
        return str(self.dir / name)

    def trainer(self, kind, rewards, rows, config, **more):
        usual = {
            "use_cpu": True, "bf16": False, "gradient_checkpointing": False, "report_to": "none", "disable_tqdm": True, "logging_steps": 1, "save_strategy": "no",
            "num_generations": 4, "per_device_train_batch_size": 4, "gradient_accumulation_steps": 2, "max_completion_length": 40, "max_steps": 2,
            "optim": "sgd", "learning_rate": 0.5, "vllm_importance_sampling_correction": False, "log_completions": True, "pad_to_multiple_of": None,
        }
        data = rows and Dataset.from_list(rows)
        trainer = kind(self.saved(Qwen3ForCausalLM, "model"), rewards, GRPOConfig(str(self.dir), **usual | config), data, data, **more)
        trainer.remove_callback(PrinterCallback)
        return trainer

    def ours(self, model, *args, **more):
        trainer = self.trainer(FocusTrainer, *args, **more)
        trainer.use_vllm, trainer._sampler = True, None
        trainer.vllm_generation = mock.Mock(**{"vllm_client.base_url": self.enterContext(model.served())})
        return trainer

    def theirs(self, model, *args, **more):
        """Returns a trainer whose rollouts begin as those that focus has played, in the same order."""
        begun = collections.deque(rows[0] for group in self.groups for rows in rollouts(group))
        trainer = self.trainer(GRPOTrainer, *args, **more)

        def first_reply(prompt):
            row = begun.popleft()
            self.assertEqual(self.tokenizer.decode(row["token_ids"][: row["prompt_len"]]), self.tokenizer.decode(prompt))
            self.assertEqual(row["token_ids"][: row["prompt_len"]], prompt)
            return row["token_ids"][len(prompt) :][: info(row)["turns"][0]["n"]]

        trainer._generate_single_turn = lambda prompts, *_, **later: (list(map(model.reply if later else first_reply, prompts)), None, None)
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
            self.assertTrue(math.isclose(got, want, rel_tol=2e-5, abs_tol=2e-5) or math.isnan(got) and math.isnan(want), f"{name}: {got}, and TRL has {want}")
        else:
            self.assertEqual(got, want, name)

    def assert_same_training(self, ours, theirs, but=()):
        def logged(trainer):
            left_out = ("focus/", "time", "per_second", *but)
            return [{name: value for name, value in line.items() if not any(part in name for part in left_out)} for line in trainer.state.log_history]

        self.assert_close(logged(ours), logged(theirs))
        start = flat(Qwen3ForCausalLM.from_pretrained(self.dir / "model").parameters())
        got, want = (flat(trainer.model.parameters()) - start for trainer in (ours, theirs))
        self.assertLess(((got - want).norm() / want.norm()).item(), 1e-4)

    def assert_loss_got_the_last_group(self, trainer):
        got = [value for part in trainer._buffered_inputs[0] for value in part["advantages"].flatten().tolist() if value]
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
        entropies = [[value for line in one.state.log_history for name, value in line.items() if "entropy" in name] for one in (ours, theirs)]
        torch.testing.assert_close(*entropies, rtol=0.01, atol=0)

    def test_the_signature(self):
        ours, theirs = ([(p.name, p.default, p.kind) for p in inspect.signature(kind).parameters.values()] for kind in (FocusTrainer, GRPOTrainer))
        self.assertEqual(ours[: len(theirs)], theirs)

    def test_a_single_turn(self):
        config = {"reward_weights": [0.5, 2], "beta": 0.1, "eval_strategy": "steps", "eval_steps": 2, "num_generations_eval": 2}
        self.compare(ANSWERS, [short, odd_days], config | {"chat_template_kwargs": {"enable_thinking": False, "reasoning_effort": "low"}})

    def test_plain_texts_and_a_reward_model_by_name(self):
        self.tokenizer.chat_template = None
        self.tokenizer.backend_tokenizer.post_processor = processors.TemplateProcessing("<|im_start|> $A", special_tokens=[("<|im_start|>", 257)])
        rows = [row | {"prompt": f" {prompt}<|im_end|>\n"} for row, prompt in zip(rows_for(ANSWERS), ANSWERS)]
        rows[0]["prompt"] = '[{"role": "user", "content": "First"}]'
        config = {"scale_rewards": "none", "loss_type": "bnpo", "mask_truncated_completions": True, "eval_strategy": "steps", "eval_steps": 2, "num_generations_eval": 1}
        self.compare(ANSWERS, [self.saved(Qwen3ForSequenceClassification, "judge"), short], config, rows)

    def test_gspo_off_policy_and_a_loaded_reward_model(self):
        judge = Qwen3ForSequenceClassification.from_pretrained(self.saved(Qwen3ForSequenceClassification, "judge"))
        config = {"importance_sampling_level": "sequence", "loss_type": "grpo", "epsilon": 3e-4, "steps_per_generation": 4, "scale_rewards": "batch"}
        self.compare(ANSWERS, [judge], config, reward_processing_classes=scripted.tokenizer_with(chat_template_utils.qwen2_5_chat_template))

    def test_rewards_that_are_normalised_first_and_a_template_that_opens_the_reasoning(self):
        chat_template_utils.add_response_schema(self.tokenizer)
        self.tokenizer.chat_template += "{{ '<think>\\n' if add_generation_prompt }}"
        self.compare(ANSWERS, [short, odd_days], {"multi_objective_aggregation": "normalize_then_sum", "reward_weights": [0.5, 2]})

    def test_tools(self):
        self.tokenizer.chat_template = chat_template_utils.qwen2_5_chat_template
        self.compare(CALLS, [short, odd_days], {"max_completion_length": 480, "max_tool_calling_iterations": 2}, tools=[search, double])

    def test_an_environment(self):
        Counter.made = 0
        scripts = MOVES | {"Second": [*CALLS["Fourth"][:3], CALLS["First"][1]]}
        self.compare(scripts, [short], {"max_completion_length": 400}, tools=[double], environment_factory=Counter)
        self.assertLessEqual(Counter.made, 2 * 8)

    def test_several_environments(self):
        scripts = MOVES | {"Second": ANSWERS["First"]}
        rows = [row | {"environment": name} for row, name in zip(rows_for(scripts), ("counter", "quiz"))]
        self.compare(scripts, [], {"max_completion_length": 400, "max_steps": 1}, rows, environment_factory={"counter": Counter, "quiz": Quiz})

    def test_the_metrics_of_a_job_file(self):
        code = "def length(completion_ids, **_):\n    return [len(ids) for ids in completion_ids]\n"
        code += "class Tools:\n    def reset(self, **_): pass\n    def double(self, n: int):\n        'Doubles.\\n\\nArgs:\\n    n: It.'\n        return 1 // (n - 3)\n"
        (self.dir / "reward.py").write_text(code)
        own = runpy.run_path(self.dir / "reward.py")
        model = Model(self.tokenizer, {"First": [["4"], [TWO, TWO, "a"], [THREE, "b"], ["long" * 200]], "Second": [["same"]]})
        rows, config = [{"prompt": row["prompt"]} for row in rows_for(model.scripts)], {"max_completion_length": 400, "max_steps": 1}
        ours = self.ours(model, None, rows, config, job=self.job, set=[f"env={self.dir / 'reward.py'}", "python.workers=1", "policy.history=keep"])
        ours.train()
        theirs = self.theirs(model, own["length"], rows, config, environment_factory=own["Tools"])
        theirs.train()
        self.assert_same_training(ours, theirs, but=["entropy"])  # a mean over passes, whose rows differ

    def test_folds_change_no_reward(self):
        model = Forgetful(self.tokenizer, {"First": [[call("double", f'"n": {n}')] for n in (1, 2, 4, 8)]})
        args = rows_for(model.scripts), {"max_completion_length": 900, "gradient_accumulation_steps": 1, "max_steps": 1}
        context = {"kind": "summarize", "in_place": True, "trigger": {"kind": "turns", "every": 1}, "instruction": "Take notes.", "max_reply_tokens": 50}
        ours = self.ours(model, [odd_days, short], *args, tools=[double], context=context)
        got = self.train(ours)
        self.assert_folded_in_place(self.rows())
        theirs = self.theirs(model, [odd_days, short], *args, tools=[double])
        self.assert_close(list(got), list(self.train(theirs)))
        for name in ("num_tokens", "completions/mean_length", "tools/call_frequency"):
            self.assertEqual(ours.state.log_history[0][name], theirs.state.log_history[0][name], name)

    def test_each_branch_of_a_tree_has_its_own_environment(self):
        class Copied(Counter):
            branching = "copy"

        class Adding(Model):
            numbers = itertools.count(1)

            def say(self, text):
                return call("add", f'"n": {next(self.numbers)}') if "First" in text and text.count("<tool_response>") < 2 else "This is all."

        def agrees(completions, environments, **_):
            added = [sum(one["function"]["arguments"]["n"] for m in messages for one in m.get("tool_calls", ())) for messages in completions]
            return [one.count == 1 + n == int(messages[-2]["content"]) for one, n, messages in zip(environments, added, completions)]

        config = ONE_GROUP | {"num_generations": 6, "per_device_train_batch_size": 6}  # as many rows as a tree has
        for kind in (Counter, Copied):
            trainer = self.ours(Adding(self.tokenizer, {}), agrees, rows_for(["First"]), config, environment_factory=kind, search="tree-grpo")
            trainer.train()
            logged = trainer.state.log_history[0]
            self.assertTrue(any(row["sampled_mask"] != row["loss_mask"] for row in self.groups[-1]))
            self.assertEqual((logged["rewards/agrees/mean"], logged["tools/call_frequency"], logged["focus/rollouts_failed"]), (1, 2, 0))
            self.assertGreater(logged["grad_norm"], 0)
            self.assert_loss_got_the_last_group(trainer)

    def test_a_tool_of_the_context_and_a_credit_for_each_turn(self):
        def by_turn(rollouts):
            return [list(range(1, len(one.turns) + 1)) for one in rollouts]

        stored = call("stored", "")
        model = Model(self.tokenizer, {"First": [[THREE + "\n" + stored, TWO, "Mixed"], [stored + ("\n" + stored) * 7], [TWO, stored, "Apart"], ["None"]]})
        trainer = self.ours(model, short, rows_for(["First"]), ONE_GROUP | {"max_completion_length": 600}, tools=[double], context="workspace", credit=by_turn)
        trainer.train()
        doubled = {messages[-1]["content"]: [m["content"][:7] for m in messages if m.get("name") == "double"] for messages in trainer._logs["completion"]}
        self.assertEqual(doubled, {"Mixed": ["Not run", "4"], "": [], "Apart": ["4"], "None": []})
        self.assert_loss_got_the_last_group(trainer)

    def test_each_rank_gets_its_own_rollouts(self):
        trainer = self.trainer(FocusTrainer, short, rows_for(ANSWERS), {})
        samples = [Sample([1], [2], [1], [0.0], [float(n)], 1.0) for n in range(8)]
        for rank, want in enumerate([[0, 1, 2, 3], [4, 5, 6, 7]]):
            trainer.accelerator = mock.Mock(num_processes=2, process_index=rank, device=torch.device("cpu"))
            self.assertCountEqual([value for [part] in trainer._deal(samples, 2, 2) for value in part["advantages"].tolist()], want)

    def test_an_environment_makes_up_its_tasks_and_the_credit_is_a_function(self):
        class Dice(Quiz):
            def reset(self, **_):
                return f"First {random.random()}"

        trainer = self.ours(Model(self.tokenizer, ANSWERS), None, None, {}, environment_factory=Dice, credit=lambda rollouts: [3.0] * len(rollouts))
        trainer.train()
        prompts = [{tuple(row["token_ids"][: row["prompt_len"]]) for row in group} for group in self.groups]
        self.assertEqual((list(map(len, prompts)), len(set.union(*prompts))), ([1] * 4, 4))
        self.assertEqual(set(trainer._logs["advantages"]), {3})

    def test_each_environment_gets_its_own_row_and_is_made_with_other_random_numbers(self):
        names = []

        class Named(Quiz):
            def __init__(self):
                names.extend([random.random(), numpy.random.random()])

            def reset(self, choices, **_):
                return f"{choices.pop()} {random.random()} {numpy.random.random()}"

        self.ours(Model(self.tokenizer, ANSWERS), None, rows_for(["First"]), ONE_GROUP, environment_factory=Named).train()
        self.assertCountEqual(names, set(names))
        self.assertEqual(len({tuple(row["token_ids"][: row["prompt_len"]]) for row in self.groups[0]}), 1)

    def test_a_tool_draws_other_numbers_in_the_next_epoch(self):
        rolls = set()

        def roll():
            """Rolls."""
            rolls.add(random.random())

        model = Model(self.tokenizer, {"First": [[call("roll", ""), "Done"]]})
        self.ours(model, short, rows_for(["First"]), ONE_GROUP | {"max_steps": 2}, tools=[roll]).train()
        self.assertEqual(len(rolls), 2)

    def test_the_model_does_not_read_an_outage(self):
        """Neither an address from the tool's description nor code without a file makes it the model's mistake."""
        calls = itertools.count()

        def fetch(url: str):
            """Reads a page of http://wiki.invalid:8080.

            Args:
                url: Its address.
            """
            if next(calls) == 0:
                raise ConnectionRefusedError(f"cannot connect to {url}")

        fetch.__code__ = fetch.__code__.replace(co_filename="<cell>")
        model = Model(self.tokenizer, {"First": [[call("fetch", '"url": "http://wiki.invalid:8080/a"'), "Done"]]})
        trainer = self.ours(model, short, rows_for(["First"]), ONE_GROUP, tools=[fetch])
        trainer.train()
        self.assertEqual([messages[1]["content"] for messages in trainer._logs["completion"]], ["None"] * 4)

    def test_an_interrupted_evaluation_leaves_no_rollout_to_the_next(self):
        calls = itertools.count()

        def interrupted(completions, **_):
            if next(calls) == 0:
                raise KeyboardInterrupt
            return [0] * len(completions)

        trainer = self.ours(Model(self.tokenizer, MOVES), interrupted, rows_for(MOVES), ONE_GROUP, environment_factory=Counter)
        self.addCleanup(trainer.close)
        with self.assertRaises(KeyboardInterrupt):
            trainer.evaluate()
        logged = trainer.evaluate(Dataset.from_list(rows_for(["First"])))
        self.assertAlmostEqual(logged["eval_reward"], (1 + 3 - 1 + 2) / 40)
        self.assertEqual(next(calls), 2)

    def test_evaluations_on_messages_and_on_plain_texts(self):
        trainer = self.ours(Model(self.tokenizer, ANSWERS), short, rows_for(["First"]), {})
        self.addCleanup(trainer.close)
        trainer.evaluate()
        trainer.evaluate(Dataset.from_list([{"prompt": "First"}]))
        row = self.groups[-1][0]
        self.assertEqual(row["token_ids"][: row["prompt_len"]], self.tokenizer.encode("First"))

    def test_errors_of_the_script_end_the_training(self):
        rows = rows_for(ANSWERS)
        for kind, text, reward, tasks, more in [
            (ZeroDivisionError, "", lambda **_: 1 / 0, rows, {}),
            (ValueError, r"got 4 completions and returned \[1.0\]", lambda **_: [1], rows, {}),
            (TypeError, "reset.*'more'", None, [row | {"more": 1} for row in rows], {"environment_factory": Counter}),
            (ValueError, "is None, and environment_factory has only quiz", None, rows, {"environment_factory": {"quiz": Quiz}}),
            (ValueError, "must have messages", short, [{"prompt": "First"}] * 2, {"tools": [double]}),
            (UserWarning, "where GRPOTrainer has", short, rows_for(["a <|im_end|>"] * 2), {"tools": [double]}),
        ]:
            with self.subTest(text), self.assertRaisesRegex(kind, text):
                self.ours(Model(self.tokenizer, ANSWERS), reward, tasks, {}, **more).train()

    def test_refusals(self):
        for text, config, more in [
            ("the job has `reward`", {}, {"job": self.job}),
            ("the job has `reward` and `env`", {}, {"set": {"reward": [short], "env": "calculator"}}),
            ("rollout_func", {}, {"rollout_func": print}),
            ("other machines", {}, {"workers": {"listen": "127.0.0.1:4222"}}),
            ("over the whole batch", {"scale_rewards": "batch"}, {"credit": "rloo"}),
            ("loss_type", {"loss_type": "grpo"}, {"context": "summarize"}),
        ]:
            with self.subTest(text), self.assertRaisesRegex(ValueError, text):
                self.trainer(FocusTrainer, short, rows_for(ANSWERS), config, **more)
        with self.assertRaisesRegex(ValueError, "Mine overrides _calculate_rewards"):
            self.trainer(type("Mine", (FocusTrainer,), {"_calculate_rewards": print}), short, rows_for(ANSWERS), {})
        with self.assertRaisesRegex(ValueError, "pass reward_funcs"):
            self.trainer(FocusTrainer, None, rows_for(ANSWERS), {})
