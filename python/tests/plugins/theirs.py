"""Runs definitions from the source of a trainer, and compares its advantages with those of focus.

To import these modules would need Ray, an inference engine and a GPU. FOCUS_TRAINERS lists the folders that hold
the packages, as PATH does.
"""

import __future__

import ast
import collections
import os
import pathlib
import types
import typing
import unittest
from unittest import mock

import numpy
import runs
import torch
from focus_rollouts import Run, complete, info, trainable, weighted

SIZE = 8


def load(file, *names, **given):
    """Returns functions, methods and classes of a file, unchanged. given: other global names that they use."""
    path = next(  # as with an import, the first folder wins
        path
        for folder in os.environ["FOCUS_TRAINERS"].split(os.pathsep)
        if (path := pathlib.Path(folder, file)).exists()
    )
    kinds = (ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef)
    found = [node for node in ast.walk(ast.parse(path.read_text())) if isinstance(node, kinds) and node.name in names]
    space = (
        vars(typing)
        | {"torch": torch, "np": numpy, "defaultdict": collections.defaultdict, "logger": mock.Mock()}
        | given
    )
    exec(compile(ast.Module(found, []), path, "exec", flags=__future__.annotations.compiler_flag), space)  # noqa: S102
    return types.SimpleNamespace(**{name: space[name] for name in names})


def unregistered(_):
    """Stands for a decorator that registers a function."""
    return lambda function: function


def padded(lists):
    return torch.nn.utils.rnn.pad_sequence([torch.as_tensor(one) for one in lists], batch_first=True)


def batches(*more):
    """Yields the groups of runs with failed rollouts, and with cut ones that are left out."""
    for run in (runs.flaky(), runs.cut(), *more):
        groups = list(Run(run).groups())
        assert not all(complete(group, SIZE) for group in groups), "no rollout failed"
        yield groups


def kept(groups):
    return [row for group in groups for row in group if trainable(row)]


def filler_scale(row):
    """Returns the factor by which fillers raise the advantages of a group, because they lower its deviation."""
    return ((SIZE - 1) / max(row["trained_rollouts"] - 1, 1)) ** 0.5


class GradientTest(unittest.TestCase):
    def assert_gradient(self, rows, got, scale=lambda row: 1):
        """got has the trainer's advantage times its loss mask, for each row and each token after the prompt."""
        self.assertTrue(any(any(weighted(row)) for row in rows if trainable(row)), "all advantages are 0")
        for row, tokens in zip(rows, got, strict=True):
            want = [a * scale(row) for a in weighted(row)[row["prompt_len"] :]] if trainable(row) else []
            # Equal rewards such as -0.2 differ from their mean in float32, and the trainer divides that by 1e-6.
            rounding = 0.02 if info(row).get("zero_spread") else 1e-5
            numpy.testing.assert_allclose(
                tokens, want + [0] * (len(tokens) - len(want)), rtol=2e-3, atol=rounding, err_msg=row["sample_id"]
            )
