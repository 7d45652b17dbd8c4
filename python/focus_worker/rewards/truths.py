"""Finds the parameters of a reward that get the ground truth."""

from __future__ import annotations

import ast

from ..adapters.rewards.base import Convention


class Truths:
    """The parameters of one function for the ground truth."""

    def __init__(self, convention: Convention, bound: set[str]) -> None:
        """bound has the keywords that functools.partial has bound."""
        code = convention.code
        self.only_columns = convention.column_parameters()  # without a column of its name, each keeps its default
        self.parameters = [name for name in convention.truth_parameters() if name not in self.only_columns | bound]
        # This parameter gets the column that the job chooses as the ground truth. It is "" if there is no single one.
        self.answer = self.parameters[0] if len(self.parameters) == 1 and self.parameters != ["test_cases"] else ""
        required = code.signature.missing(code.options)
        # The function cannot score a task without a ground truth, because it reads the truth under these names.
        self.needed = [name for name in self.parameters if name in required]
        for name in ("ground_truth", "ground_truths", "labels", "answers"):
            is_unfilled = name in convention.names and name not in (*self.parameters, *code.options)
            # A reward for the format has such a parameter too, but does not read it.
            is_read = is_unfilled and may_read(code.source, name)
            if is_read and (convention.passes_truth or convention.is_batch and name in required):
                self.needed.append(name)
        self.needed += convention.truths_in_source()


def may_read(source: str, parameter: str) -> bool:
    """Says whether a function may read a parameter. A function without a source may read any."""
    return not source or any(
        isinstance(node, ast.Name) and node.id == parameter for node in ast.walk(ast.parse(source))
    )
