"""Holds docs/essentials.md to the program. The stage `tutorial` runs the page's example."""

import ast
import importlib
import json
import pathlib
import re
import subprocess
import tempfile
import unittest
import warnings
from typing import Any

import runs
from focus_rollouts import Episode, Row, info, play, trainable
from focus_rollouts._running import _program

PAGE = (runs.REPOSITORY / "docs/essentials.md").read_text()
REWARD = 0.25
ONE_FOLD = {"kind": "summarize", "trigger": {"kind": "turns", "every": 2}, "max_folds": 1}
# For each default that the page gives as a value, a value that makes another job.
OTHER_VALUES = {
    "tasks.epochs": "2",
    "sampling.temperature": "0.5",
    "agent.max_steps": "15",
    "search.kind": "tree-grpo",
    "search.size": "7",
    "credit.kind": "grpo",
    "credit.overlong": "mask",
    "context.kind": "summarize",
    "context.guided": "true",
    "seed": "1",
}


def table(heading: str) -> dict[str, list[str]]:
    """Returns the other cells of each row under a heading, by the name in its first cell."""
    section = PAGE.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    rows = re.findall(r"^\| `([^`]+)` (\|.*)\|$", section, re.MULTILINE)
    return {name: [cell.strip() for cell in cells.split("|")[1:]] for name, cells in rows}


LIMITS = table("Limits on tokens")
DEFAULTS = {key: cells[0] for key, cells in (table("Keys") | LIMITS).items()}


def focus(*args: str | pathlib.Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run([_program.find(None), *args], capture_output=True, text=True, check=False)


def descriptions(schema: dict[str, Any], path: list[str]) -> list[str]:
    """Returns the description of a key in each kind that has it."""
    if not path:
        return [schema.get("description", "")]
    inner = [form.get("properties", {}).get(path[0]) for form in schema.get("anyOf", [schema])]
    return [text for key in inner if key for text in descriptions(key, path[1:])]


def words(text: str) -> set[str]:
    return set(re.findall(r"\w+", text.lower()))


class NamesTest(unittest.TestCase):
    def test_each_key_exists_and_has_the_default_that_the_program_describes(self) -> None:
        schema = json.loads(focus("schema").stdout)
        self.assertGreater(len(DEFAULTS), 20)
        for key, default in DEFAULTS.items():
            texts = descriptions(schema, key.split("."))
            self.assertTrue(texts, key)
            if key in OTHER_VALUES:
                continue
            if key.endswith(".kind"):
                texts = descriptions(schema, key.split(".")[:1])
            said = [re.sub(r"^.*?(?=Default|Required|$)", "", text, count=1) for text in texts]
            self.assertTrue(any(words(default) <= words(text) for text in said), (key, default, said))

    def test_a_run_resumes_with_each_default_written_out_and_with_no_other_value(self) -> None:
        values = {key: default.strip("`") for key, default in DEFAULTS.items() if default.startswith("`")}
        self.assertEqual(values.keys(), OTHER_VALUES.keys())
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "job.yaml").write_text("{env: countdown, tasks: {count: 1}, policy: local}")
        guided = {"context.guided": values.pop("context.guided")}  # only `summarize` has this key
        for out, base, defaults in ("plain", [], values), ("folded", ["--set=context=summarize"], guided):
            run = ["run", str(folder / "job.yaml"), f"--out={folder / out}", *base]
            self.assertEqual(focus(*run).returncode, 0)
            same = focus(*run, "--resume", *(f"--set={key}={value}" for key, value in defaults.items()))
            self.assertEqual(same.returncode, 0, same.stderr)
            for key in defaults:
                other = focus(*run, "--resume", f"--set={key}={OTHER_VALUES[key]}")
                self.assertRegex(other.stderr, rf"{key.split('.')[0]}\S* was .* and is now", key)

    def test_each_command_has_its_flags(self) -> None:
        commands = table("Commands")
        self.assertEqual(len(commands), 5)
        for line, [meaning] in commands.items():
            command = [word for word in line.split() if word.islower()]
            usage = focus(*command[1:], "--help").stdout
            self.assertIn(f"Usage:\n  {' '.join(command)} ", usage)
            for flag in re.findall(r"`(--\w+)`", meaning):
                self.assertRegex(usage.partition("Flags:")[2], rf" {flag}( |\[=)")

    def test_each_name_is_in_its_module(self) -> None:
        names = table("Python names")
        self.assertEqual(len(names), 6)
        for name, (cell, _) in names.items():
            module = cell.strip("`")
            if ".plugins." not in module:
                self.assertIn(name, importlib.import_module(module).__all__)
                continue
            # A plug-in cannot be imported without its trainer.
            source = runs.REPOSITORY / "python" / (module.replace(".", "/") + ".py")
            classes = [node.name for node in ast.parse(source.read_text()).body if isinstance(node, ast.ClassDef)]
            self.assertIn(name, classes)


def constant(episode: Episode) -> float:
    return REWARD


def sampled(rows: list[Row]) -> int:
    return sum(sum(row["loss_mask"]) for row in rows)


def reply_lengths(row: Row) -> list[int]:
    return [turn["n"] for turn in info(row)["turns"]]


class LimitsTest(unittest.TestCase):
    """Each test runs a rollout into a limit. Without one, the rollout makes two tool calls and then answers."""

    def rollout(self, keys: dict[str, Any]) -> list[Row]:
        job: dict[str, Any] = {"env": "notes", "tasks": {"count": 1, "offset": 2}, "policy": "local"}
        job |= {"search": {"size": 1}, "sampling": {"temperature": 0}, "reward": constant}
        job["warnings"] = {"env-reward-unused": "ignore"}
        out = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "run")
        with warnings.catch_warnings(action="ignore"):
            return list(play(job, set=keys, out=out, quiet=True).rows())

    def scored_and_trained(self, keys: dict[str, Any], stop: str, *, truncated: bool = True) -> list[Row]:
        rows = self.rollout(keys)
        for row in rows:
            got = row["stop_reason"], row["reward"], trainable(row), row["truncated"]
            self.assertEqual(got, (stop, REWARD, True, truncated))
        masked = self.rollout(keys | {"credit.overlong": "mask"})
        self.assertEqual({trainable(row) for row in masked}, {not truncated})
        return rows

    def stop_of(self, key: str) -> str:
        """Returns the stop reason that the page gives for a limit."""
        return str(re.findall(r"`(\w+)`", LIMITS[key][2])[0])

    def test_the_page_has_no_limit_without_a_test(self) -> None:
        agent = {f"agent.max_{name}tokens" for name in ("", "reply_", "response_", "rollout_")}
        self.assertEqual(LIMITS.keys(), agent | {"context.max_reply_tokens"})

    def test_a_last_reply_is_truncated(self) -> None:
        keys = {"env": "countdown", "agent.max_tokens": 2}
        [row] = self.scored_and_trained(keys, self.stop_of("agent.max_tokens"))
        self.assertEqual(reply_lengths(row), [2])

    def test_a_rollout_with_tools_goes_on_after_a_truncated_reply(self) -> None:
        [row] = self.scored_and_trained({"agent.max_tokens": 20}, "answered")
        self.assertIn("length", [turn["finish"] for turn in info(row)["turns"][:-1]])
        [row] = self.scored_and_trained({"agent.max_tokens": 16}, "parse_failures")
        self.assertEqual(reply_lengths(row), [16] * 3)

    def test_a_reply_in_segments_is_truncated(self) -> None:
        keys = {"env": "countdown", "context": {"kind": "segments", "tokens": 2}, "agent.max_tokens": 2}
        [row] = self.scored_and_trained(keys | {"agent.max_reply_tokens": 3}, self.stop_of("agent.max_tokens"))
        self.assertEqual(reply_lengths(row), [2, 1])

    def test_a_full_sequence_stops_the_rollout_or_is_folded(self) -> None:
        key = "agent.max_response_tokens"
        [row] = self.scored_and_trained({key: 70}, self.stop_of(key))
        self.assertLessEqual(len(row["token_ids"]) - row["prompt_len"], 70)
        self.assertLess(sampled([row]), 60)  # the tool results count too
        folded = self.rollout({key: 70, "context": "summarize", "agent.max_steps": 4})
        self.assertEqual([row["kind"] for row in folded[:3]], ["task", "fold", "task"])

    def test_a_rollout_spends_its_tokens_on_notes_too(self) -> None:
        key = "agent.max_rollout_tokens"
        rows = self.scored_and_trained({key: 110, "context": ONE_FOLD}, self.stop_of(key))
        self.assertIn("fold", [row["kind"] for row in rows])
        self.assertEqual(sampled(rows), 110)

    def test_shortened_notes_do_not_truncate_the_rollout(self) -> None:
        rows = self.scored_and_trained({"context": ONE_FOLD | {"max_reply_tokens": 3}}, "answered", truncated=False)
        notes = [turn for row in rows if row["kind"] == "fold" for turn in info(row)["turns"]]
        self.assertEqual([(turn["n"], turn["finish"]) for turn in notes], [(3, "length")])

    def test_notes_get_a_share_of_the_context_length(self) -> None:
        for guided, limit in (False, 2048 // 4), (True, 2048 // 8):
            rows = self.rollout({"context": ONE_FOLD | {"guided": guided}, "agent.max_tokens": 100})
            limits = {turn["max_tokens"] for row in rows for turn in info(row)["turns"]}
            self.assertEqual(limits, {100, limit})

    def test_a_full_context_stops_the_rollout(self) -> None:
        self.scored_and_trained({"policy.window": 240}, "context_full")
