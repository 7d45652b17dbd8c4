"""What `FocusTrainer` adds to a script for TRL, and what it refuses."""

import itertools
import pathlib
import random
import warnings
from unittest import mock

import numpy
import torch
from accelerate import ParallelismConfig
from datasets import Dataset
from focus_rollouts import Episode, JobError
from focus_rollouts.plugins._samples import Sample
from focus_rollouts.plugins.trl import FocusTrainer
from trl_script import (
    ANSWERS,
    MOVES,
    ONE_GROUP,
    THREE,
    TWO,
    Counter,
    Model,
    Quiz,
    ScriptTest,
    call,
    double,
    rows_for,
    short,
)


class FocusTrainerTest(ScriptTest):
    def test_a_search_reads_the_rewards(self):
        seen = []

        async def search(t):
            seen.extend(path[-1].reward for path in await t.expand([t.root] * 4))

        def length(completions, **_):
            return [len(messages[0]["content"]) for messages in completions]

        model = Model(self.tokenizer, {"First": [["a"], ["bb"], ["ccc"], ["dddd"]]})
        shown = ["warnings.reward-alone=show"]  # by default it stops the job
        trainer = self.ours(model, length, rows_for(["First"]), ONE_GROUP, search=search, set=shown)
        trainer.train()
        self.assertEqual(sorted(seen[-4:]), [1, 2, 3, 4])
        (warnings,) = pathlib.Path(trainer.args.output_dir).rglob("warnings.json")
        self.assertRegex(warnings.read_text(), "got one rollout alone.*reward.compares")
        with self.assertRaisesRegex(JobError, "may compare the rollouts"):
            self.ours(
                model, length, rows_for(["First"]), ONE_GROUP, search=search, set=["reward.compares=true"]
            ).train()

    def test_an_empty_cell_that_replaces_a_default_is_named(self):
        def weighed(completions, bonus=5, hint=None, **_):
            return [float(one is None) for one in bonus]

        rows = Dataset.from_list([{**row, "bonus": None, "hint": None} for row in rows_for(["First"])])
        trainer = self.ours(Model(self.tokenizer, {"First": [["a"]] * 4}), weighed, rows, ONE_GROUP)
        trainer.train()
        (told,) = pathlib.Path(trainer.args.output_dir).rglob("warnings.json")
        self.assertRegex(told.read_text(), "weighed gets None for an empty cell of the column bonus")
        self.assertNotIn("column hint", told.read_text())

    def test_each_branch_of_a_tree_has_its_own_environment(self):
        class Copied(Counter):
            branching = "copy"

        class Adding(Model):
            numbers = itertools.count(1)

            def say(self, text):
                return (
                    call("add", f'"n": {next(self.numbers)}')
                    if "First" in text and text.count("<tool_response>") < 2
                    else "This is all."
                )

        def agrees(completions, environments, **_):
            added = [
                sum(one["function"]["arguments"]["n"] for m in messages for one in m.get("tool_calls", ()))
                for messages in completions
            ]
            return [
                one.count == 1 + n == int(messages[-2]["content"])
                for one, n, messages in zip(environments, added, completions)
            ]

        def typed(episode: Episode):
            return episode.env.count == 1 + sum(one.arguments["n"] for one in episode.calls)

        async def of_group(episodes: list[Episode]):
            return [{"score": e.answer == "This is all." and e.row == rows_for(["First"])[0]} for e in episodes]

        config = ONE_GROUP | {"num_generations": 6, "per_device_train_batch_size": 6}  # as many rows as a tree has
        for kind in (Counter, Copied):
            trainer = self.ours(
                Adding(self.tokenizer, {}),
                [agrees, typed, of_group],
                rows_for(["First"]),
                config,
                environment_factory=kind,
                search="tree-grpo",
            )
            trainer.train()
            logged = trainer.state.log_history[0]
            self.assertTrue(any(row["sampled_mask"] != row["loss_mask"] for row in self.groups[-1]))
            self.assertEqual(
                (logged["rewards/agrees/mean"], logged["tools/call_frequency"], logged["focus/rollouts_failed"]),
                (1, 2, 0),
            )
            self.assertEqual((logged["rewards/typed/mean"], logged["rewards/of_group/mean"]), (1, 1))
            self.assertGreater(logged["grad_norm"], 0)
            self.assert_loss_got_the_last_group(trainer)

    def test_a_tool_of_the_context_and_a_credit_for_each_turn(self):
        def by_turn(rollouts):
            return [list(range(1, len(one.turns) + 1)) for one in rollouts]

        stored = call("stored", "")
        model = Model(
            self.tokenizer,
            {
                "First": [
                    [THREE + "\n" + stored, TWO, "Mixed"],
                    [stored + ("\n" + stored) * 7],
                    [TWO, stored, "Apart"],
                    ["None"],
                ]
            },
        )
        trainer = self.ours(
            model,
            short,
            rows_for(["First"]),
            ONE_GROUP | {"max_completion_length": 600},
            tools=[double],
            context="workspace",
            credit=by_turn,
        )
        trainer.train()
        doubled = {
            messages[-1]["content"]: [m["content"][:7] for m in messages if m.get("name") == "double"]
            for messages in trainer._logs["completion"]
        }
        self.assertEqual(doubled, {"Mixed": ["Not run", "4"], "": [], "Apart": ["4"], "None": []})
        self.assert_loss_got_the_last_group(trainer)

    def test_each_rank_gets_its_own_rollouts(self):
        trainer = self.trainer(FocusTrainer, short, rows_for(ANSWERS), {})
        samples = [Sample([1], [2], [1], [0.0], [float(n)], 1.0, number=n) for n in range(8)]
        trainer.accelerator = mock.Mock(num_processes=2, device=torch.device("cpu"))
        plan = trainer._plan(samples, [[3, 1, 0, 2]] * 2, 2, 2)
        for steps, want in zip(plan, [[0, 1, 2, 3], [4, 5, 6, 7]], strict=True):
            self.assertCountEqual(
                [value for [one] in steps for value in trainer._inputs(one)["advantages"].tolist()], want
            )

    def test_an_environment_makes_up_its_tasks_and_the_credit_is_a_function(self):
        class Dice(Quiz):
            def reset(self, **_):
                return f"First {random.random()}"

        trainer = self.ours(
            Model(self.tokenizer, ANSWERS),
            None,
            None,
            {},
            environment_factory=Dice,
            credit=lambda rollouts: [3.0] * len(rollouts),
        )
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

        self.ours(
            Model(self.tokenizer, ANSWERS), None, rows_for(["First"]), ONE_GROUP, environment_factory=Named
        ).train()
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

        trainer = self.ours(
            Model(self.tokenizer, MOVES), interrupted, rows_for(MOVES), ONE_GROUP, environment_factory=Counter
        )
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
        self.assertEqual(list(row["token_ids"][: row["prompt_len"]]), self.tokenizer.encode("First"))

    def test_errors_of_the_script_end_the_training(self):
        rows = rows_for(ANSWERS)
        for kind, text, reward, tasks, more in [
            (ZeroDivisionError, "", lambda **_: 1 / 0, rows, {}),
            (ValueError, r"got 4 completions and returned \[1.0\]", lambda **_: [1], rows, {}),
            (TypeError, "reset.*'more'", None, [row | {"more": 1} for row in rows], {"environment_factory": Counter}),
            (
                ValueError,
                "is None, and environment_factory has only quiz",
                None,
                rows,
                {"environment_factory": {"quiz": Quiz}},
            ),
            (ValueError, "must have messages", short, [{"prompt": "First"}] * 2, {"tools": [double]}),
            (UserWarning, "where GRPOTrainer has", short, rows_for(["a <|im_end|>"] * 2), {"tools": [double]}),
        ]:
            with self.subTest(text), self.assertRaisesRegex(kind, text):
                self.ours(Model(self.tokenizer, ANSWERS), reward, tasks, {}, **more).train()

    def test_it_says_that_a_reward_gets_one_group(self):
        for config, times in ({}, 1), (ONE_GROUP, 0):
            with warnings.catch_warnings(record=True, action="always") as caught:
                self.trainer(FocusTrainer, short, rows_for(ANSWERS), config)
            self.assertEqual(sum("[reward-per-group]" in str(one.message) for one in caught), times)

    def test_refusals(self):
        for text, config, more in [
            ("the job has `reward`", {}, {"job": self.job}),
            ("the job has `reward` and `env`", {}, {"set": {"reward": [short], "env": "calculator"}}),
            ("tensor parallelism", {"parallelism_config": ParallelismConfig(tp_size=2)}, {}),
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
