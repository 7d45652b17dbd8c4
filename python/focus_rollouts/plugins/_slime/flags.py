"""Checks the flags of slime or a fork of it against that trainer's table."""

from __future__ import annotations

import dataclasses
import importlib
import importlib.util
import pathlib
import re
from argparse import ArgumentParser, Namespace
from collections.abc import Mapping, Sequence
from typing import Any, NoReturn

from .._jobfile import JobFile
from .._settings import Known, defaults_of_fields
from .rules import shared_problems, spelled

# Messages in the trainer's source name Megatron's flags too, so only the calls that add a flag count.
_ADDS_A_FLAG = r'(?:add_argument\(\s*"--|reset_arg\(\s*parser,\s*"--|dest=")([\w-]+)"'


@dataclasses.dataclass(frozen=True)
class Table:
    """trainer: the name of its package. The tables have its flags, and the fields of its `EvalDatasetConfig`."""

    trainer: str
    known: Known
    known_of_evaluation: Known

    def flags_of(self, args: Namespace) -> dict[str, Any]:
        """Returns the values of the trainer's own flags, without those of Megatron, FSDP and SGLang.

        It finds their names in the trainer's source, because its parser adds the flags of those libraries too.
        """
        spec = importlib.util.find_spec(f"{self.trainer}.utils.arguments")
        assert spec and spec.origin
        source = pathlib.Path(spec.origin).read_text(encoding="utf-8")
        names = {name.replace("-", "_") for name in re.findall(_ADDS_A_FLAG, source)}
        return {name: value for name, value in vars(args).items() if name in names}

    def follow(self, args: Namespace, file: JobFile, flags: Mapping[str, object]) -> dict[str, object]:
        """Applies the tables and the shared rules. Returns the problems, for `refuse`. It works without the trainer.

        flags: the result of `flags_of`.
        """
        found = self.known.problems(flags, file, self._defaults_of_flags, spelled)
        for dataset in args.eval_datasets or ():
            found |= self.known_of_evaluation.problems(
                vars(dataset), file, self._defaults_of_evaluation, "{} of an evaluation".format
            )
        return found | shared_problems(self.trainer, args, file)

    def _defaults_of_flags(self, names: Sequence[str]) -> dict[str, object]:
        """Returns the defaults of the trainer's parser, or none if this process cannot import that parser."""
        try:
            arguments = importlib.import_module(f"{self.trainer}.utils.arguments")
            provider = getattr(arguments, f"get_{self.trainer}_extra_args_provider")
        except (ImportError, AttributeError):
            return {}
        parser = provider()(_QuietParser())
        # `get_default` also returns None for a flag of another parser.
        return {action.dest: parser.get_default(action.dest) for action in parser._actions if action.dest in names}

    def _defaults_of_evaluation(self, _: Sequence[str]) -> dict[str, object]:
        try:
            config = importlib.import_module(f"{self.trainer}.utils.eval_config")
        except ImportError:
            return {}
        return defaults_of_fields(config.EvalDatasetConfig)


class _QuietParser(ArgumentParser):
    """miles tries its parser on the command line of this process, which is Ray's, and goes on if that fails."""

    def error(self, message: str) -> NoReturn:
        raise SystemExit(message)
