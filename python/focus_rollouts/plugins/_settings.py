"""Decides which settings of a trainer are allowed. Each is followed, harmless or limited.

A plug-in replaces the code that reads some of the trainer's settings. Without a check, such a setting would have
no effect, and nothing would say so. So an unknown setting is refused, unless it has the trainer's own default. Then
it is only named, because each release of a trainer adds some.
"""

from __future__ import annotations

import dataclasses
import fnmatch
import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Literal

from . import _releases
from ._jobfile import JobFile

HARMLESS = "FOCUS_HARMLESS"
"""The environment variable in which the user lists, with commas, unknown settings that are safe."""

type Defaults = Callable[[Sequence[str]], Mapping[str, object]]
"""Asks the trainer for the defaults of these settings. The result lacks a setting whose default cannot be known."""

PART_OF_A_ROLLOUT = "a training sequence of a tree or fold is only a part of a rollout"
REWRITTEN = (
    "a rewritten history has divided a rollout into several training sequences; set `policy.history: keep` in the job"
)
DROPS_MISTAKES = "drops a group in which all rollouts fail, and `credit: mistake` or an estimator in Python can learn from those: switch it off, and set credit.drop_zero_spread in the job"
OWN_TURNS = "an advantage estimator in Python can give each turn its own advantage, and a loss over a whole sequence would mix them"
SHARED_TOKENS = "the sequence that trains a shared token of a tree would decide for all rollouts through it"


@dataclasses.dataclass(frozen=True)
class Only:
    """Settings of a trainer that must be empty or have one of `values`.

    advice: what the error says about any other value.
    jobs: the jobs to which the limit applies. "split" means jobs with trees or folds, and "turns" means jobs with an
    advantage estimator in Python.
    """

    names: str
    advice: str
    values: Sequence[object] = (False,)
    jobs: Literal["all", "split", "tree", "turns"] = "all"


@dataclasses.dataclass(frozen=True)
class Known:
    """The settings of one trainer that its plug-in knows.

    Each list of names is one string, in which a word such as `a.b:` begins a section and `*` stands for any text.

    followed: the settings that the plug-in reads. It may still refuse some combinations.
    harmless: the settings that the trainer applies itself, or that change no rollout, reward or advantage.
    limited: the settings of which only some values are allowed.
    """

    followed: str
    harmless: str
    limited: Sequence[Only]

    def followed_names(self, *optional: str) -> list[str]:
        """Returns the followed settings that the trainer must have, for `_releases.Names`.

        optional: the beginnings of those that only the user adds.
        """
        return [name for name in _patterns(self.followed) if "*" not in name and not name.startswith(optional)]

    def unknown(self, names: Sequence[str]) -> list[str]:
        """Returns the names of the settings that are neither followed nor harmless nor limited."""
        listed = [
            pattern
            for text in (self.followed, self.harmless, *(only.names for only in self.limited))
            for pattern in _patterns(text)
        ]
        return [name for name in names if not _among(name, listed)]

    def problems(
        self, settings: Mapping[str, object], file: JobFile, defaults: Defaults, spelled: Callable[[str], str] = str
    ) -> dict[str, object]:
        """Returns a message for each setting that is not allowed with this job.

        It adds the unknown settings that have their defaults to `file.unknown_defaults`.
        spelled: turns the name of a setting into the form that the user writes, such as a flag.
        """
        given = {name: value for name, value in settings.items() if value not in (None, "", [], {}, ())}
        found = []
        for only in self.limited:
            if {"all": True, "split": file.split, "tree": file.tree, "turns": file.credits_in_python}[only.jobs]:
                patterns = list(_patterns(only.names))
                found += [
                    f"{spelled(name)} is {value!r}: {only.advice}"
                    for name, value in given.items()
                    if _among(name, patterns) and value not in only.values
                ]
        vouched = os.environ.get(HARMLESS, "").replace(",", " ").split()
        unknown = [name for name in self.unknown(list(settings)) if not _among(name, vouched)]
        theirs = defaults(unknown) if unknown else {}
        changed = []
        for name in unknown:
            if name in theirs and settings[name] == theirs[name]:
                file.unknown_defaults.append(spelled(name))
            elif name in theirs or name in given:  # An empty value is a change too, if the default is known to differ.
                changed.append(name)
        if changed:
            found.append(
                f"the plug-in does not know {', '.join(map(spelled, changed))}: remove what concerns rollouts, rewards or advantages, "
                f"and list the others in the environment variable {HARMLESS}={','.join(changed)}"
            )
        return dict.fromkeys(found, True)


def warn_of_unknown(warn: Callable[[str, str], None], file: JobFile, trainer: Sequence[_releases.Library]) -> None:
    """Gives one warning that names the trainer's release, and its unknown settings that have their defaults."""
    if names := ", ".join(dict.fromkeys(file.unknown_defaults)):
        warn(
            "setting-unknown",
            f"the plug-in does not know these settings of {_releases.named(trainer[:1])}, and goes on because they have their defaults: {names}. "
            "One that concerns rollouts, rewards or advantages may have no effect",
        )


def defaults_of_fields(kind: type[Any]) -> dict[str, object]:
    """Returns the defaults that a dataclass declares."""
    found: dict[str, object] = {}
    for field in dataclasses.fields(kind):
        if field.default is not dataclasses.MISSING:
            found[field.name] = field.default
        elif field.default_factory is not dataclasses.MISSING:
            found[field.name] = field.default_factory()
    return found


def divisor_of_trees(averaging: str, size: str) -> str:
    """Returns the warning that a loss which averages over sequences divides a tree by the trainer's group size.

    A plug-in cannot correct that, because it does not know how many rollouts a tree has planned.
    """
    return f"{averaging} divides the loss of a tree by {size}, whatever the size of the tree: for a mean over rollouts, set that to the tree's planned rollouts"


def flat(section: Mapping[str, object], prefix: str = "") -> dict[str, Any]:
    """Returns the values of nested settings by their dotted names.

    It leaves out Hydra's `_target_`, which names a class and is not a setting.
    """
    found: dict[str, Any] = {}
    for key, value in section.items():
        if isinstance(value, Mapping):
            found |= flat(value, f"{prefix}{key}.")
        elif key != "_target_":
            found[f"{prefix}{key}"] = value
    return found


def _patterns(text: str) -> Iterator[str]:
    section = ""
    for word in text.split():
        if word.endswith(":"):
            section = f"{word[:-1]}."
        else:
            yield section + word
            yield f"{section}{word}.*"  # The value of a setting may be a dictionary with keys of its own.


def _among(name: str, patterns: Sequence[str]) -> bool:
    return any(fnmatch.fnmatchcase(name, pattern) for pattern in patterns)
