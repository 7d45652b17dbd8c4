"""Calls reward functions in the way that their trainer calls them."""

from __future__ import annotations

import ast
import json
import re
import types
from typing import Any

from ..adapters.rewards import swift
from ..adapters.rewards.trainers import (
    easyr1_input,
    easyr1_type,
    slime_sample,
    trainer_state,
    unknown_state,
    verl_extra_info,
)
from ..boundary.columns import has_images, with_images
from ..boundary.declarations import Guesses, bound_keywords
from ..boundary.results import (
    NoScore,
    as_json,
    as_list,
    as_number,
    describe,
    split_agents,
    split_result,
    text_of,
)
from ..boundary.reward_texts import (
    Named,
    Sample,
    as_openai,
    has_messages,
    last_answer,
    messages_of,
    prompt_text,
    rendered,
    text_as,
)
from ..boundary.signatures import Signature, is_async
from ..legacy.bodies import MESSAGES, TEXT
from ..runtime.behaviors import Legacy
from ..runtime.calls import Call, Unsupported
from ..runtime.reach import Reach
from .forms import OPPOSITE, WORDS, Form, hinted_form
from .names import FORMED_NAMES, STAND_INS, TEXT_NAMES, TRUTH_NAMES, convention_of, replies_of, words
from .parts import ASKED, BY_NAME, ignores_keywords, input_of, parts_of, what_it_gets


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
        form: Form,
    ) -> None:
        self.function, self.name, self.convention, self.signature = function, name, convention, signature
        self.options = options
        self.form = form
        self.guesses = Guesses()
        self.bound = set() if Legacy.reward_columns_replace_bound else bound_keywords(function)
        self.batch = convention in ("trl", "verl-batch", "openrlhf", "swift") or signature.names[:2] == [
            "args",
            "samples",
        ]
        self.batch |= convention == "easyr1" and easyr1_type(module, signature.names) == "batch"
        self.trainer = trainer
        self.find_keys(source)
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
        self.reads_row = bool(
            signature.keywords or {"row", "state", "states"} & set(signature.names)
        ) or convention in ("slime", "rllm")
        self.only_columns = set()  # without a column of its name, such a parameter keeps its default
        if convention in ("trl", "swift"):
            self.only_columns = STAND_INS - set(needed) | signature.preset & set(self.truths)
        elif convention == "plain":
            self.only_columns = signature.preset & {*STAND_INS, *self.truths[1:]} - {self.reply}
        self.truths = [name for name in self.truths if name not in self.only_columns | self.bound]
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
        if convention == "plain" or self.is_plain_but_for_form():
            self.check_plain()

    def about(self) -> Named:
        """Returns the answer to the frame `load`."""
        return {
            "convention": self.convention,
            "name": self.name,
            "batch": self.batch,
            "sessions": "environments" in self.signature.names,
            "ids": self.ids,
            "reads_agents": self.reads_agents,
            "reads_pictures": self.reads_pictures,
            "reads_row": self.reads_row,
            "columns": self.columns,
            "rendered": self.convention in ("slime", "areal", "openrlhf", "swift") or self.reply_text == "rendered",
            "parts": self.parts,
            "input": input_of(self),
            "gets": what_it_gets(self),
            "open_form": self.has_forms() and self.form.is_open(""),
            **self.guesses.news(),
            "unknown_state": self.unknown_state,
            "trainer": self.reads_trainer,
            "answer": self.answer,
            "reply": self.reply,
            "names": self.signature.names,
            "truths": self.needed_truths,
            "parameters": str(self.signature),
            "async": is_async(self.function),
        }

    def find_keys(self, source: str) -> None:
        """Finds what the function may read by a key of **kwargs, of `state` or of slime's metadata."""
        names = self.signature.names
        self.reads_keys = bool({"state", "states"} & set(names)) or (
            self.signature.keywords and not ignores_keywords(self.function)
        )
        self.named = {*names, *re.findall(r"'(\w+)'", source)}  # the columns whose pictures it gets as images
        self.keys: set[str] = set()  # the texts in all of its code, also in other modules
        self.ids = self.convention in ("slime", "easyr1") or "_ids" in f"{self.signature}{source}"
        if not Legacy.reward_keys_unread and (self.reads_keys or self.convention == "slime"):
            self.keys = Reach(self.function, None).texts()
            # These trainers always pass the token ids. Only code that provably ignores them saves that work.
            self.ids |= self.convention in ("trl", "areal") or bool(self.keys & {"prompt_ids", "completion_ids"})
        # A function with **kwargs gets the output of a program only if it names it: it may pass them on to another one.
        self.takes_output = "output" in self.named | self.keys
        self.reads_agents = "agents" in {*names, *self.keys} or re.search(r"(\[|get\()'agents'", source) is not None

    def warn(self, text: str) -> None:
        self.guesses.add(text and f"{self.name} {text}")

    def has_forms(self) -> bool:
        """Says whether the function can get its completion in either form."""
        if self.convention == "plain":
            return self.reply == "completion"
        # The function of the plug-in for TRL makes TRL's own form for the user's functions.
        return self.convention in BY_NAME and "_focus_replies" not in self.signature.names

    def is_plain_but_for_form(self) -> bool:
        return not self.form.key and convention_of(self.signature, wants_messages=False) == "plain"

    def is_plain_but_for_keywords(self) -> bool:
        names = self.signature.names
        return self.convention == "verifiers" and not self.form.key and self.signature.keywords and "state" not in names

    def check_plain(self) -> None:
        """Warns at the start, because the form of such a function does not depend on the task."""
        if self.has_forms():
            self.warn(self.form.warning(TEXT if self.convention == "plain" else MESSAGES, TEXT))
        elif self.reply and hinted_form(self.function, self.reply) == MESSAGES:
            self.warn(f"gets a text in `{self.reply}`, against its type hint. `completion: list[dict]` gets messages")

    def usual_form(self, sample: Sample) -> str:
        """Returns the form of the convention. TRL passes a text for one reply to a prompt that is a text."""
        is_text = self.convention == "plain" or sample.get("single") and not has_messages(sample["row"])
        return TEXT if is_text else MESSAGES

    def form_for(self, sample: Sample) -> str:
        return TEXT if self.convention == "plain" else self.form.fixed or self.usual_form(sample)

    def check_form(self, sample: Sample) -> None:
        """Warns if the spelling of the function may have decided what it gets for this sample."""
        if not self.has_forms() or FORMED_NAMES.isdisjoint([*self.signature.names, *self.keys]):
            return
        given, usual = self.form_for(sample), self.usual_form(sample)
        if warning := self.form.warning(given, usual):
            self.warn(warning)
        elif not self.is_plain_but_for_keywords():
            return
        elif given == MESSAGES and self.form.is_open(given):
            self.warn(f"gets messages only because it has **kwargs, as in verifiers. {self.form.choices(given)}")
        elif given == usual == TEXT and sample["text"].strip() != text_as("answer", sample).strip():
            self.warn(
                "gets the reply with its reasoning only because it has **kwargs, as in verifiers. "
                "Set reward.text to reply, or to answer for the reply without its reasoning"
            )

    def check_keys(self, sample: Sample) -> None:
        """Warns of the parts of a program's rollout that the function gets only because its code names them."""
        if not self.reads_keys or self.convention == "slime":
            return
        for name, is_passed in (("output", self.takes_output), ("agents", self.reads_agents)):
            if is_passed and name in sample and name not in (*self.signature.names, *sample["row"]):
                self.warn(f"gets `{name}` only because its code has that word. Give it a parameter `{name}`")

    async def try_form(self, call: Call, samples: list[Sample], which: str, step: int) -> Named:
        """Scores samples again, in the "same" or the "other" form. It calls nothing if the form is settled."""
        given = self.form_for(samples[0])
        if not self.has_forms() or not self.form.is_open(given):
            return {}
        form = OPPOSITE[given] if which == "other" else given
        if form != given:
            samples = [{**sample, "form": form} for sample in samples]
        calls = [samples] if self.batch else [[sample] for sample in samples]
        scores = [score for some in calls for score in await self.score(call, some, [], step)]
        return {"scores": scores, "form": WORDS[form], "declaration": self.form.advice(form)}

    async def score(self, call: Call, samples: list[Sample], environments: list[Any], step: int) -> list[Named]:
        if not self.batch and len(samples) != 1:
            raise Unsupported(f"{self.name} takes one sample for each call, not {len(samples)}")
        for sample in samples:
            self.open_columns(sample)
            self.check_form(sample)
            self.check_keys(sample)
        notes: list[Named] = [{} for _ in samples]
        args, kwargs = self.arguments(samples, environments, notes, step)
        result = await call.run(self.function, *args, **kwargs)
        results = as_list(self.function, result, len(samples)) if self.batch else [result]
        if self.batch and isinstance(result, dict):
            add_extra_logs(notes, result.get("extra_logs"))
        key = "overall" if self.convention == "easyr1" else self.options.get("reward_key")
        return [
            result_of(self.function, value, key, note, sample) for value, note, sample in zip(results, notes, samples)
        ]

    def open_columns(self, sample: dict[str, Any]) -> None:
        """Puts images in place of the pictures in the columns that the function names, and in the truth."""
        if not sample.get("row_pictures"):
            return
        row, texts = sample["row"], sample["row_pictures"] == "shown"
        for name in self.keys.intersection(row).difference(self.signature.names) if self.reads_keys else ():
            if has_images(row[name], texts=texts):
                self.warn(f"gets images for the column {name} only if its own file names it. Give it that parameter")
        for name in self.named & row.keys():
            row[name] = with_images(name, row[name], texts=texts)
        if self.truths or self.needed_truths:
            sample["truth"] = with_images("of the truth", sample["truth"], texts=False)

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
        for name in self.bound.difference(self.options):
            if name in offered and name in first["row"]:
                self.warn(
                    f"does not get the column {name}, because functools.partial has bound that keyword. "
                    f"For the column, remove the keyword. For one value in all tasks, set reward.args.{name}"
                )
            offered.pop(name, None)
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
        if "_focus_sample" in self.signature.names:  # and it makes the episodes for the functions that take them
            values["_focus_sample"] = sample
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
        elif self.form_for(sample) == TEXT:
            values.update(self.as_texts(sample, values["completion"]))
        if self.form.keeps_prompt and self.has_forms():
            values["prompt"] = sample["prompt"]
        if "form" in sample:
            values["completion"] = (
                text_as("answer", sample) if sample["form"] == TEXT else messages_of(sample, parsed=False)
            )
        if self.reply == "output" or "output" not in sample["row"]:
            values.update(self.output_of(sample))
        values.update(self.agents_of(sample))
        if self.convention not in ("plain", "areal") or "state" not in row:
            values["state"] = {**values, "trajectory": [], "metrics": {}}
        return values

    def as_texts(self, sample: Sample, messages: list[Named]) -> Named:
        """Returns the values that differ for a function that gets a text in place of these messages."""
        if self.usual_form(sample) == TEXT:
            return {"prompt": prompt_text(sample), "completion": sample["text"]}
        if self.is_plain_but_for_keywords():  # **kwargs must not change what `completion: str` gets
            return {"prompt": sample["row"].get("prompt", prompt_text(sample)), "completion": text_as("answer", sample)}
        return {"completion": last_answer({"completion": messages})}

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


def result_of(function: Any, value: Any, key: str | None, note: Named, sample: Sample) -> Named:
    """Returns the score of the wire for what a function has returned. key names the score in a dict."""
    try:
        # Only a program has agents. For other players, that key explains the score like any other.
        value, agents = split_agents(function, value) if "agents" in sample else (value, {})
        score, extra = split_result(function, value, key)
        answer = {"score": as_number(function, score), **agents}
    except NoScore as error:
        return {"err": describe(error)}
    extra = {**note, **extra}
    return {**answer, "extra": {text_of(k): as_json(v) for k, v in extra.items()}} if extra else answer
