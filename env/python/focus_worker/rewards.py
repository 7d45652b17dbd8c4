"""Calls reward functions in the way that their trainer calls them."""

from __future__ import annotations

import ast
import json
import re
import types
from typing import Any

from . import swift
from .calls import Call, Unsupported
from .columns import with_images
from .files import Signature
from .parts import ASKED, parts_of
from .results import (
    NoScore,
    as_json,
    as_list,
    as_number,
    describe,
    split_agents,
    split_result,
    text_of,
)
from .trainers import (
    easyr1_input,
    easyr1_type,
    slime_sample,
    trainer_state,
    unknown_state,
    verl_extra_info,
)

Sample = dict[str, Any]  # as wire.md describes it
Named = dict[str, Any]


def words(text: str) -> list[str]:
    return text.split()


# Parameters that get the last message of the model, without its reasoning; everything after the prompt, as in verl;
# and the correct answer, if the row has no column of that name.
ANSWER_NAMES = words("""response reply completion output text prediction pred result candidate generation generated_text
    generated_answer model_response model_answer response_str response_text output_text""")
TEXT_NAMES = words("predict predict_str completion_str model_output llm_solution llm_output")
TRUTH_NAMES = words("""answer ground_truth solution label target gold reference expected truth gt ref y_true test_cases answer_key
    gold_answer reference_answer ref_answer expected_answer target_answer correct_answer true_answer gt_answer oracle_answer
    standard_answer ground_truth_answer gold_label expected_output expected_response reference_text reference_solution""")
STAND_INS = {"data_source", "extra_info", "info", "task"}  # verl or verifiers pass them also if the row has none
CONVENTIONS = words("plain trl verl verl-batch verifiers slime areal openrlhf rllm nemo-rl easyr1 swift")
# The first of these groups of parameters that a function has tells its convention; else the first two parameters do.
KNOWN = {
    "solution_strs ground_truths": "verl-batch",
    "solution_str": "verl",
    "prompt completions": "areal",
    "queries labels": "openrlhf",
}
KNOWN.update(completions="trl", environments="trl")
KNOWN["predicts ground_truths"] = "verl-batch"  # the first versions of EasyR1
BATCH_NAMES = {"completion_ids", "answers", "infos", "states", "tasks"}  # unless another parameter gets one reply
COLUMN_NAMES = {"completion", "output", "text", "result"}  # they get the reply only if no other parameter does
FIRST_TWO = {
    "args sample": "slime",
    "args samples": "slime",
    "task_info action": "rllm",
    "ground_truth response": "nemo-rl",
}


def convention_of(signature: Signature, source: str) -> str | None:
    """Returns the convention that the parameters of a function belong to, or None."""
    names, first = set(signature.names), " ".join(signature.names[:2])
    if signature.names[:1] in (["reward_inputs"], ["reward_input"]):
        return "easyr1"
    found = [convention for group, convention in KNOWN.items() if names.issuperset(group.split())]
    if found or first in FIRST_TWO:
        return found[0] if found else FIRST_TWO[first]
    replies = replies_of(signature)
    if names & BATCH_NAMES and (not replies or signature.names[0] in {"prompts", "completion_ids", "states"}):
        return "trl"
    if replies == signature.names[:1] and replies not in ([], ["completion"]):
        return "plain"
    if "state" in names or ("completion" in names and (signature.keywords or reads_messages(source))):
        return "verifiers"
    return "plain" if len(replies) == 1 or replies[1:] == ["output"] else None


def replies_of(signature: Signature) -> list[str]:
    """Returns the parameters that can be meant for the reply."""
    known = [name for name in signature.names if name in ANSWER_NAMES + TEXT_NAMES]
    return [name for name in known if name not in COLUMN_NAMES] or known


def reads_messages(source: str) -> bool:
    """Says whether a function reads messages, so that it must get no plain text. What a judge answers is none."""
    return re.search(r"(?<!\['message'\])(\[|get\()'(content|role|tool_calls)'", source) is not None


def uses(source: str, parameter: str) -> bool:
    """Says whether a function may read a parameter."""
    return not source or any(
        isinstance(node, ast.Name) and node.id == parameter for node in ast.walk(ast.parse(source))
    )


class Reward:
    """A reward function and the way to call it."""

    def __init__(
        self,
        function: Any,
        name: str,
        convention: str,
        signature: Signature,
        source: str,
        options: Named,
        trainer: Named,
        module: object,
    ) -> None:
        self.function, self.name, self.convention, self.signature = function, name, convention, signature
        self.options, self.reads_messages = options, reads_messages(source)
        self.batch = convention in ("trl", "verl-batch", "openrlhf", "swift") or signature.names[:2] == [
            "args",
            "samples",
        ]
        self.batch |= convention == "easyr1" and easyr1_type(module, signature.names) == "batch"
        self.trainer = trainer
        self.ids = convention in ("slime", "easyr1") or "_ids" in f"{signature}{source}"  # it reads token ids
        # A function with **kwargs gets the output of a program only if it names it: it may pass them on to another one.
        self.takes_output = "output" in signature.names or "'output'" in source
        self.reads_agents = "agents" in signature.names or re.search(r"(\[|get\()'agents'", source) is not None
        needed = signature.missing(options)
        self.truths = [name for name in signature.names if name in TRUTH_NAMES and "verl" not in convention]
        self.reply: str | None = None
        if convention == "plain" and (replies_of(signature) or not asks_for_episode(signature)):
            known = replies_of(signature)
            self.reply = (known or signature.names or [None])[0]
            if not known:  # the job named the convention, so the order counts
                self.truths = signature.names[1:2]
        self.slime_text = "text" if trainer.get("skip_special_tokens") else "rendered"
        self.reply_text = "text" if self.reply in TEXT_NAMES else "answer"
        if trainer.get("name") == "slime" and convention == "plain" and signature.names[:2] == ["response", "label"]:
            self.reply_text = self.slime_text  # the form of slime's rm_hub, where deepscaler looks for </think>
        self.reads_pictures = "pictures" in signature.names and "pictures" not in (self.reply, *self.truths, *options)
        self.named = {*signature.names, *re.findall(r"'(\w+)'", source)}  # the columns that it may read by name
        self.reads_row = bool(
            signature.keywords or {"row", "state", "states"} & set(signature.names)
        ) or convention in ("slime", "rllm")
        self.only_columns = set()  # without a column of its name, such a parameter keeps its default
        if convention in ("trl", "swift"):
            self.only_columns = STAND_INS - set(needed) | signature.preset & set(self.truths)
        elif convention == "plain":
            self.only_columns = signature.preset & {*STAND_INS, *self.truths[1:]} - {self.reply}
        self.truths = [name for name in self.truths if name not in self.only_columns]
        # The parameter for the truth.
        self.answer = self.truths[0] if len(self.truths) == 1 and self.truths != ["test_cases"] else ""
        self.needed_truths = [name for name in self.truths if name in needed]
        # A reward for the format has them, but reads none.
        for truth in ("ground_truth", "ground_truths", "labels", "answers"):
            if truth in signature.names and truth not in (*self.truths, *options) and uses(source, truth):
                self.needed_truths += [truth] * ("verl" in convention or self.batch and truth in needed)
        if convention == "slime" and re.search(r"\bsample\.label\b", source):
            self.needed_truths.append("sample.label")
        if convention == "easyr1" and "'ground_truth'" in source:
            self.needed_truths.append("ground_truth")
        self.parts = parts_of(self)
        self.unknown_state = unknown_state(trainer, options.get("trainer_state"), source)
        self.reads_trainer = self.batch and "trainer_state" in f"{signature}{source}" and "trainer_state" not in options
        self.columns: list[str] = []
        if convention not in ("slime", "rllm", "nemo-rl", "easyr1"):
            nothing: Sample = {
                "prompt": [],
                "completion": [],
                "text": "",
                "row": {},
                "truth": None,
                "ids": [],
                "prompt_ids": [],
            }
            offered = self.offered([nothing], [], [{}])
            self.columns = [name for name in needed if name not in offered]

    async def score(self, call: Call, samples: list[Sample], environments: list[Any], step: int) -> list[Named]:
        if not self.batch and len(samples) != 1:
            raise Unsupported(f"{self.name} takes one sample for each call, not {len(samples)}")
        for sample in samples:
            self.open_columns(sample)
        notes: list[Named] = [{} for _ in samples]
        args, kwargs = self.arguments(samples, environments, notes, step)
        result = await call.run(self.function, *args, **kwargs)
        results = as_list(self.function, result, len(samples)) if self.batch else [result]
        if self.batch and isinstance(result, dict):
            add_extra_logs(notes, result.get("extra_logs"))
        return [self.result(value, note, sample) for value, note, sample in zip(results, notes, samples)]

    def open_columns(self, sample: dict[str, Any]) -> None:
        """Puts images in place of the pictures in the columns that the function names, and in the truth."""
        if not sample.get("row_pictures"):
            return
        row, texts = sample["row"], sample["row_pictures"] == "shown"
        for name in self.named & row.keys():
            row[name] = with_images(name, row[name], texts=texts)
        if self.truths or self.needed_truths:
            sample["truth"] = with_images("of the truth", sample["truth"], texts=False)

    def result(self, value: Any, note: Named, sample: Sample) -> Named:
        try:
            # Only a program has agents. For other players, that key explains the score like any other.
            value, agents = split_agents(self.function, value) if "agents" in sample else (value, {})
            key = "overall" if self.convention == "easyr1" else self.options.get("reward_key")
            score, extra = split_result(self.function, value, key)
            answer = {"score": as_number(self.function, score), **agents}
        except NoScore as error:
            return {"err": describe(error)}
        extra = {**note, **extra}
        return {**answer, "extra": {text_of(k): as_json(v) for k, v in extra.items()}} if extra else answer

    def arguments(
        self, samples: list[Sample], environments: list[Any], notes: list[Named], step: int
    ) -> tuple[tuple[Any, ...], Named]:
        """Returns the positional and the named arguments of one call."""
        first = samples[0]
        if self.convention == "slime":
            found = [slime_sample(i, s, rendered(s)[0], text_as(self.slime_text, s)) for i, s in enumerate(samples)]
            for one, sample in zip(found, samples):
                if isinstance(one.metadata, dict):
                    one.metadata = {**self.output_of(sample), **self.agents_of(sample), **one.metadata}
            args = types.SimpleNamespace(**{**self.trainer.get("args", {}), **self.options})
            return (args, found if self.batch else found[0]), self.asked(samples)
        if self.convention == "easyr1":
            inputs = [easyr1_input(sample) for sample in samples]
            return (inputs if self.batch else inputs[0],), {**self.asked(samples), **self.options}
        if self.convention in ("rllm", "nemo-rl"):
            named = self.output_of(first) if "output" in self.signature.names[2:] else {}
            named.update(self.agents_of(first) if "agents" in self.signature.names[2:] else {})
            named.update(self.asked(samples))
            return (first["row" if self.convention == "rllm" else "truth"], first["text"]), named
        offered = {**self.offered(samples, environments, notes), **self.options}
        if self.batch:
            offered["trainer_state"] = trainer_state(self.trainer, step, offered["trainer_state"])
        return (), self.signature.accepted(offered)

    def asked(self, samples: list[dict[str, Any]]) -> dict[str, object]:
        """Returns the named arguments of a function whose trainer passes the others by position."""
        columns = [name for name in ASKED if name in self.parts]
        each = [{**{name: s["row"].get(name) for name in columns}, **asked_of(s)} for s in samples]
        return {name: [one.get(name) for one in each] for name in each[0]} if self.batch else each[0]

    def output_of(self, sample: dict[str, object]) -> dict[str, object]:
        """Returns the output of an agent program by its name, if there is one and the function asks for it."""
        return {"output": sample["output"]} if self.takes_output and "output" in sample else {}

    def agents_of(self, sample: dict[str, object]) -> dict[str, object]:
        """Returns the messages of each agent of a program under `agents`, if the function asks for them and no column has that name."""
        agents, row = sample.get("agents"), sample["row"]
        if not self.reads_agents or not isinstance(agents, dict) or isinstance(row, dict) and "agents" in row:
            return {}
        return {"agents": {name: [as_openai(message) for message in messages] for name, messages in agents.items()}}

    def offered(self, samples: list[Sample], environments: list[Any], notes: list[Named]) -> Named:
        """Returns what the function can ask for, by name."""
        values = self.batch_values(samples, environments, notes) if self.batch else self.values(samples[0])
        absent = self.only_columns.difference(*(sample["row"] for sample in samples))
        return {name: value for name, value in values.items() if name not in absent}

    def values(self, sample: Sample) -> Named:
        """Returns what a function for one sample can ask for, by name."""
        row, text, truth = sample["row"], sample["text"], sample["truth"]
        if "verl" in self.convention:  # a column such as `score` must not replace the default of a parameter
            row = {
                name: row[name]
                for name in ("data_source", "extra_info", *self.columns, *set(ASKED).intersection(self.parts))
                if name in row
            }
        info = row.get("info") or {}
        # The job chose what self.answer gets.
        named = self.answer and sample.get("truth_column", self.answer) not in self.signature.names
        values = {
            **dict.fromkeys(self.columns),  # other rows have them
            **dict.fromkeys(["answer", "solution", "label", *self.truths], truth),
            "data_source": None,
            "row": row,
            "first_turn": sample.get("first_turn", 0),
            **asked_of(sample),
            **row,
            "prompt": sample["prompt"],
            "completion": messages_of(sample, parsed=self.convention == "trl" and self.trl_parses(sample)),
            "info": json.loads(info) if isinstance(info, str) and self.convention == "verifiers" else info,
            "task": row.get("task", "default"),
            "extra_info": verl_extra_info(sample) if "verl" in self.convention else row.get("extra_info") or {},
            "solution_str": text,
            "ground_truth": truth if named and self.answer == "ground_truth" else row.get("ground_truth", truth),
        }
        if "_focus_replies" in self.signature.names:  # the plug-in for TRL lets TRL parse them
            values["_focus_replies"] = sample.get("replies") or []
        if self.ids:
            values.update(prompt_ids=sample["prompt_ids"], completion_ids=sample["ids"])
        if self.convention in ("areal", "openrlhf"):
            prompt, reply = rendered(sample)
            values.update(prompt=prompt, completion=reply, completions=reply)
            if self.convention == "openrlhf":
                values.update(
                    query=sample.get("chosen", prompt + reply),
                    label=truth if sample.get("truth_column") else values["label"],
                )
            values.setdefault("query", prompt + reply)
        elif self.convention == "plain":
            values["prompt"] = row.get("prompt", prompt_text(sample))
            values.update({name: row[name] for name in ("completion", "info", "extra_info") if name in row})
            if named:
                values[self.answer] = truth
            if self.reply:
                values[self.reply] = text_as(self.reply_text, sample)
        elif sample.get("single") and not self.reads_messages and not has_messages(row):  # TRL's rule for text prompts
            values.update(prompt=prompt_text(sample), completion=text)
        if self.reply == "output" or "output" not in sample["row"]:
            values.update(self.output_of(sample))
        values.update(self.agents_of(sample))
        if self.convention not in ("plain", "areal") or "state" not in row:
            values["state"] = {**values, "trajectory": [], "metrics": {}}
        return values

    def trl_parses(self, sample: dict[str, Any]) -> bool:
        """Says whether TRL takes the reasoning out of a single reply: it does with tools, and if the tokenizer brings a parser."""
        return bool(sample.get("tools") or self.trainer.get("parses_replies"))

    def batch_values(self, samples: list[Sample], environments: list[Any], notes: list[Named]) -> Named:
        """Returns what a function for many samples can ask for: lists, under the names of columns and in the plural."""

        def log_extra(name: str, values: list[Any]) -> None:
            for note, value in zip(notes, values):
                note[name] = value

        logged: dict[str, list[Any]] = {}

        def log_metric(name: str, value: Any) -> None:
            values = logged.setdefault(name, [])
            values.append(value)
            # TRL logs the mean of all calls, such as one for each completion.
            several = len(values) > 1 and all(hasattr(one, "__float__") for one in values)
            log_extra(name, [sum(values) / len(values) if several else value] * len(notes))

        each = [self.values(s) for s in samples]
        names = {name for values in each for name in values} - {
            "prompt",
            "completion",
            "state",
            "prompts",
            "completions",
        }
        lists = {PLURALS[name]: [values[name] for values in each] for name in PLURALS if name in each[0]}
        lists.update({name: [values.get(name) for values in each] for name in sorted(names)})
        for name in ("prompt", "completion", "state", "info", "extra_info"):  # here they are columns like any other
            if any(name in s["row"] for s in samples) and (
                name in self.signature.names or name not in ("prompt", "completion")
            ):
                lists[name] = [s["row"].get(name) for s in samples]
        if "predicts" in self.signature.names:
            lists.setdefault("predicts", lists["solution_strs"])
        if self.convention == "swift":
            added = [swift.columns_of(sample) for sample in samples]
            lists.update({name: [one[name] for one in added] for name in added[0]})
            if "completions" not in self.signature.names and self.signature.names:  # ms-swift passes them by position
                lists[self.signature.names[0]] = lists.pop("completions")
        return {
            **lists,
            "environments": environments,
            "trainer_state": None,
            "log_extra": log_extra,
            "log_metric": log_metric,
        }


SINGULAR = words("prompt completion answer info state task label data_source solution_str ground_truth extra_info")
PLURALS = {**{name: name + "s" for name in SINGULAR}, "query": "queries"}


def add_extra_logs(notes: list[Named], logs: object) -> None:
    """Notes OpenRLHF's `extra_logs`, which have one value for each sample, or one for all."""
    if not isinstance(logs, dict):
        return
    for name, logged in logs.items():
        values = logged.tolist() if hasattr(logged, "tolist") else logged
        is_of_each = isinstance(values, list) and len(values) == len(notes)
        for i, note in enumerate(notes):
            note[name] = values[i] if is_of_each else values


def asked_of(sample: dict[str, Any]) -> dict[str, object]:
    """Returns the parts of a rollout that focus sends only if the function asks for them, by their names."""
    return {name: sample[name] for name in ("pictures", *ASKED) if name in sample and name not in sample["row"]}


def asks_for_episode(signature: Signature) -> bool:
    """Says whether a function can score a rollout without a parameter for the reply."""
    return "agents" in signature.names or any(name in ASKED for name in signature.names[:1])


def text_as(kind: str, sample: Sample) -> str:
    """Returns the text that the job has chosen, or else the "answer", the "text" or the "rendered" text."""
    if kind == "text" or "chosen" in sample:
        return str(sample["text"])
    return last_answer(sample) if kind == "answer" else rendered(sample)[1]


def messages_of(sample: Sample, *, parsed: bool) -> list[Named]:
    """Returns the messages after the prompt. A single reply that is not parsed has all its text, also the reasoning, as in TRL."""
    messages = sample["completion"]
    # In one group, a rollout that answers at once must not have tags of its reasoning in `content` while the others do not.
    parsed = parsed or bool(sample.get("multi_turn"))
    if "chosen" in sample or len(messages) == 1 and not messages[0].get("tool_calls") and not parsed:
        return [{"role": "assistant", "content": sample["text"]}]
    return [as_openai(message) for message in messages]


def has_messages(row: Named) -> bool:
    """Says whether the prompt of a row is a list of messages."""
    return any(isinstance(v, list) and v and isinstance(v[0], dict) and "role" in v[0] for v in row.values())


def as_openai(message: Named) -> Named:
    """Returns the message with its tool calls in the form that chat templates and users know."""
    calls = [
        {"id": c.get("id", ""), "type": "function", "function": {"name": c["name"], "arguments": c["arguments"]}}
        for c in message.get("tool_calls") or ()
    ]
    return {**message, "tool_calls": calls} if calls else message


def last_answer(sample: Sample) -> str:
    """Returns the last message of the model, without its reasoning."""
    return next((m.get("content") or "" for m in reversed(sample["completion"]) if m["role"] == "assistant"), "")


def prompt_text(sample: Sample) -> str:
    """Returns the text that the row asks, without the system message of the job; or all messages of the row."""
    messages = sample["prompt"] if has_messages(sample["row"]) else sample["prompt"][-1:]
    return "\n".join(m.get("content") or "" for m in messages)


def rendered(sample: Sample) -> tuple[str, str]:
    """Returns the prompt and what follows as the model has them, with the chat template and special tokens."""
    prompt, text = sample.get("rendered") or (prompt_text(sample), sample["text"])
    return prompt, sample.get("chosen", text)
