"""Shows that the oracle can fail: plays one right job, and then damages its rows or misstates its job, one way at a time."""

import json
import pickle
import re
import tempfile
import unittest
from pathlib import Path

import check_figures
import check_readers
import features
import focus_rollouts
import oracle
import tokens
from findings import Findings
from rollouts import Run, read_rows
from trial import Trial
from user import parcel

FEATURES = features.PLAIN | {
    "context": "summarize",
    "search": "rewind",
    "credit": "mistake",
    "think": "drop",
    "reward": "sum",
    "episode": "texts",
    "teacher": "server",
    "pictures": "yes",
}


def token(column, change, offset=0):
    def damage(rows, job):
        at = rows[0]["prompt_len"] + offset
        rows[0][column][at] = change(rows[0][column][at])

    return damage


def column(name, change):
    return lambda rows, job: rows[0].update({name: change(rows[0][name])})


def limit(**keys):
    return lambda rows, job: job.sources["a"]["agent"].update(keys)


def returned(key, change):
    def damage(rows, job):
        for rollout in Run(job, rows).rollouts:
            for values in rollout.returned(key):
                values[key] = change(values[key])

    return damage


def episode(key, change):
    def changed(text):
        got = parcel.unpack(text)
        return parcel.pack({**got, key: change(got[key])})

    return returned("episode", changed)


def message(index, **fields):
    return episode("completion", lambda messages: [m | fields if i == index else m for i, m in enumerate(messages)])


def train_all(rows, job):
    for row in rows:
        row["loss_mask"] = row["sampled_mask"]


def lose_a_tree(rows, job):
    rows[:] = [row for row in rows if row["tree_id"] != rows[0]["tree_id"]]


def end_with_a_fold(rows, job):
    first_fold = [row["kind"] for row in rows].index("fold")
    del rows[first_fold + 1 :]


def rewind_later(rows, job):
    for row in rows:
        if "rewound_to" in row["info"]:
            row["info"]["rewound_to"] += 1


# The check that must fail, and the damage.
DAMAGES = [
    ("not sampled so", token("token_ids", lambda x: x + 1)),
    ("not sampled so", token("token_ids", lambda x: x + 1, -16)),
    ("not sampled so", column("pictures", lambda pictures: [{"sha256": "f" * 64}, *pictures[1:]])),
    ("not sampled so", column("span_version", lambda versions: ["1"] * len(versions))),
    ("logprobs", token("logprobs", lambda x: x - 1e-3)),
    ("teacher_logprobs", token("teacher_logprobs", lambda x: x - 1e-3)),
    ("top logprobs", lambda rows, job: job.keys.update(sampling={"top_logprobs": 2})),
    ("advantage", token("advantages", lambda x: x + 1e-3)),
    ("advantage", lambda rows, job: job.keys.update(credit={})),
    ("weight", token("weights", lambda x: x * 2)),
    ("trained once", token("loss_mask", lambda x: 0)),
    ("trained once", train_all),
    ("loss_mask", token("loss_mask", lambda x: 1, -1)),
    ("reply in no row", lose_a_tree),
    ("fold without a reply", end_with_a_fold),
    ("start of a rewind", rewind_later),
    ("rewound_to", rewind_later),
    ("reward", column("reward", lambda x: x + 1 / 512)),
    ("truncated", column("truncated", lambda x: 1 - x)),
    ("messages", column("messages", lambda text: text.replace('"content":"', '"content":"x'))),
    ("reasoning in messages", column("messages", lambda text: text.replace("reasoning_content", "other"))),
    ("valid", lambda rows, job: job.keys["credit"].update(drop_zero_spread=True)),
    ("max_steps", limit(max_steps=3)),
    ("max_rollout_tokens", limit(max_rollout_tokens=60)),
    ("max_response_tokens", limit(max_response_tokens=20)),
    ("response", returned("response", lambda text: "")),
    ("text: answer", returned("answer", lambda text: text[1:])),
    ("text: reply", returned("reply", lambda text: text[1:])),
    ("text: prompt_and_reply", returned("prompt_and_reply", lambda text: text[1:])),
    ("episode replies", episode("completion", lambda messages: messages[2:])),
    ("episode reply", message(0, content="other")),
    ("episode reasoning", message(0, reasoning_content="")),
    ("episode calls", message(0, tool_calls=[{"id": "other", "function": {}}])),
    ("episode observations", message(1, content="other")),
    ("episode observations", episode("completion", lambda messages: [*messages, {"role": "user", "content": "notes"}])),
    ("episode text", episode("text", lambda text: text.partition("</think>")[2])),
    ("episode ids", episode("ids", lambda ids: ids[:-1])),
    ("episode prompt_ids", episode("prompt_ids", lambda ids: ids[1:])),
    ("episode notes", episode("notes", lambda notes: notes[1:])),
]


def after_exceptions(change):
    def damage(rows, job):
        for row in rows:
            if "failure_detail" in row["info"].get("volatile", {}):
                change(row)

    return damage


BROKEN_DAMAGES = [
    ("reward after an exception", after_exceptions(lambda row: row.update(reward=1 / 32))),
    ("reward after an exception", lambda rows, job: job.features.update(env="step_raises")),
    ("a reward reads a broken episode", after_exceptions(lambda row: row["info"].update(rewards=[{"name": "score"}]))),
    ("traceback", after_exceptions(lambda row: row["info"].pop("volatile"))),
    ("reward", lambda rows, job: job.features.update(env="step")),  # then the oracle leaves out get_reward
]


def manager(kind, **keys):
    return lambda rows, job: job.contexts["a"][kind].update(keys)


def manager_args(**args):
    return lambda rows, job: job.contexts["a"]["python"]["args"].update(args)


def each_row(name, change):
    def damage(rows, job):
        for row in rows:
            row[name] = change(row[name])

    return damage


def shown(pattern):
    """Overwrites a text in the ids of all rows."""
    return each_row(
        "token_ids", lambda ids: tokens.encode(re.sub(pattern, lambda match: "X" * len(match[0]), tokens.decode(ids)))
    )


def row_for_each_turn(rows, job):
    rows[:] = [{**row, "info": {**row["info"], "turns": [turn]}} for row in rows for turn in row["info"]["turns"]]


LIST_DAMAGES = [
    ("segment passes its end", manager("segments", tokens=12)),
    ("segment passes its end", manager("segments", stop=["\n"])),
    ("segment ends early", manager("segments", tokens=14)),
    ("segment ends early", manager("segments", stop=["\n\n", "/m>"])),
    ("segments without their manager", lambda rows, job: job.contexts["a"].pop("segments")),
    ("segments in two rows", row_for_each_turn),
    ("max_tokens", limit(max_tokens=20)),
    ("fold continues the row", row_for_each_turn),
    ("fold continues the ids", manager("summarize", in_place=False)),
    ("fold without its manager", lambda rows, job: job.contexts["a"].pop("summarize")),
    ("span_tag", each_row("span_tag", lambda tags: ["task"] * len(tags))),
    ("kind", each_row("kind", lambda kind: "fold")),
    ("notes in the prompt", shown(r"(?<=is done\.\n\n)\w+")),
    ("keep_turns", manager("summarize", keep_turns=2)),
    ("max_folds", manager("summarize", max_folds=0)),
    ("fold although masking made room", manager("summarize", trigger={"max": 2000})),
    ("masked results", manager("mask_observations", keep=2)),
    ("masked results", manager("mask_observations", trigger={"kind": "turns"}, batch=2)),
    ("results beside masked ones", shown("output removed")),
    ("unread result is lost", shown("RIGHT")),
    ("recalled text", shown('(?<="text": ")[a-z]+')),
]
BACKGROUND_DAMAGES = [("neither summarised nor kept", shown(r"seen(?= \w{8} left 2)"))]
REQUEST_DAMAGES = [("open request is lost", shown(r"seen(?= \w{8} left)"))]
TOOL_DAMAGES = [
    ("tools of a turn", shown(r"(?<=Go\d\d):1")),
    ("tools of a row", each_row("tools", lambda text: text and text.replace(":1", ":0"))),
]
GUIDED_DAMAGES = [("first words", shown("so far"))]
STEP_DAMAGES = [
    ("length of a cut reply", limit(max_tokens=121)),
    ("seeds", lambda rows, job: job.features.update(seeds="no")),
    ("max_steps", manager("keep_recent", no_step=False)),
    ("steps are left", limit(max_steps=5)),
    ("node of the last turn", each_row("branch", lambda nodes: [*nodes, nodes[-1] + 100])),
]
ROW_DAMAGES = [
    ("tag of the task", column("token_ids", lambda ids: [*b"</tool_call>Play a with luck 0!", *ids[31:]])),
    ("variables of the task", column("token_ids", lambda ids: [*b"UNSET", *ids[5:]])),
    ("stored variables", lambda rows, job: rows[0]["info"]["task"].pop("chat_template_kwargs")),
]
START_DAMAGES = [
    ("first start", lambda rows, job: job.sources["a"]["tasks"]["start"].update(step=2)),
    ("given notes of a group", shown("</m> notes")),
    ("given notes are not the policy's", shown(r"\w(?= </m> notes)")),
    ("given notes are in a row", shown(r"\w{6}(?= </m> notes)")),
]


def untrained(**columns):
    def damage(rows, job):
        for row in rows:
            if row["info"].get("invalid") == "untrained":
                row.update(columns)

    return damage


def lose_the_notes(rows, job):
    rows[:] = [row for row in rows if row["kind"] != "fold"]


def lose_the_rivals(rows, job):
    rows[:] = [row for row in rows if "rewound_to" not in row["info"]]


def lose_a_rollout(rows, job):
    lost = next(row["rollout_id"] for row in rows if "rewound_to" not in row["info"])
    rows[:] = [row for row in rows if row["rollout_id"] != lost]


MANAGER_DAMAGES = [
    ("conversation of the manager", shown("edited")),
    ("conversation of the manager", shown(r"(?<=Pinned )\w+")),
    ("conversation of the manager", shown(r"(?<=Change )\d")),
    ("question of the manager", shown(r"(?<=Write the notes )\w+")),
    ("question continues the ids", shown(r"(?s)Play(?=.*Write the notes)")),
    ("tools of a question", shown(r"(?s)Pins(?=.*Write the notes)")),
    ("row of a question", row_for_each_turn),
    ("question without its turn", lose_the_notes),
    ("notes that nobody asked for", manager_args(seed=2)),
    ("open reply", shown("~")),
    (
        "changes of the manager",
        each_row("span_context_version", lambda versions: [2 * version for version in versions]),
    ),
    ("untrained notes are valid", untrained(valid=1)),
    ("max_steps", limit(max_steps=7)),
    ("episode notes", episode("notes", lambda notes: notes[1:])),
]


def stored_state(**entries):
    def damage(rows, job):
        info = rows[0]["info"]
        info["credit_state"] = json.dumps({"0": json.loads(info["credit_state"])["0"] | entries})

    return damage


METHOD_DAMAGES = [
    ("memory of a search", stored_state(visits=2)),
    ("memory of a search", stored_state(saw=1)),
    ("shared_additions", lambda rows, job: rows[0]["info"].pop("shared_additions")),
    ("rollouts of a search in Python", lose_a_rollout),
    ("branches of a search in Python", each_row("logprobs", lambda logprobs: [0] * len(logprobs))),
    ("rivals of a search in Python", lose_the_rivals),
    ("hinted replies", each_row("info", lambda info: {key: info[key] for key in info.keys() - {"hinted"}})),
    ("say", shown("Try again")),
    ("outcome_adaptive", column("outcome_adaptive", lambda x: 0)),
    ("advantage", each_row("advantages", lambda advantages: [x + 1 / 512 for x in advantages])),
    ("trained once", lambda rows, job: job.keys.update(credit={})),  # then the oracle masks nothing
    ("estimate", each_row("info", lambda info: {**info, "estimate": 0})),
]
# These change each rollout after the oracle has given it its reward.
FIGURE_DAMAGES = [
    ("left_out", lambda rollout: setattr(rollout, "reward", None)),
    ("hinted_successes", lambda rollout: setattr(rollout, "reward", 0)),
    ("value of the root", lambda rollout: setattr(rollout, "reward", rollout.reward + 1 / 512)),
    ("answer of the search", lambda rollout: rollout.last["info"].pop("volatile")),
]
QUESTION_DAMAGES = [
    ("begin of a question", manager_args(begin="Y")),
    ("conversation of a sub-agent", shown("No steps are left")),
    ("tools of a sub-agent", shown(r"(?s)move(?=.*Help with luck)")),
    ("row of a sub-agent", row_for_each_turn),
    ("episode replies", lose_the_notes),
    ("question of a search", shown("(?<=assistant\n)[a-h]")),
]


class PlayedJob(unittest.TestCase):
    job_features = FEATURES

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        with Trial(cls.job_features, 1, Path(folder)) as trial:
            trial.run()
            cls.stored = focus_rollouts.Run(Path("run").resolve())
            cls.saved = pickle.dumps((read_rows(Path("run")), trial.job))
            cls.record = trial.policy.record
            cls.export = trial.focus("export", "run", "--reward", ">0.5")

    def checked(self, damage=lambda rows, job: None):
        rows, job = pickle.loads(self.saved)
        damage(rows, job)
        found, run = Findings(), Run(job, rows)
        oracle.check(found, run, self.record)
        return found, run

    def assert_noticed(self, damages):
        for number, (check, damage) in enumerate(damages):
            with self.subTest(check, number=number):
                found, _ = self.checked(damage)
                self.assertIn(check, found.wrong)


class BrokenEnvironmentTest(PlayedJob):
    job_features = features.PLAIN | {"env": "step_zero", "reward": "sum", "search": "tree_grpo"}

    def test_the_job_is_right(self):
        found, _ = self.checked()
        self.assertEqual(found.wrong, {})

    def test_each_damage_is_noticed(self):
        self.assert_noticed(BROKEN_DAMAGES)

    def test_wrong_warnings_are_noticed(self):
        found, run = self.checked()
        found.met["broken rewards"] += 1
        check_readers.check_warnings(found, run, [{"code": "", "text": "odd"}] * 2)
        self.assertEqual(
            set(found.wrong),
            {
                "warning without a code",
                "repeated warnings",
                "warnings of a biased search",
                "warning of a broken environment",
                "warning of a broken reward",
            },
        )


class LotsTest(PlayedJob):
    job_features = features.PLAIN | {"search": "roulette"}

    def test_the_job_is_right(self):
        found, _ = self.checked()
        self.assertEqual(found.wrong, {})

    def test_each_damage_is_noticed(self):
        self.assert_noticed(
            [
                ("weight", lambda rows, job: [row.update(weights=[1.0] * len(row["weights"])) for row in rows]),
                ("reward of a stopped rollout", lambda rows, job: [row.update(reward=0.5) for row in rows]),
            ]
        )


class ListTest(PlayedJob):
    job_features = features.PLAIN | {
        "env": "tools",
        "context": "list",
        "segments": "stop",
        "in_place": "yes",
        "workspace": "yes",
        "think": "drop",
    }
    damages = LIST_DAMAGES

    def test_the_job_is_right(self):
        found, _ = self.checked()
        self.assertEqual(found.wrong, {})

    def test_each_damage_is_noticed(self):
        self.assert_noticed(self.damages)


class GuidedTest(ListTest):
    job_features = features.PLAIN | {"env": "tools", "context": "summarize", "in_place": "guided", "think": "open"}
    damages = GUIDED_DAMAGES


class ChangingToolsTest(ListTest):
    job_features = features.PLAIN | {"env": "tools", "offers": "changing", "context": "keep_recent"}
    damages = TOOL_DAMAGES


class BackgroundTest(ListTest):
    job_features = features.PLAIN | {"context": "prefix_summary", "background": "yes"}
    damages = BACKGROUND_DAMAGES


class DialogueTest(ListTest):
    job_features = features.PLAIN | {"context": "summarize"}
    damages = REQUEST_DAMAGES


class StepsTest(ListTest):
    job_features = features.PLAIN | {
        "env": "tools",
        "context": "keep_recent",
        "segments": "tokens",
        "no_step": "yes",
        "limit": "steps",
        "reward": "sum",  # it reads the final answer, without which all rollouts are truncated and none is exported
        "rows": "column",
    }
    damages = STEP_DAMAGES + ROW_DAMAGES


class OpeningTest(ListTest):
    job_features = features.PLAIN | {"opening": "reset"}
    damages = (("opening", shown("WIN")),)


class StartsTest(ListTest):
    job_features = features.PLAIN | {"env": "tools", "context": "summarize", "start": "column", "episode": "trl"}
    damages = START_DAMAGES


class ManagerTest(ListTest):
    job_features = features.PLAIN | {"context": "python", "segments": "tokens", "episode": "trl"}
    damages = MANAGER_DAMAGES


class MethodsTest(ListTest):
    job_features = features.PLAIN | {"search": "python", "credit": "python", "value": "python"}
    damages = METHOD_DAMAGES

    def wrong_figures(self, damage):
        found, run = self.checked()
        for rollout in run.rollouts:
            damage(rollout)
        check_figures.check(found, run, self.stored)
        return found.wrong

    def test_wrong_figures_are_noticed(self):
        self.assertEqual(self.wrong_figures(lambda rollout: None), {})
        for check, damage in FIGURE_DAMAGES:
            with self.subTest(check):
                self.assertIn(check, self.wrong_figures(damage))


class CriticTest(ListTest):
    job_features = features.PLAIN | {"context": "summarize", "credit": "critic"}
    damages = (("advantage", lambda rows, job: job.keys.update(credit={})),)


class QuestionsTest(ListTest):
    job_features = MethodsTest.job_features | {"env": "tools", "context": "python", "episode": "verl"}
    damages = QUESTION_DAMAGES

    def test_branches_go_on_from_the_moves_of_sub_agents(self):
        found, _ = self.checked()
        self.assertGreater(found.met["replayed moves of sub-agents"], 0)


class OracleTest(PlayedJob):
    def test_the_job_is_right(self):
        found, run = self.checked()
        check_readers.check_export(found, run, self.export, notes=False)
        self.assertEqual(found.wrong, {})

    def test_each_damage_is_noticed(self):
        self.assert_noticed(DAMAGES)

    def test_repeated_and_missing_targets_are_noticed(self):
        for output, notes in (self.export * 2, False), (self.export, True):
            found, run = self.checked()
            check_readers.check_export(found, run, output, notes=notes)
            self.assertIn("export targets", found.wrong)

    def test_a_covering_set_has_just_the_accepted_pairs(self):
        self.assertEqual(
            {pair for job in features.covering(1, features.ACCEPTED) for pair in features.pairs(job)}, features.ACCEPTED
        )
