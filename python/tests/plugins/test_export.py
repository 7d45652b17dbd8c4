"""TRL's trainers read what focus export writes, and get the text that the model saw."""

import json
import math
import os
import pathlib
import subprocess
import tempfile
import unittest

import datasets
from focus_rollouts import Run
from transformers.image_utils import load_image
from trl import DPOConfig, DPOTrainer, SFTConfig, SFTTrainer
from trl.data_utils import prepare_multimodal_messages

ROOT = pathlib.Path(__file__).parents[3]


def focus(*args):
    return subprocess.run(
        [os.environ["FOCUS"], *map(str, args)], cwd=ROOT, check=True, capture_output=True, text=True
    ).stdout


class Export(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def trainer(self, run, kind):
        file = self.dir / ("sft.jsonl" if kind == "json" else "sft.parquet")
        focus("export", run, "--reward", ">0.5", "--out", file)
        data = datasets.load_dataset(kind, data_files=str(file), split="train", cache_dir=str(self.dir / run.name))
        args = SFTConfig(
            str(self.dir),
            use_cpu=True,
            bf16=False,
            max_steps=1,
            per_device_train_batch_size=1,
            max_length=None,
            report_to=[],
            save_strategy="no",
        )
        trainer = SFTTrainer(str(ROOT / "policy/tinylm/model"), args=args, train_dataset=data)
        rows = {
            row["rollout_id"]: row["token_ids"]
            for row in Run(run).rows()
            if (row["reward"] or 0) > 0.5 and not row["truncated"]
        }
        got = {row["rollout_id"]: row["input_ids"] for row in trainer.train_dataset}
        # The parser trims replies, and the template adds a newline.
        rows, got = (
            {name: trainer.processing_class.decode(ids).split() for name, ids in one.items()} for one in (rows, got)
        )
        self.assertTrue(got)
        self.assertEqual(got, rows)
        return trainer

    def test_both_files_have_the_text_of_the_run(self):
        focus("run", "examples/quickstart.yaml", "--out", self.dir / "run", "--set", "tasks.count=4")
        self.trainer(self.dir / "run", "json")
        self.assertGreater(self.trainer(self.dir / "run", "parquet").train().training_loss, 0)

    def both_files(self, run, form):
        loaded = []
        for kind, name in (("json", f"{form}.jsonl"), ("parquet", f"{form}.parquet")):
            focus("export", run, f"--{form}", "--out", self.dir / name)
            loaded.append(
                datasets.load_dataset(
                    kind, data_files=str(self.dir / name), split="train", cache_dir=str(self.dir / form)
                )
            )
        self.assertEqual(list(loaded[0]), list(loaded[1]))
        return loaded

    def test_steps_and_pairs_of_a_tree(self):
        run = self.dir / "run"
        tree = ("--set", "search={kind: spo-tree, widths: [2, 2, 2]}", "--set", "context={kind: segments, tokens: 16}")
        focus("run", "examples/quickstart.yaml", "--out", run, "--set", "tasks.count=4", *tree)
        for steps in self.both_files(run, "steps"):
            self.assertEqual(steps.features["prompt"].dtype, "string")
            self.assertEqual(
                [steps.features[name].feature.dtype for name in ("completions", "labels", "values")],
                ["string", "bool", "float64"],
            )
            self.assertEqual({label for row in steps for label in row["labels"]}, {False, True})

        args = DPOConfig(
            str(self.dir),
            use_cpu=True,
            bf16=False,
            max_steps=1,
            per_device_train_batch_size=1,
            max_length=None,
            report_to=[],
            save_strategy="no",
        )
        trainer = DPOTrainer(
            str(ROOT / "policy/tinylm/model"), args=args, train_dataset=self.both_files(run, "pairs")[0]
        )
        sampled = {row["rollout_id"]: row["token_ids"] for row in Run(run).rows()}
        for pair in trainer.train_dataset:
            for side, rollout in (("chosen_ids", "rollout_id"), ("rejected_ids", "rejected_rollout_id")):
                got, want = (
                    trainer.processing_class.decode(ids).split()
                    for ids in (pair["prompt_ids"] + pair[side], sampled[pair[rollout]])
                )
                self.assertEqual(got, want[: len(got)])
        before = next(trainer.model.parameters()).clone()
        # The model still equals its reference.
        self.assertAlmostEqual(trainer.train().training_loss, math.log(2), places=3)
        self.assertFalse(before.equal(next(trainer.model.parameters())))

    def test_trl_finds_each_picture_in_its_place(self):
        red, green, blue = (255, 0, 0), (0, 255, 0), (0, 0, 255)
        question = [("user", ["Süß: ", red, "what is this?"]), ("assistant", ["x"])]
        want = {
            "h-a": [*question, ("tool", [green]), ("assistant", ["y"])],
            "h-b": [*question, ("user", [blue]), ("assistant", ["y"])],
            "e-a": [("user", ["hello"]), ("assistant", ["x"])],
        }

        def shown(part):
            return part["text"] if part["type"] == "text" else load_image(part["image"]).getpixel((0, 0))

        for kind, name in (("json", "sft.jsonl"), ("parquet", "sft.parquet")):
            with self.subTest(kind):
                focus("export", "dataset/testdata/v5", "--out", self.dir / name)
                data = datasets.load_dataset(
                    kind, data_files=str(self.dir / name), split="train", cache_dir=str(self.dir / kind)
                )
                filled = {
                    row["rollout_id"]: prepare_multimodal_messages(row["messages"], row["images"]) for row in data
                }
                got = {
                    rollout: [(m["role"], [shown(part) for part in m["content"]]) for m in filled[rollout]]
                    for rollout in want
                }
                self.assertEqual(got, want)

    def test_older_formats_get_their_tools(self):
        for name in ("v2", "v3"):
            with self.subTest(name):
                self.trainer(ROOT / "cmd/testdata/released" / name, "json")
        first = json.loads(focus("export", "cmd/testdata/released/v1").splitlines()[0])  # its tokenizer is gone
        self.assertEqual([tool["function"]["name"] for tool in json.loads(first["tools"])], ["calculator", "submit"])

    def test_one_for_each_task_is_the_best(self):
        run = ROOT / "cmd/testdata/released/v3"
        best = {}
        for row in Run(run).rows():
            best[row["task_id"]] = max(row["reward"], best.get(row["task_id"], row["reward"]))
        lines = [json.loads(line) for line in focus("export", run, "--per-task", 1, "--keep-truncated").splitlines()]
        self.assertEqual(sorted((line["task_id"], line["reward"]) for line in lines), sorted(best.items()))

    def test_a_fold_begins_a_conversation(self):
        run = ROOT / "cmd/testdata/released/0.2.0/tree-folds/run"
        # Branches share whole rows. The seed of its last turn names such a row.
        rows = {json.loads(row["info"])["turns"][-1]["seed"]: row for row in Run(run).rows() if row["kind"] == "task"}
        want = [json.loads(row["messages"]) for row in rows.values()]
        lines = [json.loads(line) for line in focus("export", run, "--keep-truncated").splitlines()]
        self.assertCountEqual([line["messages"] for line in lines], want)
        self.assertGreater(len(lines), len({line["rollout_id"] for line in lines}))
