"""Compares focus with transformers on generated replies, for each published response template.

Usage: compare.py PROGRAM FILE... PROGRAM is built from main.go. Each file has templates by their names.
"""

import collections
import json
import random
import subprocess
import sys
from pathlib import Path
from typing import Any

import regex
from replies import TOOLS, Json, Writer
from transformers.utils.chat_parsing import ResponseParser
from transformers.utils.chat_parsing.response_templates import load_response_template

PROMPTS, REPLIES = 10, 110  # for each template, and for each prompt
LEAST_EQUAL = 500


class Oracle(ResponseParser):  # type: ignore[misc]
    """Also notes the field whose closing marker the reply lacks."""

    unclosed = ""

    def _scan(self, watch: list[Any], eos: bool) -> Any:
        best, hold = super()._scan(watch, eos)
        if eos and best is None and watch and self._current != self._implicit_name:
            self.unclosed = self._current
        return best, hold


def expected(template: Any, prompt: str, text: str, tools: list[Json]) -> Json | str:
    """Returns the message of transformers, or why the reply is a mistake of the model."""
    parser = Oracle(template, prefix=prompt, tools=tools)
    try:
        parser.feed(text)
        message, _ = parser.finalize()
    except (ValueError, KeyError):
        return "transformers raises"
    if tools and parser.unclosed not in ("", "content"):
        return "not closed"
    calls = [call for item in message.get("tool_calls", []) for call in (item if isinstance(item, list) else [item])]
    functions = [call.get("function", call) if isinstance(call, dict) else None for call in calls]
    if not all(isinstance(f, dict) and f.get("name") and isinstance(f.get("arguments", {}), dict) for f in functions):
        return "not a call"
    return {
        "reasoning": message.get("reasoning_content", message.get("thinking", "")).strip(" \t\r\n"),
        "content": message.get("content", ""),
        "calls": [[f["name"], f.get("arguments", {})] for f in functions if f],
        "mistake": "",
    }


def typed(value: Any) -> Any:
    """Tells True from 1, but not 1.0 from 1."""
    if isinstance(value, dict):
        return {key: typed(item) for key, item in value.items()}
    if isinstance(value, list):
        return [typed(item) for item in value]
    return value, isinstance(value, bool)


def verdict(want: Json | str, got: Json) -> str:
    if isinstance(want, str):
        return "mistake" if got["mistake"] else "different"
    if typed(want) == typed(got):
        return "equal"
    is_empty = not want["content"] and not want["calls"] and "outside of an answer" in got["mistake"]
    return "mistake" if is_empty or "twice" in got["mistake"] else "different"


def ask(program: str, questions: list[Json]) -> list[Any]:
    lines = "".join(json.dumps(question) + "\n" for question in questions)
    out = subprocess.run([program], input=lines.encode(), stdout=subprocess.PIPE, check=True).stdout
    return [json.loads(line) for line in out.splitlines()]


def compare_replies(program: str, name: str, template: Json) -> bool:
    writer = Writer(template, random.Random(name))
    tools = TOOLS if "tool_calls" in template["fields"] else []
    shared = {"Template": json.dumps(template), "Tools": tools}
    questions: list[Json] = [
        shared | {"Prompt": writer.prompt(), "Texts": [writer.reply() for _ in range(REPLIES)]} for _ in range(PROMPTS)
    ]
    loaded = load_response_template(template)
    counts: collections.Counter[str] = collections.Counter()
    for question, answers in zip(questions, ask(program, questions), strict=True):
        assert not isinstance(answers, str), f"{name}: {answers}"
        for text, got in zip(question["Texts"], answers, strict=True):
            want = expected(loaded, question["Prompt"], text, tools)
            result = verdict(want, got)
            counts[result] += 1
            counts["with calls"] += result == "equal" and bool(got["calls"])
            if result == "different" and counts[result] <= 2:
                print(f"  prompt {question['Prompt']!r}\n  reply {text!r}\n  want {want!r}\n  got  {got!r}")
    print(name, dict(sorted(counts.items())), flush=True)
    return not counts["different"] and counts["equal"] >= LEAST_EQUAL and (counts["with calls"] >= 50 or not tools)


ATOMS = [
    *"ab.^${",
    *("\\" + letter for letter in "wWsSdDbBZAn"),
    *("[^a]", r"[a-b\d]", "[]a]", r"[^\s\]]", r"\xe9", "(?<=a)", r"(?<!\w)", "a{,2}"),
]
CHARACTERS = "aaabb_1 \n]{é٣²\u0301\u200d\u2160\u24b6\x1c\x85\xa0\u200b\u3000"


def pattern(rng: random.Random, depth: int) -> str:
    parts = []
    for _ in range(rng.randint(1, 3)):
        atom = rng.choice(ATOMS)
        if depth and rng.random() < 0.4:
            opening = rng.choice(["(", "(?:", "(?=", "(?!", "(?P<x>", "(?P<y>"])
            atom = opening + "|".join(pattern(rng, depth - 1) for _ in range(rng.randint(1, 2))) + ")"
        parts.append(atom + rng.choice([*[""] * 10, "*", "+", "?", "*?", "+?", "??", "{2}", "{1,2}?"]))
    return "".join(parts)


def compare_patterns(program: str) -> bool:
    rng = random.Random(1)
    questions: list[Json] = [
        {"Pattern": pattern(rng, 2), "Texts": ["".join(rng.choices(CHARACTERS, k=n)) for n in (1, 3, 6, 12)]}
        for _ in range(3000)
    ]
    counts: collections.Counter[str] = collections.Counter()
    for question, answers in zip(questions, ask(program, questions), strict=True):
        if isinstance(answers, str):
            counts["refused"] += 1
            continue
        compiled = regex.compile(question["Pattern"], regex.DOTALL)
        for text, got in zip(question["Texts"], answers, strict=True):
            found = [compiled.match(text, pos) for pos in range(len(text) + 1)]
            want = [m and [m[0], {k: v for k, v in m.groupdict().items() if v is not None} or None] for m in found]
            counts["equal" if got == want else "different"] += 1
            if got != want and counts["different"] <= 5:
                print(f"  pattern {question['Pattern']!r}\n  text {text!r}\n  want {want!r}\n  got  {got!r}")
    print("patterns", dict(counts), flush=True)
    return not counts["different"] and counts["equal"] >= 4000


def main(program: str, *files: str) -> int:
    templates = {name: template for file in files for name, template in json.loads(Path(file).read_text()).items()}
    results = [compare_patterns(program), *(compare_replies(program, *item) for item in templates.items())]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
