"""TRL's SFTTrainer puts its loss on each sampled reply once, after the text that the model saw."""

import itertools
import json
import pathlib
import tempfile
import unittest
from collections.abc import Callable
from typing import Any

import datasets
import scripted
import test_export
import trl
from focus_rollouts import Run
from transformers import AutoTokenizer
from trl.data_utils import prepare_multimodal_messages

focus: Callable[..., str] = test_export.focus
MODEL = test_export.ROOT / "policy/tinylm/model"
FILES = {"json": "sft.jsonl", "parquet": "sft.parquet"}
NOTES = {
    "tasks": {"count": 2},
    "env": {"kind": "notes", "limits": {"round_calls": 2}},
    "policy": "tinylm",
    "search": {"size": 2},
}
SUMMARIZE = {"kind": "summarize", "trigger": "state_counter"}
TOOLS = '''
class Tools:
    def reset(self, **row):
        pass

    def add(self, n: int) -> str:
        """Adds."""
        return "1"
'''


class Targets(unittest.TestCase):
    def setUp(self) -> None:
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def play(self, job: dict[str, Any]) -> pathlib.Path:
        (self.dir / "job.yaml").write_text(json.dumps(job))
        focus("run", self.dir / "job.yaml", "--out", self.dir / "run")
        return self.dir / "run"

    def load(self, run: pathlib.Path, kind: str, *flags: str, **options: Any) -> Any:
        file = self.dir / FILES[kind]
        focus("export", run, "--keep-truncated", "--out", file, *flags)
        return datasets.load_dataset(
            kind, data_files=str(file), split="train", cache_dir=tempfile.mkdtemp(dir=self.dir), **options
        )

    def check(self, run: pathlib.Path, *flags: str) -> None:
        """Compares the ids up to the end of each stretch of loss with those up to the end of each sampled reply."""
        sampled = {}
        for row in Run(run).rows():
            for turn in json.loads(row["info"])["turns"]:
                if turn.get("action") == "token_chunk":
                    continue  # a later segment ends the reply
                if "fold" not in turn or ("--notes" in flags and turn["fold"]["accepted"]):
                    sampled[turn["seed"]] = row["token_ids"][: turn["at"] + turn["n"]]
        for kind in FILES:
            data = self.load(run, kind, *flags)
            self.assertIn("completion", data.column_names)
            args = trl.SFTConfig(
                str(self.dir), use_cpu=True, bf16=False, max_length=None, report_to=[], assistant_only_loss=True
            )
            trainer = trl.SFTTrainer(str(MODEL), args=args, train_dataset=data)
            trained = []
            for row in trainer.train_dataset:
                labels = trainer.data_collator([row])["labels"][0].tolist()
                ends = [
                    i + 1
                    for i, (label, after) in enumerate(itertools.pairwise([*labels, -100]))
                    if label != -100 and after == -100
                ]
                trained += [row["input_ids"][:end] for end in ends]
            decode = trainer.processing_class.decode
            # The parser trims replies, and the template ends one that was cut.
            got, want = (
                ["".join(decode(ids).removesuffix("<|im_end|>").split()) for ids in side]
                for side in (trained, sampled.values())
            )
            self.assertCountEqual(got, want)

    def test_kept_replies(self) -> None:
        self.check(
            self.play({**NOTES, "context": {"kind": "keep_recent", "keep": 2, "trigger": "state_counter"}}),
            "--keep-columns",
        )

    def test_notes(self) -> None:
        self.check(self.play({**NOTES, "context": SUMMARIZE}), "--notes")

    def test_segments_with_tools(self) -> None:
        self.check(
            self.play(
                {
                    **NOTES,
                    "context": [
                        {"kind": "segments", "tokens": 12},
                        {"kind": "keep_recent", "keep": 2, "trigger": "state_counter"},
                    ],
                }
            )
        )

    def test_notes_in_place(self) -> None:
        (self.dir / "tasks.jsonl").write_text(json.dumps({"prompt": "Add.", "answer": 1}))
        (self.dir / "tools.py").write_text(TOOLS)
        call = '<tool_call>{"name": "add", "arguments": {"n": 1}}</tool_call>'
        model = scripted.Model(AutoTokenizer.from_pretrained(MODEL), {"Add.": [call, call, "It is 1."]})
        run = self.play(
            {
                "tasks": "tasks.jsonl",
                "env": "tools.py",
                "reward": "number",
                "search": {"size": 1},
                "policy": {"kind": "vllm", "url": self.enterContext(model.served()), "tokenizer": str(MODEL)},
                "context": {
                    "kind": "summarize",
                    "in_place": True,
                    "keep_turns": 1,
                    "max_folds": 1,
                    "trigger": {"kind": "turns", "every": 2},
                },
            }
        )
        self.assertEqual([set(row["span_tag"]) for row in Run(run).rows()], [{"task", "fold"}, {"task"}])
        self.check(run)
        self.check(run, "--notes")

    def test_given_turns_of_a_release(self) -> None:
        self.check(test_export.ROOT / "cmd/testdata/released/0.3.0/training-starts/run")

    def test_branches_of_a_release(self) -> None:
        self.check(test_export.ROOT / "cmd/testdata/released/0.2.0/tree-folds/run")

    def test_no_picture_is_in_a_completion(self) -> None:
        for kind in FILES:
            for row in self.load(test_export.ROOT / "dataset/testdata/v5", kind):
                self.assertEqual(row["prompt"] + row["completion"], row["messages"])
                prepare_multimodal_messages(row["prompt"], row["images"])  # it raises unless their numbers agree
                self.assertEqual({part["type"] for m in row["completion"] for part in m["content"]}, {"text"})

    def test_the_first_lines_show_all_types(self) -> None:
        call = '<tool_call>{"name": "add", "arguments": {"n": 1}}</tool_call>'
        example = [{"role": "user", "content": "Hello."}, {"role": "assistant", "content": "Hello."}]
        tasks: list[dict[str, Any]] = [
            {"prompt": [*example, {"role": "user", "content": f"usual {n}"}], "answer": 1} for n in range(60)
        ]
        tasks += [
            {"prompt": "rare", "answer": 1.5},
            {"prompt": "usual", "answer": 1, "hard": True, "level": 3, "labels": [1]},
        ]
        (self.dir / "tasks.jsonl").write_text("\n".join(map(json.dumps, tasks)))
        (self.dir / "tools.py").write_text(TOOLS)
        (self.dir / "replies.yaml").write_text(
            json.dumps([{"prompt": "rare", "turns": [[call], ["1"]]}, {"prompt": "", "turns": [["1"], ["1"]]}])
        )
        policy = {"kind": "scripted", "path": "replies.yaml"}
        run = self.play(
            {
                "tasks": "tasks.jsonl",
                "env": "tools.py",
                "reward": "number",
                "policy": policy,
                "search": {"size": 1},
                "run": {"concurrency": 1},
            }
        )
        lines = self.load(run, "json", "--keep-columns", chunksize=4000).to_list()
        self.assertCountEqual(lines, self.load(run, "parquet", "--keep-columns").to_list())
        self.assertEqual([(line["level"], line["task_labels"]) for line in lines if line["hard"]], [(3, "[1]")])
