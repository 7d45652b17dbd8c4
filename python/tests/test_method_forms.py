"""Sends odd values through each entrance of a method and of a program. A conversion outside of its list fails here."""

import contextlib
import dataclasses
import decimal
import enum
import io
import json
import pathlib
import types
import warnings

import numpy as np
from focus_rollouts import JobError, play
from focus_rollouts.context import ContextManager, Trigger, Turns
from test_boundary import CALL, Walk
from test_columns import warnings_of
from test_objects import ObjectTest

READ, NAMED, REFUSED = "read", "named", "refused"
Word = enum.Enum("Word", {"USER": "user"}, type=str)
Box = dataclasses.make_dataclass("Box", ["size"])
NOTE = {"role": "user", "content": "Go, noted."}
OWN_CALL = '<tool_call>\n{"name": "look", "arguments": {}}\n</tool_call>'


class Thing:
    def __repr__(self):
        return "Thing"


class Said:
    """A message with the attributes and the dump of OpenAI's class."""

    def __init__(self, **fields):
        vars(self).update({"refusal": None, "annotations": [], "tool_calls": None} | fields)

    def model_dump(self, **_):
        return dict(vars(self))

    def __repr__(self):
        return "Said"


# Each entry has a value, what focus does with it, and what it then means.
FLAGS = [
    (False, READ, False),
    (np.True_, READ, True),
    (0, READ, False),
    ([False], READ, False),
    (np.array([True]), READ, True),
    (None, READ, False),
    ([], READ, False),
    (2, REFUSED, None),
    ("yes", REFUSED, None),
]
MESSAGES = [
    ((NOTE,), READ, NOTE),
    (NOTE, READ, NOTE),
    (Said(**NOTE), READ, NOTE),
    ([Said(**NOTE).model_dump()], READ, NOTE),
    ([types.SimpleNamespace(role=Word.USER, content=NOTE["content"])], READ, NOTE),
    ([types.MappingProxyType(NOTE)], READ, NOTE),
    (NOTE["content"], REFUSED, None),
    ([("user", "Go.")], REFUSED, None),
    ([NOTE | {"content": Box(1)}], REFUSED, None),
    ([NOTE | {"refusal": "No."}], REFUSED, None),
]
RESULTS = [
    (None, READ, "Done."),
    (1.5, READ, "1.5"),
    ({"a": [1, None]}, READ, "{'a': [1, None]}"),
    ([], READ, "[]"),
    ([{"type": "key"}], READ, "[{'type': 'key'}]"),
    ([{"type": "text", "text": "a"}], READ, "a"),
    (Said(role="assistant", content="a"), READ, "a"),
    ({"role": "tool", "content": [{"type": "text", "text": "a"}]}, READ, "a"),
    (NOTE, READ, str(NOTE)),
    (Thing(), READ, "Thing"),
    ([{"type": Thing()}], READ, "[{'type': Thing}]"),
    ([{"type": "text", "text": "a", "id": 7}], READ, "[{'type': 'text', 'text': 'a', 'id': 7}]"),
    (Word.USER, READ, "Word.USER"),
    (b"a", READ, "b'a'"),
    (np.arange(1001), READ, str(list(range(1001)))),
    (object(), REFUSED, None),
]
NUMBERS = [
    (np.float32(0.5), READ, 0.5),
    (True, READ, 1),
    (decimal.Decimal("0.5"), READ, 0.5),
    ("0.5", REFUSED, None),
    (np.str_("0.5"), REFUSED, None),
    ({"score": 0.5}, REFUSED, None),
    (1j, REFUSED, None),
    (Thing(), REFUSED, None),
]


class Forms(ObjectTest):
    def played(self, *replies, **keys):
        """Returns the only episode of a job, and keeps the run and its warnings about values."""
        script = [{"prompt": "", "turns": [[reply] for reply in replies or (CALL, "End.")]}]
        pathlib.Path("walk.yaml").write_text(json.dumps(script))
        job = {"policy": {"kind": "scripted", "path": "walk.yaml"}, "search": {"size": 1}, "tasks": ["Go on."]}
        job["warnings"] = {"task-lost": "ignore"}  # some managers return only the value under test
        with contextlib.redirect_stderr(io.StringIO()), warnings.catch_warnings(action="ignore"):
            self.ran = play(job if "player" in keys else job | {"env": Walk}, quiet=True, **keys)
        self.told = warnings_of(self.ran, "program-answer", "method-ignored")
        return next(iter(self.ran.episodes()))

    def credited(self, **keys):
        """Returns the rollouts that an estimator gets, whose `turns` are only those that are trained."""
        groups = []
        self.played(credit=lambda rollouts: groups.append(rollouts) or [0] * len(rollouts), **keys)
        return groups[-1]

    def check(self, table, meaning, named=""):
        """meaning(value) plays a job, and returns what the value has meant there. Each warning must match `named`."""
        for value, fate, want in table:
            with self.subTest(repr(value)):
                if fate == REFUSED:
                    self.assertRaises(JobError, meaning, value)
                    continue
                self.assertEqual(meaning(value), want)
                self.assertEqual(len(self.told), fate == NAMED, self.told)
                for text in self.told:
                    self.assertRegex(text, named)


class Managers(Forms):
    def test_the_flag_of_a_trigger_and_of_should_compact(self):
        def by_trigger(value):
            class Odd(Trigger):
                def fires(self, prompt, state):
                    return value

            class Manager(ContextManager):
                trigger = Odd()

                def compact(self, c):
                    return [NOTE] if c.turn == 1 else None

            self.played(context=Manager)
            return len(list(self.ran.rows())) > 1

        def by_hook(value):
            class Manager(ContextManager):
                def should_compact(self, rs, prompt):
                    return value

                def compact(self, c):
                    return [NOTE] if c.turn == 1 else None

            self.played(context=Manager)
            return len(list(self.ran.rows())) > 1

        table = [*FLAGS, ("False", REFUSED, None), ([False, False], REFUSED, None)]
        self.check(table, by_trigger)
        self.check(table, by_hook)

    def test_the_flag_train_after_an_await(self):
        def trained(value):
            async def compact(c):
                if c.turn == 1:
                    await c.ask([NOTE], train=False)
                    await c.ask([NOTE | {"content": "Again."}], train=value)

            return any(turn.kind == "fold" for rollout in self.credited(context=compact) for turn in rollout.turns)

        self.check(FLAGS, trained)

    def test_the_messages_of_compact(self):
        def first_message(value):
            seen = []

            def compact(c):
                seen.append(c.messages[0])
                return None if c.folds else value

            self.played(CALL, CALL, "End.", context=compact)
            return seen[-1]

        self.check([*MESSAGES, ([NOTE | {"content": {}}], REFUSED, None)], first_message)

    def test_a_reply_as_an_object_is_no_change(self):
        def compact(c):
            return [Said(**message) for message in c.messages]

        self.played(context=compact)
        self.assertEqual(len(list(self.ran.rows())), 1)

    def test_a_call_as_an_object(self):
        def written(name):
            function = types.SimpleNamespace(name="go", arguments="{}")
            call = types.SimpleNamespace(id=name, function=function)
            reply = types.SimpleNamespace(role="assistant", content=None, tool_calls=[call])
            seen = []

            def compact(c):
                seen[:] = c.messages
                result = {"role": "tool", "content": "1", "tool_call_id": str(name)}
                return None if c.folds else [NOTE, reply, result]

            self.played(CALL, CALL, "End.", context=compact)
            return seen[1]["tool_calls"][0]["id"]

        self.check([("a", READ, "a"), (7, READ, "7"), (Thing(), REFUSED, None)], written)

    def test_the_results_of_tools(self):
        def of_manager(value):
            class Manager:
                def look(self):
                    """Looks."""
                    return value

            return self.played(OWN_CALL, "End.", context=Manager).calls[0].result

        def of_sub_agent(value):
            results = []

            def look():
                """Looks."""
                return value

            async def compact(c):
                if not c.turn:
                    results.extend(call.result for call in (await c.ask([NOTE], tools=[look])).calls)

            self.played(OWN_CALL, "End.", context=compact)
            return results[-1]

        self.check([*RESULTS, ([NOTE], REFUSED, None)], of_manager)
        self.check([*RESULTS, ([NOTE], READ, str([NOTE]))], of_sub_agent)

    def test_the_attributes_of_a_manager(self):
        class Forgets(Trigger):
            def fires(self, prompt, state):
                return True

            def relieve(self, state):
                pass

        cases = [
            ({"max_tokens": np.int64(64), "final_answer": [False], "trigger": Turns(2.0)}, None),
            ({"max_tokens": "64"}, "`max_tokens` of the manager is '64'"),
            ({"max_tokens": 64.5}, "is 64.5. Write a whole number"),
            ({"final_answer": "no"}, "`final_answer` of the manager is 'no'. Write True or False"),
            ({"trigger": Turns(1.5)}, "`trigger` has .* Write a whole number"),
            ({"trigger": Forgets()}, "Forgets.relieve returned None"),
        ]
        for attributes, named in cases:
            with self.subTest(named), self.assertRaisesRegex(JobError, named) if named else contextlib.nullcontext():
                self.played(context=type("Manager", (ContextManager,), {"compact": lambda _, c: [NOTE], **attributes}))


class Searches(Forms):
    def test_the_flags_of_expand(self):
        def trained(value):
            async def search(t):
                await t.expand([t.root])
                await t.expand([t.root], train=value)

            return sum(bool(rollout.turns) and not rollout.probe for rollout in self.credited(search=search)) == 2

        self.check(FLAGS, trained)

        async def apart(t):
            await t.expand([t.root] * 2, apart="yes")

        with self.assertRaisesRegex(JobError, "t.expand: apart is 'yes'"):
            self.played(search=apart)

    def test_the_messages_of_a_hint(self):
        def last_of_prompt(value):
            async def search(t):
                await t.expand([t.root], say=value)

            messages = self.played(search=search).messages
            return {key: messages[1][key] for key in NOTE}

        member = ([NOTE | {"content": Word.USER}], REFUSED, None)
        self.check([*MESSAGES, member], last_of_prompt)

    def test_the_answer(self):
        choices = {
            "a node": (lambda paths: paths[0][-1], 0),
            "the paths": (lambda paths: paths, 0),
            "a path": (lambda paths: paths[0], 1),
            "a text": (lambda paths: paths[0][-1].text, 1),
        }
        for name, (choose, count) in choices.items():

            async def search(t, choose=choose):
                return choose(await t.expand([t.root]))

            with self.subTest(name):
                self.played(search=search)
                self.assertEqual(len(self.told), count, self.told)


class Scorers(Forms):
    def test_advantages(self):
        def advantage(value):
            self.played(credit=lambda rollouts: [value for _ in rollouts])
            return max(next(self.ran.rows())["advantages"])

        self.check(NUMBERS, advantage)

    def test_values(self):
        def node_value(value):
            seen = []

            async def search(t):
                (path,) = await t.expand([t.root], steps=1)
                seen.append(path[-1].value)
                await t.expand([path[-1]])

            self.played(search=search, value=lambda nodes: [value for _ in nodes])
            return seen[-1]

        self.check([*NUMBERS, ([0.5], READ, 0.5), ([0.5, 1], REFUSED, None)], node_value)


class Programs(Forms):
    def returning(self, value, **keys):
        async def program(base_url, api_key, model):
            import asyncio
            import urllib.request

            body = json.dumps({"model": model, "messages": [NOTE]}).encode()
            headers = {"Authorization": f"Bearer {api_key}", "Content-Type": "application/json"}
            request = urllib.request.Request(f"{base_url}/chat/completions", body, headers)
            (await asyncio.to_thread(urllib.request.urlopen, request)).close()
            return value

        return self.played("End.", player=program, **keys)

    def test_the_output(self):
        table = [
            ("42", READ, "42"),
            ([3, 5], READ, "[3, 5]"),
            ({"a": {2, 1}, "b": Box(np.int64(1))}, READ, '{"a": [1, 2], "b": {"size": 1}}'),
            (decimal.Decimal("0.5"), READ, "0.5"),
            (Word.USER, READ, "user"),
            (NOTE, NAMED, json.dumps(NOTE)),
            (Thing(), READ, "Thing"),
            ({"a": Thing()}, READ, '{"a": "Thing"}'),
            ({(1, 2): 3}, READ, "{(1, 2): 3}"),
            (object(), NAMED, "<object object>"),
        ]
        keys = {"reward": lambda episode: 1, "warnings": {"env-reward-unused": "ignore"}}
        self.check(table, lambda value: self.returning(value, **keys).output, "program returned")

    def test_the_score(self):
        table = [
            (np.float32(0.5), READ, 0.5),
            ([0.5], READ, 0.5),
            ({"reward": True}, READ, 1),
            ("0.5", REFUSED, None),
            ({"reward": "0.5"}, REFUSED, None),
            ((3, 5), REFUSED, None),
            ((3, 3), REFUSED, None),
            ({"reward": 0.25, "score": 80}, REFUSED, None),
        ]
        self.check(table, lambda value: self.returning(value).reward)
