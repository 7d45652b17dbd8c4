"""The functions for trainers, with the classes of the trainers where a package has them.

Of verl, SkyRL and TRL, only the definitions that read our data are run, as they are in the installed package. To
import their modules would need ray, torch and vllm.
"""

import ast
import dataclasses
import importlib.util
import inspect
import pathlib
import re
import types
import typing
import unittest
import warnings
from unittest import mock

import numpy
import pydantic
import runs

from focus_rollouts import CreditWarning, Run, filled, info, trainable, trainers, weighted


def defined(package, file, names, **space):
    """Returns the definitions with these names in a file of an installed package."""
    folder = importlib.util.find_spec(package).submodule_search_locations[0]
    tree = ast.parse(pathlib.Path(folder, file).read_text())
    found = [node for node in ast.walk(tree) if isinstance(node, (ast.ClassDef, ast.FunctionDef)) and node.name in names]
    space |= vars(typing) | {"dataclass": dataclasses.dataclass, "BaseModel": pydantic.BaseModel}
    exec(compile(ast.Module(found, []), file, "exec"), space)
    return types.SimpleNamespace(**{name: space[name] for name in names})


def rows(run):
    return [row for row in Run(run).rows() if trainable(row)]


ANY_TORCH = types.SimpleNamespace(Tensor=object, tensor=numpy.array)


class RealClassTest(unittest.TestCase):
    def test_verl(self):
        theirs = defined("verl", "experimental/agent_loop/agent_loop.py", ["AgentLoopMetrics", "AgentLoopOutput"])
        for row in rows(runs.quickstart()):
            given = trainers.verl(row)
            out = theirs.AgentLoopOutput(**given)
            self.assertLessEqual(given.keys(), out.model_fields_set)  # it drops what it does not know
            self.assertEqual(out.prompt_ids + out.response_ids, row["token_ids"])
            self.assertEqual(len(out.response_ids), len(out.response_mask))
            self.assertEqual(len(out.response_ids), len(out.response_logprobs))
            self.assertEqual((out.reward_score, sum(out.response_mask)), (row["reward"], sum(row["loss_mask"])))

    def test_trl(self):
        theirs = defined("trl", "trainer/grpo_trainer.py", ["_generate"], copy=mock.MagicMock(), torch=mock.MagicMock(), is_conversational=lambda _: False)
        taken = rows(runs.quickstart())
        trainer = mock.MagicMock(tools=None, use_vllm=False, rollout_func=lambda prompts, trainer: trainers.trl(taken))
        prompts, completions, mask, _, logprobs, _, extra, *_ = theirs._generate(trainer, ["a prompt"] * len(taken))
        self.assertEqual([p + c for p, c in zip(prompts, completions)], [row["token_ids"] for row in taken])
        self.assertEqual([sum(m) for m in mask], [sum(row["loss_mask"]) for row in taken])
        self.assertEqual([len(p) for p in logprobs], [len(c) for c in completions])
        self.assertEqual(extra, {"reward": [row["reward"] for row in taken]})

    def test_skyrl(self):
        base = defined("skyrl", "train/generators/base.py", ["TrajectoryID", "GeneratorOutput"], torch=ANY_TORCH)
        names = ["validate_generator_output", "_validate_step_wise_fields", "_validate_per_token_side_channels"]
        space = {"GeneratorOutput": dict, "np": numpy, "logger": mock.Mock(), "SAMPLE_SUPPORT_FIELD": "rollout_sample_support"}
        checks = defined("skyrl", "train/utils/trainer_utils.py", names, **space)
        with mock.patch.dict("sys.modules", {"skyrl.train.generators.base": base}):
            for run, step_wise in ((runs.quickstart(), False), (runs.folded(), True)):
                taken = rows(run)
                out = trainers.skyrl(taken)
                checks.validate_generator_output(len(taken), out, step_wise=step_wise)
                self.assertLessEqual(out.keys(), base.GeneratorOutput.__required_keys__ | base.GeneratorOutput.__optional_keys__)
                self.assertEqual(len({t.to_string() for t in out["trajectory_ids"]}), len({row["rollout_id"] for row in taken}))

    def test_tinker(self):
        for run in (runs.quickstart(), runs.tree(), runs.folded()):
            for row in rows(run):
                datum = trainers.tinker(row)
                inputs = {name: value.to_numpy().tolist() for name, value in datum.loss_fn_inputs.items()}
                self.assertEqual(datum.model_input.to_ints() + inputs["target_tokens"][-1:], row["token_ids"])
                self.assertEqual({len(v) for v in inputs.values()}, {datum.model_input.length})
                self.assertAlmostEqual(sum(inputs["advantages"]), sum(weighted(row)), places=3)


class ShapeTest(unittest.TestCase):
    """Trainers without a package that could be installed here."""

    def test_slime(self):
        for run in (runs.quickstart(), runs.folded()):
            for row in rows(run):
                out = trainers.slime(row)
                self.assertEqual({len(out["loss_mask"]), len(out["rollout_log_probs"])}, {out["response_length"]})
                self.assertLess(out["rollout_id"], 2**63)
                self.assertIn(out["status"], ("completed", "truncated"))

    def test_prime_rl(self):
        for row in rows(runs.tree()):
            out = trainers.prime_rl(row, "calculator")
            self.assertEqual({len(out[k]) for k in ("mask", "logprobs", "temperatures", "advantages")}, {len(row["token_ids"])})
            self.assertEqual(sum(out["mask"]), sum(row["loss_mask"]))

    def test_prime_rl_gets_the_temperature_of_the_logprobs(self):
        taken = rows(runs.proposal("search/tree-grpo"))
        self.assertIn(None, [row["temperature"] for row in taken])
        self.assertEqual({t for row in taken for t in trainers.prime_rl(row, "env")["temperatures"]}, {1})
        self.assertEqual(trainers.prime_rl(rows(runs.flaky("sampling.temperature=0.5"))[0], "env")["temperatures"][0], 0.5)
        raw = rows(runs.flaky("sampling.temperature=0.5", "policy.logprobs=raw"))[0]
        with self.assertRaisesRegex(ValueError, r"raw logprobs.*\[logprobs-raw\]"):
            trainers.prime_rl(raw, "env")
        raw = rows(runs.flaky("sampling.temperature=0.5", "policy.logprobs=raw", "warnings.logprobs-raw=show"))[0]
        with self.assertWarnsRegex(CreditWarning, "raw logprobs"):
            self.assertEqual(trainers.prime_rl(raw, "env")["temperatures"][0], 1)
        tempered = {**raw, "info": raw["info"].replace('"raw"', '"tempered"')}
        self.assertEqual(trainers.prime_rl(tempered, "env")["temperatures"][0], 0.5)

    def test_slime_advantages(self):
        taken = [row for group in Run(runs.flaky()).groups() for row in filled(group, 8)]
        _, got = trainers.slime_advantages(None, [types.SimpleNamespace(**trainers.slime(row)) for row in taken])
        self.assertEqual(got, [weighted(row)[-1] if trainable(row) else 0 for row in taken])
        with self.assertRaisesRegex(ValueError, "sample 0 has no single advantage"):
            trainers.slime_advantages(None, [types.SimpleNamespace(metadata={})])

    def test_cut_replies_are_marked(self):
        seen = set()
        with mock.patch.dict("sys.modules", torch=ANY_TORCH):
            for row in rows(runs.flaky(runs.SHORT)):
                marks = trainers.slime(row)["status"], trainers.nemo_rl(row, 0)["truncated"], trainers.verl(row)["extra_fields"]["truncated"]
                seen.add((info(row)["turns"][-1]["finish"], *marks))
        self.assertEqual(seen, {("length", "truncated", True, True), ("stop", "completed", False, False)})

    def test_nemo_rl(self):
        with mock.patch.dict("sys.modules", torch=ANY_TORCH):
            for row in rows(runs.quickstart()):
                log = trainers.nemo_rl(row, 3)["message_log"]
                self.assertEqual(trainers.nemo_rl(row, 3)["length"], row["sampled_mask"].index(1))
                self.assertEqual([i for part in log for i in part["token_ids"]], row["token_ids"])
                self.assertEqual([m for part in log for m in part["token_loss_mask"]], row["loss_mask"])
                for part in log:
                    self.assertEqual("generation_logprobs" in part, part["role"] == "assistant")
                    self.assertEqual(part["role"] == "assistant", any(part["token_loss_mask"]))

    def test_areal(self):
        with mock.patch.dict("sys.modules", torch=ANY_TORCH):
            for row in rows(runs.quickstart()):
                out = trainers.areal(row, {version: 7 for version in row["span_version"]})
                self.assertEqual({v.shape for k, v in out.items() if k != "rewards"}, {(1, len(row["token_ids"]))})
                self.assertEqual(out["versions"][0].tolist(), [7 if m else -1 for m in row["sampled_mask"]])


class ProgramTest(unittest.TestCase):
    def test_a_reply_that_the_program_did_not_use_leaves_its_rollout_in_the_group(self):
        first, *others = group = next(iter(Run(runs.quickstart()).groups()))
        unused = first | {"valid": 0, "is_last_row": 0, "loss_mask": [0] * len(first["loss_mask"]), "info": '{"invalid": "superseded"}'}
        used = first | {"row": 1}
        self.assertEqual(filled([unused, used, *others], len(group)), [first, *others])
        self.assertEqual(trainers.verl_session([unused, used, *others], 0, 0), [trainers.verl(first)])


class RefusedTest(unittest.TestCase):
    def test_rows_that_would_train_something_else(self):
        plain = rows(runs.quickstart())[0]
        fold = next(row for row in rows(runs.folded()) if not row["is_last_row"])
        for name, says, bad in [
            ("no rows", "there are no training sequences", []),
            ("rows are missing", "by position", rows(runs.flaky())),
            ("several rows", "several training sequences", [fold]),
            ("a tree", "wrong gradient", rows(runs.tree())),
            ("a proposal", "wrong gradient", [{**plain, "anchor_logprobs": plain["logprobs"]}]),
        ]:
            with self.subTest(name), self.assertRaisesRegex(ValueError, says):
                trainers.trl(bad)

    def test_a_short_last_group_can_only_go_on_in_another_process(self):
        first, second, *_ = Run(runs.quickstart()).groups()
        with self.assertRaisesRegex(ValueError, r"\[groups-uneven\]"):
            trainers.trl([*first, *second[:-1]])
        with mock.patch.dict("os.environ", WORLD_SIZE="2"), self.assertWarnsRegex(UserWarning, "by position"):
            trainers.trl([*first, *second[:-1]])

    def test_groups_whose_size_depends_on_their_rewards(self):
        groups = list(Run(runs.play("train/job", "tasks.count=16", "search.pilot=2")).groups())
        self.assertEqual({len(group) for group in groups}, {2, 8})
        with self.assertRaisesRegex(ValueError, "by position"):
            trainers.trl([row for group in groups if len(group) == 2 for row in group])
        self.assertEqual(len(trainers.trl([row for group in groups for row in filled(group, 8)])["prompt_ids"]), 16 * 8)
        with self.assertRaisesRegex(ValueError, "until_spread"):
            filled(max(groups, key=len), 4)

    def test_a_rollout_that_is_not_in_the_baseline(self):
        plain = rows(runs.quickstart())[0]
        for says, change in (("not the same as 0", {"reward": None}), ("not valid", {"valid": 0})):
            with self.subTest(says), self.assertRaisesRegex(ValueError, says):
                trainers.slime(plain | change)

    def test_every_row_of_a_tree(self):
        for job in ("search/vineppo", "search/spo-tree"):
            for row in rows(runs.play(job, "tasks.count=1")):
                with self.assertRaisesRegex(ValueError, "wrong gradient"):
                    trainers.slime(row)

    def test_credit_that_is_not_in_the_reward(self):
        for says, setting in (("overlong: soft", runs.SOFT), ("the advantage estimator drgrpo", "credit=drgrpo")):
            with self.subTest(says), self.assertRaisesRegex(ValueError, rf"{says}.*\[credit-lost\]"):
                trainers.verl(rows(runs.flaky(setting))[0])
        with warnings.catch_warnings(action="error", category=CreditWarning):
            trainers.verl(rows(runs.quickstart())[0])
            trainers.verl(rows(runs.flaky("credit=drgrpo", "warnings.credit-lost=ignore"))[0])
            trainers.slime(rows(runs.flaky(runs.SOFT))[0])  # slime_advantages gives it the advantages of focus
            trainers.verl(rows(runs.cut())[0])

    def test_a_reply_in_segments_is_not_cut(self):
        rows = [row for row in Run(runs.play("countdown")).rows() if row["stop_reason"] == "answered" and sum(row["sampled_mask"]) > 4]
        self.assertEqual({trainers.slime(row)["status"] for row in rows}, {"completed"})

    def test_a_row_that_prime_rl_would_cut(self):
        with self.assertRaisesRegex(ValueError, "raise its seq_len"):
            trainers.prime_rl(rows(runs.quickstart())[0], "env", seq_len=16)

    def test_each_function_is_short(self):
        for name in ("verl", "trl", "skyrl", "slime", "prime_rl", "nemo_rl", "areal", "tinker"):
            function = getattr(trainers, name)
            code = re.sub(r'(?s)""".*?"""', '""""""', inspect.getsource(function), count=1)
            self.assertLess(len(code.splitlines()), 15, name)


if __name__ == "__main__":
    unittest.main()
