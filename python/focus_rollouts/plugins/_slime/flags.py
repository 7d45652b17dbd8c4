"""Checks the flags of slime or a fork of it against that trainer's table."""

from __future__ import annotations

import dataclasses
import importlib
from argparse import ArgumentParser, Namespace
from collections.abc import Mapping, Sequence

from .._jobfile import JobFile
from .._settings import Known, defaults_of_fields
from .rules import shared_problems, spelled


def defaults_of(parser: ArgumentParser) -> dict[str, object]:
    """Returns the default of each flag of a parser, by the flag's name in `args`."""
    # argparse has no public list of a parser's flags.
    return {action.dest: parser.get_default(action.dest) for action in parser._actions if action.dest != "help"}


@dataclasses.dataclass(frozen=True)
class Table:
    """trainer: the name of its package. The tables have its flags, and the fields of its `EvalDatasetConfig`."""

    trainer: str
    known: Known
    known_of_evaluation: Known

    def follow(self, args: Namespace, file: JobFile, defaults: Mapping[str, object]) -> dict[str, object]:
        """Applies the tables and the shared rules. Returns the problems, for `refuse`. It works without the trainer.

        defaults: those of the trainer's own flags. `args` also has the flags of Megatron and SGLang, which pass.
        """
        flags = {name: value for name, value in vars(args).items() if name in defaults}
        found = self.known.problems(flags, file, lambda _: defaults, spelled)
        for dataset in args.eval_datasets or ():
            found |= self.known_of_evaluation.problems(
                vars(dataset), file, self._defaults_of_evaluation, "{} of an evaluation".format
            )
        return found | shared_problems(self.trainer, args, file)

    def _defaults_of_evaluation(self, _: Sequence[str]) -> dict[str, object]:
        return defaults_of_fields(importlib.import_module(f"{self.trainer}.utils.eval_config").EvalDatasetConfig)
