"""The classes of the built-in context managers, against the same job with dicts."""

import contextlib
import inspect
import io
import json
import pathlib
import tempfile
import typing
import unittest

import runs
from focus_rollouts import AppendOnly, ContextTools, JobError, Segments, Summarize, play
from focus_rollouts._settings._keys import Keys
from focus_rollouts.context import (
    ContextManager,
    IncompleteCompactionError,
    PromptTokens,
    SparseCheckpoints,
    StateCounter,
    Turns,
)
from test_play import digest

JOB = {
    "tasks": {"count": 1},
    "env": {"kind": "notes", "min_hops": 2},
    "policy": "tinylm",
    "search": {"size": 1},
    "agent": {"max_steps": 3, "max_tokens": 48},
}


def settings(context):
    """Returns what `play`, `Job` and `FocusTrainer` tell the program."""
    return Keys(None, {"context": context, "mix": [{"context": context}]}).settings


class KeysTest(unittest.TestCase):
    def test_the_parameters_are_the_keys_of_the_schema(self):
        schema = json.loads((runs.REPOSITORY / "examples/job.schema.json").read_text())
        choices = [one["properties"] for one in schema["properties"]["context"]["anyOf"] if "properties" in one]
        kinds = {keys.pop("kind")["const"]: keys for keys in choices}
        scalars = {"integer": int, "number": float, "boolean": bool}
        for kind in (AppendOnly, Segments, Summarize, ContextTools):
            keys = kinds[kind._kind]
            self.assertEqual(inspect.signature(kind).parameters.keys() - {"sampling_params", "state_renderer"}, {*keys})
            hints = typing.get_type_hints(kind.__init__)
            for name, key in keys.items():
                if wanted := scalars.get(str(key.get("type"))):
                    self.assertEqual(hints[name] | None, wanted | None, name)
            given = {name: f"value of {name}" for name in keys}
            written = settings(kind(**given))[0].removeprefix("context=")
            self.assertEqual(json.loads(written), {"kind": kind._kind, **given})

    def test_an_object_is_its_dict(self):
        class Short(Segments):
            def __init__(self):
                super().__init__(8)

        triggers = [{"kind": "prompt_tokens", "max": 9}, {"kind": "turns", "every": 2}, {"kind": "state_counter"}]
        for given, want in [
            (AppendOnly, {"kind": "append_only"}),
            ([Short(), ContextTools()], [{"kind": "segments", "tokens": 8}, {"kind": "context_tools"}]),
            (Summarize(penalty_cap=0), {"kind": "summarize", "penalty_cap": 0}),
            (Summarize(sampling_params={"top_k": 1}), {"kind": "summarize", "sampling": {"top_k": 1}}),
            (
                {"kind": "keep_recent", "trigger": PromptTokens(9) | Turns(2) | StateCounter()},
                {"kind": "keep_recent", "trigger": {"kind": "any_of", "triggers": triggers}},
            ),
        ]:
            self.assertEqual(settings(given), settings(want))

    def test_what_a_dict_cannot_say_is_refused(self):
        limited = Summarize()
        limited.max_tokens = 9
        for given, want in [
            (type("Mine", (Summarize,), {"fold": print})(), "`fold` of this Mine"),
            (type("Mine", (Summarize,), {"trigger": Turns()}), "`trigger` of this Mine"),
            (type("Mine", (ContextTools,), {"schemas": print})(), "define `schemas` and `operation`"),
            (limited, "`max_tokens` of this Summarize"),
            (Summarize(trigger=type("Mine", (PromptTokens,), {})()), "this is a Mine"),
            (Summarize(trigger=PromptTokens(0)), "at least 1"),
            (PromptTokens(9), "Give it to a manager"),
        ]:
            with self.subTest(want), self.assertRaisesRegex(TypeError, f"^context: .*{want}"):
                settings(given)
        with self.assertRaisesRegex(TypeError, "render_counters"):
            Summarize(state_renderer=str)

    def test_unusable_notes_have_a_text_or_reasons(self):
        self.assertEqual(str(IncompleteCompactionError("empty")), "empty")
        self.assertEqual(str(IncompleteCompactionError(turns=(), reasons=("empty", "cut"))), "empty; cut")

    def test_a_subclass_of_that_error_keeps_its_attributes(self):
        class TooShortError(IncompleteCompactionError):
            def __init__(self):
                self.turns, self.reasons = 3, ["short"]
                super().__init__("empty")

        self.assertEqual(vars(TooShortError()), {"turns": 3, "reasons": ["short"]})


class RunsTest(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.enterContext(contextlib.redirect_stderr(io.StringIO()))

    def test_dicts_objects_and_files_give_the_same_rows(self):
        imports = "from focus_rollouts import Segments, Summarize\nfrom focus_rollouts.context import Turns\n"
        pathlib.Path("cut.py").write_text(imports + "context = Segments(8)")
        pathlib.Path("fold.py").write_text(imports + "context = Summarize(trigger=Turns(), max_reply_tokens=16)")
        dicts = [{"kind": "segments", "tokens": 8}, {"kind": "summarize", "trigger": "turns", "max_reply_tokens": 16}]
        want = play(JOB, context=dicts, out="dicts")
        self.assertIn("fold", [row["kind"] for group in want.groups() for row in group])
        objects = [Segments(8), Summarize(trigger=Turns(), max_reply_tokens=16)]
        self.assertEqual(digest(play(JOB, context=objects, out="objects")), digest(want))
        self.assertEqual(digest(play(JOB, context=["cut.py", "fold.py"], out="files")), digest(want))
        pathlib.Path("cut.py").write_text(imports + "context = Segments(0)")
        with self.assertRaisesRegex(JobError, r"cut\.py: .*tokens: 0"):
            play(JOB, context="cut.py")

    def test_branch_points_are_the_default_of_the_key(self):
        class Sparse(ContextManager):
            def branch_points(self):
                return SparseCheckpoints()

        def rows(context, **keys):
            return digest(play(JOB, context=context, search={"kind": "tree-grpo", **keys}))

        everywhere = rows(Segments(8))
        sparse = rows(Segments(8), branch_points="sparse")
        self.assertNotEqual(everywhere, sparse)
        self.assertEqual(rows([Segments(8), Sparse()]), sparse)
        self.assertEqual(rows([Segments(8), Sparse()], branch_points="every_decision"), everywhere)
