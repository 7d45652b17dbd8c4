"""long_texts makes right tasks, shows the model only notes and one chunk, gives right advantages, and goes on after a stop."""

import contextlib
import functools
import http.server
import importlib
import io
import itertools
import json
import pathlib
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import threading
import unittest
from unittest import mock

from flags import EMBEDDED
from focus_rollouts import Episode, play
from focus_rollouts.scoring import Rollout, Turn
from test_arms import ARMS, FOCUS, measure, plan
from transformers import AutoTokenizer

FOLDER = ARMS.parent / "long_texts"
SAMPLE = FOLDER / "sample"
sys.path.append(str(FOLDER))
babilong, chunks, corpus, outcomes, reader, setting, testing = map(
    importlib.import_module, ("babilong", "chunks", "corpus", "outcomes", "reader", "setting", "testing")
)
MOVE = re.compile(r"(Ann|Ben|Eva|Tim) [a-z ]+ the (\w+)\.")


def count_words(text):
    return len(text.split())


class InFolder(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))


class Files(InFolder):
    def test_a_story_has_the_facts_since_its_line_1(self):
        self.assertEqual(
            corpus.stories(SAMPLE / "qa1_train.txt")[2],
            (["Ben walked to the porch.", "Ann moved to the attic."], "Ann", "attic"),
        )

    def test_files_from_windows_give_the_same_stories_and_sentences(self):
        for name, read in ("qa1_test.txt", corpus.stories), ("book_test.txt", corpus.book):
            (self.dir / name).write_text((SAMPLE / name).read_text() + "\n", encoding="utf-8-sig", newline="\r\n")
            self.assertEqual(read(self.dir / name), read(SAMPLE / name))

    def test_a_mistake_is_named(self):
        for content, message in {
            b"1 Ann went to the attic.\n2 Where is Ann?\tporch": "facts.txt:2: .* do not leave Ann in the porch",
            b"1 Ann went to the attic.\n2 Where is Ann? attic": "facts.txt:2: write a fact",
            b"1 Ann went to the attic.": "has no question",
            b"1 Ann went to the caf\xe9.": "not in UTF-8",
        }.items():
            (self.dir / "facts.txt").write_bytes(content)
            self.assertRaisesRegex(corpus.DataError, message, corpus.stories, self.dir / "facts.txt")
        self.assertRaisesRegex(corpus.DataError, "there is no file", corpus.book, self.dir / "mine.txt")

    def test_missing_files_are_downloaded_once(self):
        site = self.dir / "site"
        site.mkdir()
        member = corpus.SOURCES["qa1_test.txt"][1]
        with tarfile.open(site / "babi.tar.gz", "w:gz") as archive:
            archive.add(SAMPLE / "qa1_test.txt", member)
        (site / "book.txt").write_text(
            "Free.\n*** START OF THE PROJECT GUTENBERG EBOOK A ***\nMr. Hill\nsat. “Why?” No end\n*** END OF THE PROJECT. Law."
        )
        handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=site)
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), handler))
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(server.shutdown)
        url = f"http://127.0.0.1:{server.server_port}"
        sources = {"facts": (f"{url}/babi.tar.gz", member), "book": (f"{url}/book.txt", ""), "gone": (f"{url}/x", "")}
        self.enterContext(mock.patch.object(corpus, "SOURCES", sources))
        self.enterContext(contextlib.redirect_stderr(io.StringIO()))
        data = self.dir / "data"
        for _ in "downloads", "reads the folder":
            self.assertEqual(corpus.stories(data / "facts"), corpus.stories(SAMPLE / "qa1_test.txt"))
            self.assertEqual(corpus.book(data / "book"), ["Mr. Hill sat.", "“Why?”"])
            shutil.rmtree(site, ignore_errors=True)
        self.assertRaisesRegex(corpus.DataError, "404.*Put that file at .*gone", corpus.book, data / "gone")
        self.assertCountEqual([path.name for path in data.iterdir()], ["facts", "book"])


class Tasks(unittest.TestCase):
    def test_chunks_keep_all_words_and_divide_only_a_sentence_that_is_too_long(self):
        text = "A b. C d e. F. G h i j k l. M."
        self.assertEqual(chunks.split(text, 4, count_words), ["A b.", "C d e. F.", "G h i j", "k l. M."])
        self.assertEqual(chunks.tail(text, 8, count_words), "F. G h i j k l. M.")
        self.assertEqual(chunks.tail(text, 7, count_words), "G h i j k l. M.")
        self.assertEqual(chunks.tail("a b c d", 2, count_words), "c d")
        self.assertRaisesRegex(ValueError, "'abcdef' goes on for more than 5", chunks.split, "ab abcdef", 5, len)

    def test_a_reader_of_the_text_finds_the_answer_the_states_and_the_last_room(self):
        for seed, tokens in itertools.product(range(20), (30, 1000)):
            for task in babilong.test_tasks(SAMPLE, "book_test.txt", tokens, 3, count_words, str(seed)):
                name = task["begin"].split()[0]
                self.assertEqual(task["prompt"][0]["content"], f"Where is {name}?")
                for at, state in enumerate(task["states"], 1):
                    moves = MOVE.findall(" ".join(task["chunks"][:at]))
                    room = dict(moves).get(name)
                    self.assertEqual(state, f"{name} is in the {room}." if room else "")
                self.assertEqual((task["answer"], task["last_room"]), (room, moves[-1][1]))
                self.assertAlmostEqual(count_words(" ".join(task["chunks"])), tokens, delta=3)
                self.assertLessEqual(max(map(count_words, task["chunks"])), babilong.CHUNK_TOKENS)

    def test_the_first_notes_solve_no_training_task_and_tell_nothing_in_a_test(self):
        for kind in "short", "places":
            tasks = babilong.training_tasks(SAMPLE, kind, 50, count_words, "1")
            self.assertEqual(len(tasks), 50)
            for task in tasks:
                self.assertNotIn(task["answer"], task["notes"])
                self.assertNotRegex(" ".join(task["chunks"]), "Eva|Tim|Snow|fox")
        tests = [babilong.test_tasks(SAMPLE, "book_test.txt", 30, 1, count_words, str(seed))[0] for seed in range(200)]
        self.assertAlmostEqual(sum(task["answer"] in task["notes"] for task in tests), 100, delta=25)  # of two rooms

    def test_the_tests_have_their_own_files_and_facts_all_over_the_text(self):
        places = []
        for seed in range(100):
            [task] = babilong.test_tasks(SAMPLE, "book_test.txt", 500, 1, count_words, str(seed))
            text = " ".join(task["chunks"])
            self.assertIn("A fox hid", text)
            self.assertNotRegex(text, "Ann|Ben|A cat sat")
            places += [int(4 * move.start() / len(text)) for move in MOVE.finditer(text)]
        for quarter in range(4):
            self.assertAlmostEqual(places.count(quarter) / len(places), 0.25, delta=0.08)

    def test_the_training_has_half_of_the_stories_that_the_last_room_solves(self):
        # The last room solves one of the sample's four stories.
        tasks = babilong.training_tasks(SAMPLE, "short", 2000, count_words, "1")
        self.assertAlmostEqual(sum(task["last_room"] == task["answer"] for task in tasks) / 2000, 0.5 / 3.5, delta=0.03)


class Method(InFolder):
    def test_only_the_beginning_of_the_answer_counts(self):
        row = {"begin": "Ann is in the", "answer": "attic"}
        for end, reward in {" attic.": 1, " Attic and": 1, " porch attic": 0, " attics": 0, "attic": 0, "": 0}.items():
            self.assertEqual(reader.score(Episode(answer=f"Ann is in the{end}", row=row)), reward, end)

    def test_longer_notes_and_answers_end_with_their_sentence(self):
        self.enterContext(mock.patch.object(reader, "WORDS", 3))
        row = {"begin": "Mr. Hill owes", "answer": "40"}
        for end, reward in {" 40.": 1, " $40. He": 1, " -40": 0, " 40.5": 0, " 40,000": 0, " 40 million": 0}.items():
            self.assertEqual(reader.score(Episode(answer=f"Mr. Hill owes{end}", row=row)), reward, end)
        for written, kept in {" 40 dollars. The": "40 dollars", " 15%.": "15%", " a b c, d": "a b c"}.items():
            self.assertEqual(reader.kept(written), kept)

    def test_advantages_are_those_of_the_exact_values(self):
        # A policy in thirds: what it writes after each chunk, by its notes. "a," and "a." are the same notes.
        policy = [{"": ["a.", "a,", "b."]}, {"a": ["a.", "a.", "b."], "b": ["a.", "b.", "b."]}]
        policy.append({"a": ["a.", "a.", "a."], "b": ["a.", "b.", "b."]})
        # The chance to end with "a", before each turn and at the end.
        value = [{"": 19 / 27}, {"a": 7 / 9, "b": 5 / 9}, {"a": 1, "b": 1 / 3}, {"a": 1, "b": 0}]
        paths = [[""]]
        for choices in policy:
            paths = [[*path, text] for path in paths for text in choices[path[-1][:1]]]
        rollouts = [
            Rollout(reward=float(p[-1] == "a."), turns=[Turn(text=f" {text}") for text in p[1:]]) for p in paths
        ]
        for path, advantages in zip(paths, reader.by_state(rollouts), strict=True):
            for turn, advantage in enumerate(advantages):
                gain = value[turn + 1][path[turn + 1][0]] - value[turn][path[turn][:1]]
                self.assertEqual(advantage is None, gain == 0)
                self.assertAlmostEqual(advantage or 0, gain / value[0][""], delta=1e-3)

    def test_each_fold_sees_the_last_notes_and_one_chunk(self):
        [task] = babilong.test_tasks(SAMPLE, "book_test.txt", 60, 1, count_words, "1")
        task["chunks"] = chunks.split(" ".join(task["chunks"]), 20, count_words)
        keys = {"policy": "tinylm", "search.size": 16, "sampling.temperature": 2, "warnings.reward-constant": "ignore"}
        run = play(setting.JOB, tasks=[task], set=keys, out=self.dir / "run", quiet=True)
        decode = AutoTokenizer.from_pretrained(EMBEDDED).decode
        sequences = {}
        for row in run.rows():
            sequences.setdefault(row["rollout_id"], []).append(row)
        for rows in sequences.values():
            notes = task["notes"]
            self.assertEqual([row["kind"] for row in rows], ["fold"] * len(task["chunks"]) + ["task"])
            for row, chunk in zip(rows, [*task["chunks"], ""]):
                prompt = re.search("user\n(.*)\nWhere is", decode(row["token_ids"]), re.DOTALL)[1]
                self.assertEqual(prompt, f"{notes} {chunk}".strip())
                written = decode(
                    list(itertools.compress(row["token_ids"], row["sampled_mask"])), skip_special_tokens=True
                )
                notes = f"{task['begin']} {reader.kept(written)}."
        self.assertEqual({len(episode.notes) for episode in run.episodes()}, {len(task["chunks"])})
        for episode in run.episodes():
            self.assertRegex(episode.answer, f"^{task['begin']}")

    def test_the_baselines_read_the_whole_text_or_take_its_last_room(self):
        own = setting.Setting(
            SAMPLE, self.dir, FOCUS, str(EMBEDDED), "cpu", 1, "", 1, 1, 2, 0, "book_test.txt", {300: 3}
        )
        texts = [" ".join(task["chunks"]) for task in testing.tasks_of(own)[300]]
        last_rooms = [MOVE.findall(text)[-1][1] for text in texts]
        by_rule = testing.by_rule(own)
        self.assertEqual([one.answer for one in by_rule], last_rooms)
        # Only the sample's question after "Tim walked to the attic." is about the last fact.
        self.assertEqual([one.solved for one in by_rule], [room == "attic" for room in last_rooms])

        self.assertEqual([one.folds for one in testing.without_folds(own, own.model, "once")], [1] * 3)
        run = testing.Run(self.dir / "once-300")
        decode = AutoTokenizer.from_pretrained(EMBEDDED).decode
        prompts = [decode(row["token_ids"]) for row in run.rows()]
        for text in texts:
            self.assertRegex("".join(prompts), f"(?s)user\n{re.escape(text)}\nWhere is (\\w+)\\?.{{,40}}\\1 is in the")

    def test_the_table_counts_each_length(self):
        tested = [outcomes.Outcome(1300, "", "", solved=number > 0) for number in range(10)]
        tested += [outcomes.Outcome(250, "", "", solved=False)] * 12
        self.assertEqual(
            outcomes.table({"arm": tested}).splitlines()[::2],
            [
                "| solved, with the 95 % interval | 250 tokens | 1,300 tokens |",
                "| arm | 0 of 12: 0 % (0 to 24) | 9 of 10: 90 % (60 to 98) |",
            ],
        )

    def test_an_outcome_counts_the_folds_that_take_and_keep_the_room(self):
        def notes(rooms):
            return [f"Ann is in the {room}" if room else "" for room in rooms.split("|")]

        row = {"begin": "Ann is in the", "answer": "attic", "notes": "Ann is in the porch."}
        row["states"] = notes("|porch.|porch.|porch.|porch.|cellar.|attic.")
        written = notes("porch.|porch, so|porch and|barn.|barn.|barn.|attic")
        episode = Episode(answer="Ann is in the attic.", reward=1, folds=7, row=row, notes=written)
        counts = {"folds": 7, "news": 3, "taken": 2, "holds": 2, "held": 1, "lost_to": ["barn"]}
        self.assertEqual(testing.outcome(9, episode), outcomes.Outcome(9, "attic", "attic.", True, **counts))
        self.assertFalse(testing.outcome(9, Episode(answer="Ann is in the barn", reward=0, row=row)).solved)

    def test_intervals_are_those_of_scipy(self):
        # binomtest(solved, count).proportion_ci(method="wilson"), in version 1.17.1
        for counts, want in {(9, 10): (0.59585, 0.98212), (0, 12): (0, 0.24249), (25, 36): (0.53144, 0.81996)}.items():
            for got, end in zip(outcomes.interval(*counts), want):
                self.assertAlmostEqual(got, end, places=5)


class Command(InFolder):
    def main(self, *flags):
        small = ["--model", EMBEDDED, "--steps", "1", "--groups", "1", "--size", "2", "--texts", "100:2,2500:1"]
        command = [sys.executable, FOLDER / "main.py", "--focus", FOCUS, "--data", SAMPLE, "--out", self.dir]
        return subprocess.run([*command, *small, *flags], capture_output=True, text=True, check=False)

    def test_it_trains_tests_draws_and_goes_on_after_a_stop(self):
        whole = self.main()
        self.assertEqual(whole.returncode, 0, whole.stderr)
        self.assertEqual(re.findall(r"(\w+), step 1", whole.stderr), ["short", "hot", "places"])
        self.assertEqual(set(re.findall(r"\[([a-z-]+)\]$", whole.stderr, re.MULTILINE)) - {"reward-constant"}, set())
        self.assertRegex(whole.stdout, r"\| trained, with folds \| \d of 2: .* \| \d of 1: ")
        self.assertIn("2,500", (self.dir / "success.svg").read_text())
        [trained] = self.dir.glob("places/focus/train-*")
        self.assertRegex(next(testing.Run(trained).rows())["method"]["estimator"], "python")
        # The embedded model's context has 2,048 tokens.
        [at_once] = testing.Run(self.dir / "at-once-2500").rows()
        self.assertAlmostEqual(len(at_once["token_ids"]), 2048 - 64, delta=64)

        (self.dir / "places/model").rename(self.dir / "places/unfinished")
        for test in self.dir.glob("trained-*"):
            shutil.rmtree(test)
        resumed = self.main()
        self.assertEqual(re.findall(r"(\w+), step 1", resumed.stderr), ["places"])
        self.assertEqual(resumed.stdout, whole.stdout)
        self.assertIn("began with another --lr: name another --out", self.main("--lr", "1").stderr)


class Arms(InFolder):
    def play(self, arm, **changes):
        function, keys = plan.read_plan(ARMS / "long_texts/plan.yaml").trial(arm)
        small = {"data": str(SAMPLE), "book": "book_test.txt", "model": str(EMBEDDED), "texts": {100: 2}, "groups": 1}
        [point] = function(measure.Trial(1, 0, self.dir, FOCUS, self.dir), **keys | small | {"size": 2} | changes)
        return point

    def test_a_trial_that_goes_on_has_the_costs_of_its_finished_stages(self):
        point = self.play("trained with grpo", steps=1)
        rows = [row for run in self.dir.glob("*/focus/train-*") for row in testing.Run(run).rows()]
        self.assertEqual(point.generated_tokens, sum(sum(row["sampled_mask"]) for row in rows))
        self.assertEqual(point.round, 3)
        self.assertEqual({row["method"]["estimator"] for row in rows}, {"chain.grpo"})
        self.assertEqual(self.play("trained with grpo", steps=1), point)

    def test_the_page_shows_the_pooled_results_of_todays_plan(self):
        folder = ARMS / "long_texts"
        results = shutil.copy(folder / "results.jsonl", self.dir)
        shown = subprocess.check_output([sys.executable, folder / "pooled.py", results], text=True)
        self.assertIn(shown, (folder / "README.md").read_text())
        self.assertEqual((self.dir / "results-lengths.svg").read_text(), (folder / "results-lengths.svg").read_text())
        lines = [json.loads(line) for line in (folder / "results.jsonl").read_text().splitlines()]
        self.assertEqual({line["plan"] for line in lines}, {plan.read_plan(folder / "plan.yaml").digest()})
        longest = [line["points"][0]["shares"]["13,000 tokens"] for line in lines if line["arm"] == "trained"]
        self.assertRegex(shown, rf"\| trained \|.*\| {round(12 * sum(longest))} of 36: ")

    def test_the_sampler_for_a_gpu_writes_the_notes_of_the_local_engine(self):
        own = setting.Setting(
            SAMPLE, self.dir, FOCUS, str(EMBEDDED), "cpu", 1, "", 1, 1, 2, 0, "book_test.txt", {300: 2}
        )
        with_engine = testing.with_folds(own, own.model, "engine")
        with mock.patch.object(testing, "with_local_engine", testing.with_transformers):
            self.assertEqual(testing.with_folds(own, own.model, "trainer"), with_engine)
        engine, trainer = (
            sorted(episode.notes for episode in testing.Run(self.dir / f"{name}-300").episodes())
            for name in ("engine", "trainer")
        )
        self.assertEqual(trainer, engine)
        self.assertGreater(len(engine[0]), 2)
