"""Makes the arguments of a reward function from the samples that it scores."""

from __future__ import annotations

import functools
from collections.abc import Mapping
from typing import TYPE_CHECKING

from ..adapters.rewards.base import ByPosition, Convention
from ..adapters.rewards.names import ON_REQUEST, words
from ..boundary.cells import item_hint, typed_cell
from ..boundary.defaults import lacks
from ..boundary.forms import warn
from ..boundary.hints import hints_of, without_none
from ..boundary.reward_texts import TEXT, Named, messages_of, text_as
from .forms import Form
from .keys import Keys
from .logs import Logs
from .parts import parts_of
from .trainer_state import trainer_state
from .truths import Truths

if TYPE_CHECKING:
    from ..runtime.messages import Sample

SINGULAR = words("prompt completion answer info state task label data_source solution_str ground_truth extra_info")
PLURALS = {**{name: name + "s" for name in SINGULAR}, "query": "queries"}
# A function for many samples does not get a list of these values under the same name.
RENAMED = {"prompt", "completion", "state", "prompts", "completions"}
TRUTH_LISTS = ("answers", "labels", "ground_truths")


class Arguments:
    """Knows what one function can ask for, and makes those values. The convention adapts them to its trainer."""

    def __init__(self, convention: Convention, form: Form, keys: Keys, truths: Truths) -> None:
        self.convention = convention
        self.code = convention.code
        self.names = convention.names
        self.form = form
        self.keys = keys
        self.truths = truths
        self.parts = parts_of(convention, truths.parameters)
        self.columns: list[str] = []  # the parameters without a default that only a column can fill
        if not isinstance(convention, ByPosition):
            offered = self.offered([empty_sample()], [], Logs(1))
            self.columns = [name for name in self.code.signature.missing(self.code.options) if name not in offered]

    def by_position(self, convention: ByPosition, samples: list[Sample]) -> tuple[tuple[object, ...], Named]:
        """Returns the positional and the named arguments for a trainer that passes its values by position."""
        columns = [name for name in ON_REQUEST if name in self.parts]
        each = [{**{name: s["row"].get(name) for name in columns}, **requested_parts(s)} for s in samples]
        asked: Named = {name: [one.get(name) for one in each] for name in each[0]} if convention.is_batch else each[0]
        return convention.arguments(samples, asked, self.keys.of_program)

    def by_name(self, samples: list[Sample], environments: list[object], logs: Logs, step: int) -> Named:
        """Returns all values that the function can ask for by name. The job's reward.args come before the others."""
        offered = {**self.offered(samples, environments, logs), **self.code.options}
        if self.convention.is_batch:
            offered["trainer_state"] = trainer_state(self.code, step)
        return offered

    def keep_defaults(self, function: str, given: Named, samples: list[Sample]) -> None:
        """Takes each empty value out of the arguments that would replace a default only because the row lacks the column."""
        signature = self.code.signature
        for name in signature.optional.intersection(given).difference(self.code.options):
            value = given[name]
            if not self.convention.is_batch:
                if is_empty(value) and self.is_lacking(samples[0], name):
                    del given[name]
            elif isinstance(value, list) and len(value) == len(samples):
                given[name] = self.with_default(function, name, value, samples)

    @functools.cached_property
    def hints(self) -> Named:
        return hints_of(self.code.function)

    def type_cells(self, function: str, given: Named, sample: Sample) -> None:
        """Converts the cells of a CSV file among the arguments by their type hints. The samples of a call have one row."""
        if not sample.get("cells"):
            return
        cells = {*sample["row"], *self.truths.parameters, *self.truths.needed, *TRUTH_LISTS, "ground_truth"}
        for name in cells.intersection(given) - {*RENAMED, self.convention.reply, *self.code.options}:
            value, hint = given[name], self.hints.get(name)
            if self.convention.is_batch and isinstance(value, list):
                given[name] = [typed_cell(function, name, one, item_hint(without_none(hint))) for one in value]
            else:
                given[name] = typed_cell(function, name, value, hint)

    def with_default(self, function: str, name: str, values: list[object], samples: list[Sample]) -> list[object]:
        """Returns the list of a column with the default for each row that lacks it.

        It stays a list, as in TRL, because code such as `zip(completions, tests)` also runs for these rows.
        """
        default = self.code.signature.defaults.get(name)
        lacking = [is_empty(value) and self.is_lacking(sample, name) for value, sample in zip(values, samples)]
        # In `bonus = bonus or [1] * n`, the default stands for the whole list, and a list of defaults is not what is meant.
        if default is None or isinstance(default, (list, tuple)):
            if any(lacking) and any(name in sample.get("absent", ()) for sample in samples):
                warn(
                    f"{function} gets a list with None for each completion in {name} if only other rows have that column. "
                    f"If the code expects such a list, remove the default. Otherwise make the default that of one completion, as in `{name}=1`"
                )
            return [None if is_lacking else value for value, is_lacking in zip(values, lacking)]
        return [default if is_lacking else value for value, is_lacking in zip(values, lacking)]

    def is_lacking(self, sample: Sample, name: str) -> bool:
        """Says whether a row lacks the column of a parameter. For the ground truth, the job can name another column."""
        if name == self.truths.answer and "truth_column" in sample:
            return lacks(sample, name) and lacks(sample, sample["truth_column"])
        # A parameter for the reply is no column, also if the reply is empty.
        return name not in (self.convention.reply, *RENAMED, "solution_str") and lacks(sample, name)

    def offered(self, samples: list[Sample], environments: list[object], logs: Logs) -> Named:
        """Returns the values that come from the samples, without those for parameters that keep their defaults."""
        is_batch = self.convention.is_batch
        values = self.batch_values(samples, environments, logs) if is_batch else self.values(samples[0])
        absent = self.truths.only_columns.difference(*(sample["row"] for sample in samples))
        return {name: value for name, value in values.items() if name not in absent}

    def values(self, sample: Sample) -> Named:
        """Returns what a function for one sample can ask for, by name."""
        convention, truth, answer = self.convention, sample["truth"], self.truths.answer
        row = convention.passed_columns(sample["row"], (*self.columns, *set(ON_REQUEST).intersection(self.parts)))
        # The job has chosen a column for the ground truth, and no parameter has the name of that column.
        is_chosen = answer and sample.get("truth_column", answer) not in self.names
        values: Named = {
            **dict.fromkeys(self.columns),  # other rows have these columns
            **dict.fromkeys(["answer", "solution", "label", *self.truths.parameters], truth),
            "data_source": None,
            "row": row,
            "first_turn": sample.get("first_turn", 0),
            **requested_parts(sample),
            **row,
            "prompt": sample["prompt"],
            "completion": convention.messages(sample),
            "info": row.get("info") or {},
            "task": row.get("task", "default"),
            "extra_info": row.get("extra_info") or {},
            "solution_str": sample["text"],
            "ground_truth": truth if is_chosen and answer == "ground_truth" else row.get("ground_truth", truth),
        }
        if "_focus_replies" in self.names:  # the plug-in for TRL lets TRL parse the replies
            values["_focus_replies"] = sample.get("replies") or []
        if "_focus_sample" in self.names:  # the plug-in for TRL makes an Episode of the sample
            values["_focus_sample"] = sample
        if self.keys.reads_ids:
            values.update(prompt_ids=sample["prompt_ids"], completion_ids=sample["ids"])
        convention.adapt(values, sample)
        if is_chosen and convention.truth_replaces_column:
            values[answer] = truth
        if self.form.keeps_prompt and convention.has_forms:
            values["prompt"] = sample["prompt"]
        if form := sample.get("form"):  # Reward.try_form tries the other form
            is_text = form == TEXT
            values["completion"] = text_as("answer", sample) if is_text else messages_of(sample, parsed=False)
        if convention.reply == "output" or "output" not in sample["row"]:
            values.update(self.keys.output_of(sample))
        values.update(self.keys.agents_of(sample))
        if not convention.state_is_column or "state" not in row:
            values["state"] = {**values, "trajectory": [], "metrics": {}}
        return values

    def batch_values(self, samples: list[Sample], environments: list[object], logs: Logs) -> Named:
        """Returns what a function for many samples can ask for: lists, under the names of columns and in the plural."""
        each = [self.values(sample) for sample in samples]
        names = {name for values in each for name in values} - RENAMED
        lists: Named = {PLURALS[name]: [values[name] for values in each] for name in PLURALS if name in each[0]}
        lists.update({name: [values.get(name) for values in each] for name in sorted(names)})
        # In the singular, these names mean columns here, like any other name.
        for name in ("prompt", "completion", "state", "info", "extra_info"):
            is_offered = name in self.names or name not in ("prompt", "completion")
            if is_offered and any(name in sample["row"] for sample in samples):
                lists[name] = [sample["row"].get(name) for sample in samples]
        if "predicts" in self.names:
            lists.setdefault("predicts", lists["solution_strs"])
        self.convention.adapt_batch(lists, samples)
        log_extra, log_metric = logs.functions()
        return {
            **lists,
            "environments": environments,
            "trainer_state": None,
            "log_extra": log_extra,
            "log_metric": log_metric,
        }


def is_empty(value: object) -> bool:
    return value is None or isinstance(value, str) and not value


def empty_sample() -> Sample:
    """Returns a sample whose row has no columns."""
    return {
        "prompt": [],
        "completion": [],
        "text": "",
        "row": {},
        "truth": None,
        "ids": [],
        "prompt_ids": [],
        "seed": 0,
    }


def requested_parts(sample: Sample) -> Named:
    """Returns the parts of a rollout that focus sends only on request, by their names. A column hides such a part."""
    sent: Mapping[str, object] = sample
    return {name: sent[name] for name in ("pictures", *ON_REQUEST) if name in sent and name not in sample["row"]}
