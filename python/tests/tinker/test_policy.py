"""TinkerPolicy with the real SDK. The small server's record and its own model say what is right."""

from __future__ import annotations

import contextlib
import io
import json
import os
import pathlib
import tempfile
import threading
import unittest
import warnings
from typing import Any
from unittest import mock

import guard
import numpy as np
import tinker
from focus_rollouts import Job, JobError, Row, Run, RunError, context, play, trainable, weighted
from focus_rollouts.plugins.tinker import TinkerPolicy
from small_server import Fault, Json, SmallServer

MODEL = str(pathlib.Path(__file__).resolve().parents[3] / "policy/tinylm/model")
END_OF_TURN = 2
NOTES: Json = {"env": {"kind": "notes", "min_hops": 2}, "agent": {"max_steps": 3, "max_tokens": 24}}
SHORT: Json = {**NOTES, "tasks": {"count": 2}, "agent": {"max_steps": 1, "max_tokens": 8}, "search": {"size": 2}}
KEEPS_GROUPS = {"credit.drop_zero_spread": False}
TREES: Json = {
    **NOTES,
    "tasks": {"count": 8},
    "sampling": {"temperature": 1.5},
    "context": context.Summarize(trigger=context.Turns(1), max_folds=1, max_reply_tokens=8),
    "search": {"kind": "pairs", "roots": 2, "steps": 1},
    "reward": lambda episode: len(str(episode.messages)) % 7,
    "warnings": {"env-reward-unused": "ignore"},
}


def of_rollout(request: Json) -> bool:
    """Tells the requests of rollouts from those of the probe, which samples at most 4 tokens."""
    return bool(request["sampling_params"]["max_tokens"] > 4)


def rows_of(run: Run) -> list[Row]:
    return list(run.rows())


def first_reply(row: Row) -> list[int]:
    return row["token_ids"][row["span_start"][1] : [*row["span_start"], None][2]]


class WithServer(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(warnings.catch_warnings(action="ignore"))
        self.enterContext(contextlib.redirect_stderr(io.StringIO()))
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.out = self.folder / "run"
        self.server = self.enterContext(SmallServer(MODEL))
        self.enterContext(mock.patch.dict(os.environ, guard.environment(self.server.url)))
        self.service = self.enterContext(guard.service())
        self.trainer = self.service.create_lora_training_client(MODEL, rank=8).result()

    def client(self, name: str) -> tinker.SamplingClient:
        """Saves a checkpoint whose logprobs differ from those of all others."""
        path = self.trainer.save_weights_for_sampler(name).result().path
        self.server.biases[path] = np.random.default_rng(len(self.server.biases)).normal(0, 0.3, 1152)
        return self.service.create_sampling_client(model_path=path).result()

    def policy(self, name: str = "step-0", **keys: Any) -> TinkerPolicy:
        return self.enterContext(TinkerPolicy(self.client(name), **keys))

    def play(self, policy: TinkerPolicy, job: Json = SHORT, **keys: Any) -> Run:
        return play(job, **{"policy": policy, "out": self.out, "quiet": True} | keys)

    def replies(self) -> list[Any]:
        return [one for one in self.server.record if one.params["max_tokens"] > 4]

    def check_rows(self, rows: list[Row]) -> set[str]:
        """Checks that the checkpoint which a row names has sampled each token after just these ids. Returns the names."""
        sampled = {
            (one.checkpoint, *one.prompt, *one.tokens[: n + 1])
            for one in self.server.record
            for n in range(len(one.tokens))
        }
        seen = set()
        for row in rows:
            ids = row["token_ids"]
            for start, end, version in zip(row["span_start"], [*row["span_start"][1:], len(ids)], row["span_version"]):
                places = [at for at in range(start, end) if row["sampled_mask"][at]]
                if not places:
                    continue
                seen.add(version)
                logprobs = self.server.model.logprobs(ids[:end], self.server.biases[version])
                for at in places:
                    self.assertTrue((version, *ids[: at + 1]) in sampled, f"token {at} of {row['sample_id']}")
                    self.assertAlmostEqual(row["logprobs"][at], logprobs[at - 1, ids[at]], delta=2e-4)
        self.assertTrue(seen)
        return seen


class Sampling(WithServer):
    def test_the_small_model_is_the_embedded_one(self) -> None:
        row = rows_of(play(SHORT, policy="tinylm", out=self.out, quiet=True))[0]
        ids = row["token_ids"]
        ours = self.server.model.logprobs(ids, np.zeros(1152))[np.arange(len(ids) - 1), ids[1:]]
        np.testing.assert_allclose(ours * row["sampled_mask"][1:], row["logprobs"][1:], atol=2e-4)

    def test_a_training_with_folds_and_trees_names_the_checkpoint_of_each_token(self) -> None:
        policy = self.policy()
        versions = [policy.version]
        rows = []
        with Job(TREES, policy=policy, out=self.out, max_staleness=1) as job:
            for step in (1, 2, 3):
                rows += job.batch(groups=1).rows()
                if step < 3:
                    policy.update(job, self.client(f"step-{step}"))
                    versions.append(policy.version)
            self.assertEqual(job.describe()["version"], versions[2])
            before = len(self.server.record)
            self.assertEqual(job.evaluate(count=1, rollouts=1)["rollouts_scored"], 1)
            self.assertEqual({one.checkpoint for one in self.server.record[before:]}, {versions[2]})
            self.assertFalse([one for one in job.warnings() if one["code"].startswith(("weights", "server"))])
        self.assertGreater(len(self.check_rows(rows)), 1)
        self.assertIn("fold", {row["kind"] for row in rows})
        self.assertGreater(len({tuple(row["branch"]) for row in rows}), 2)

    def test_an_update_waits_for_the_replies_under_way_and_pays_for_none_twice(self) -> None:
        policy = self.policy()
        first = policy.version
        arrived, release = threading.Event(), threading.Event()
        self.server.on_result = lambda request: of_rollout(request) and (arrived.set(), release.wait())
        submitted: list[Json] = []
        self.server.on_submit = submitted.append

        def train() -> tinker.SamplingClient:
            self.assertEqual(len(self.server.record), len(submitted))
            return self.client("step-1")

        batches = []
        with Job(SHORT, policy=policy, out=self.out, max_staleness=1, set=KEEPS_GROUPS) as job:
            waiting = threading.Thread(target=lambda: batches.append(job.batch(groups=1)))
            waiting.start()
            arrived.wait()
            # The replies are held until the job has been asked for its pause.
            pause = job.pause
            with mock.patch.object(job, "pause", lambda: (threading.Timer(0.2, release.set).start(), pause())):
                policy.update(job, train)
            waiting.join()
        self.check_rows(batches[0].rows())
        self.assertEqual(self.replies()[0].checkpoint, first)
        seeds = [one.params["seed"] for one in self.replies()]
        self.assertEqual(len(seeds), len(set(seeds)))

    def test_a_job_continues_from_its_state_and_can_go_back_to_its_first_checkpoint(self) -> None:
        keys = {**TREES, "context": "append_only", "search": {"size": 2}, "agent": SHORT["agent"]}
        with Job(keys, policy=self.policy(), out=self.out) as job:
            job.batch(groups=1)
            state = job.state_dict()
        first = self.client("step-1")
        with TinkerPolicy(first) as policy, Job(keys, policy=policy, out=self.out, state=state) as job:
            self.assertEqual(self.check_rows(job.batch(groups=1).rows()), {policy.version})
            for client in (self.client("step-2"), first):
                policy.update(job, client)
                self.assertEqual(self.check_rows(job.batch(groups=1).rows()), {policy.version})

    def test_stop_texts_go_to_the_service_and_the_end_of_a_turn_still_counts(self) -> None:
        policy = self.policy()
        agent = {"max_steps": 1, "max_tokens": 40}
        run = self.play(policy, agent=agent | {"stop": ["name"]})
        self.check_rows(rows_of(run))
        for row in rows_of(run):
            reply = first_reply(row)
            self.assertIn("name", self.server.model.text(reply))
            self.assertNotIn("name", self.server.model.text(reply[:-1]))
        self.assertEqual({tuple(one.params["stop"]) for one in self.replies()}, {("name", "<|im_end|>")})
        self.assertLess(max(len(one.tokens) for one in self.replies()), 40)

        # A service that does not see the text of a special token samples on after the end of the turn.
        for skips in (False, True):
            self.server.skips_special = skips
            self.server.record.clear()
            run = self.play(policy, agent=agent | {"stop": ["never written"]}, replace=True)
            sampled_on = {END_OF_TURN in one.tokens[:-1] for one in self.replies()}
            self.assertEqual(sampled_on, {skips})
            for row in rows_of(run):
                reply = first_reply(row)
                self.assertEqual(reply.index(END_OF_TURN), len(reply) - 1)

    def test_segments_continue_a_reply(self) -> None:
        manager = context.Segments(16, stop=['"'])
        run = self.play(self.policy(), context=manager, agent={"max_steps": 1, "max_tokens": 40})
        self.check_rows(rows_of(run))
        self.assertIn('"', {self.server.model.text(one.tokens)[-1] for one in self.replies()})

    def test_a_teacher_scores_with_its_checkpoint(self) -> None:
        teacher = self.policy("teacher")
        self.server.divides = True
        run = self.play(self.policy(), teacher=teacher, set={"teacher.top_k": 2})
        for row in rows_of(run):
            ids = row["token_ids"]
            want = self.server.model.logprobs(ids, self.server.biases[teacher.version])
            for at in np.flatnonzero(row["loss_mask"]):
                self.assertAlmostEqual(row["teacher_logprobs"][at], want[at - 1, ids[at]], delta=2e-4)

    def test_a_manager_scores_a_text_with_the_most_likely_tokens(self) -> None:
        scores = []

        async def manager(c: context.Compaction) -> None:
            scores.append(await c.score(c.messages, "Magnus is red", top=2))

        policy = self.policy()
        self.play(policy, context=manager, tasks={"count": 1}, search={"size": 1})
        score = scores[-1]  # The first ones are those of the rehearsal.
        ids = next(one.prompt for one in self.server.record[::-1] if one.prompt[-len(score.ids) :] == list(score.ids))
        want = self.server.model.logprobs(ids[:-1], self.server.biases[policy.version])[-len(score.ids) :]
        np.testing.assert_allclose(score.logprobs, want[np.arange(len(want)), score.ids], atol=2e-4)
        self.assertEqual([list(top) for top in score.top], np.argsort(-want)[:, :2].tolist())
        self.assertEqual(score.version, policy.version)

    def test_the_kind_of_logprobs_is_measured_and_sampling_is_passed_on(self) -> None:
        policy = self.policy()
        for kind in ("raw", "tempered", "processed"):
            with self.subTest(kind):
                self.server.logprobs = kind
                run = self.play(policy, sampling={"temperature": 0.7, "top_p": 0.9, "top_k": 5}, replace=True)
                self.assertEqual({json.loads(row["info"])["logprob_mode"] for row in rows_of(run)}, {kind})
        sent = {(one.params["temperature"], one.params["top_p"], one.params["top_k"]) for one in self.replies()}
        self.assertEqual(sent, {(0.7, 0.9, 5)})

    def test_the_tokens_are_those_that_the_service_has_seen(self) -> None:
        policy = self.policy()
        self.play(policy)
        probe = [one for one in self.server.record if one not in self.replies()]
        self.assertLess(sum(len(one.prompt) + len(one.tokens) for one in probe), 400)
        read = sum(len(one.prompt) for one in self.server.record)
        sampled = sum(len(one.tokens) for one in self.server.record)
        self.assertEqual(policy.tokens, {"tokens/read": read, "tokens/sampled": sampled, "tokens/trained": 0})
        self.assertEqual(policy.summary(), f"{read} tokens read, {sampled} sampled, 0 trained")
        read -= sum(len(one.prompt) for one in probe)
        sampled -= sum(len(one.tokens) for one in probe)
        self.assertIn(f"{sampled} generated; {read} prompt tokens sent", Run(self.out)._repr_html_())


class Loss(WithServer):
    def test_undo_means_gives_the_sum_over_tokens_on_a_server_that_divides(self) -> None:
        path = self.trainer.save_weights_for_sampler("step-0").result().path
        policy = self.enterContext(TinkerPolicy(self.service.create_sampling_client(model_path=path)))
        accepted = {"logprobs-raw": "ignore", "env-reward-unused": "ignore"}
        rows = rows_of(self.play(policy, TREES, tasks={"count": 1}, warnings=accepted))
        want = np.zeros(1152)
        for row in filter(trainable, rows):
            ids = row["token_ids"]
            chances = np.exp(self.server.model.logprobs(ids[:-1], np.zeros(1152)))
            want += np.array(weighted(row)[1:]) @ (np.eye(1152)[ids[1:]] - chances)

        def norm(*, divides: bool, undo_means: bool) -> float:
            self.server.divides = divides
            self.trainer.forward_backward(policy.data(rows, undo_means=undo_means), "importance_sampling").result()
            metrics = self.trainer.optim_step(tinker.AdamParams(learning_rate=0)).result().metrics
            return float(metrics["skyrl.ai/grad_norm"] / np.linalg.norm(want))

        self.assertAlmostEqual(norm(divides=False, undo_means=False), 1, delta=1e-3)
        self.assertAlmostEqual(norm(divides=True, undo_means=True), 1, delta=1e-3)
        self.assertLess(norm(divides=True, undo_means=False), 0.01)
        without_gradient = [{**row, "advantages": [0.0] * len(row["advantages"])} for row in rows]
        self.assertEqual(policy.data(without_gradient), [])
        steps = self.server.states[self.trainer.save_state("end").result().path].steps
        self.assertEqual(policy.tokens["tokens/trained"], sum(len(ids) - 1 for step in steps for ids in step))

    def test_raw_logprobs_of_another_temperature_are_refused(self) -> None:
        policy = self.policy()
        for kind, temperature, is_refused in (("raw", 0.7, True), ("raw", 1, False), ("tempered", 0.7, False)):
            self.server.logprobs = kind
            run = self.play(policy, sampling={"temperature": temperature}, replace=True, set=KEEPS_GROUPS)
            rows: list[Any] = [{**row, "advantages": [1.0] * len(row["token_ids"])} for row in rows_of(run)]
            refused = (
                self.assertRaisesRegex(ValueError, r"\[logprobs-raw\]") if is_refused else contextlib.nullcontext()
            )
            with self.subTest(f"{kind} {temperature}"), refused:
                self.assertTrue(policy.data(rows))


class Refusals(WithServer):
    def test_a_tokenizer_with_other_ids_is_refused(self) -> None:
        self.policy(tokenizer=MODEL)
        other = json.loads(pathlib.Path(MODEL, "tokenizer.json").read_text())
        ids = other["model"]["vocab"]
        ids["a"], ids["b"] = ids["b"], ids["a"]
        (self.folder / "tokenizer.json").write_text(json.dumps(other))
        with self.assertRaisesRegex(ValueError, "tokenizer: .* has other token ids"):
            self.policy("other", tokenizer=self.folder)

    def test_a_server_with_one_model_must_have_the_base_model(self) -> None:
        self.server.models = ["org/one", "org/two"]
        self.policy(window=2048)
        self.server.models = ["org/one"]
        with self.assertRaisesRegex(ValueError, "the server has only org/one"):
            self.policy("other", window=2048)

    def test_what_the_api_lacks_is_refused_before_a_rollout(self) -> None:
        policy = self.policy()
        with self.assertRaisesRegex(JobError, "min_p 0.1: Tinker's API has no min-p"):
            Job(SHORT, policy=policy, out=self.out, sampling={"min_p": 0.1})
        with self.assertRaisesRegex(JobError, "cannot get routed_experts from Tinker"):
            Job(SHORT, policy=policy, out=self.out, arrays=["routed_experts"])
        self.assertEqual(self.replies(), [])

    def test_weights_without_a_path_need_a_name(self) -> None:
        base = self.service.create_sampling_client(base_model=MODEL)
        with self.assertRaisesRegex(ValueError, "no saved checkpoint"):
            TinkerPolicy(base)
        with TinkerPolicy(base, version="base") as policy:
            self.assertEqual(
                {one for row in rows_of(self.play(policy)) for one in row["span_version"]} - {""}, {"base"}
            )
        with self.assertRaisesRegex(ValueError, "closed"):
            self.play(policy)

    def test_wrong_arguments(self) -> None:
        with self.assertRaisesRegex(TypeError, "client: this is a TrainingClient"):
            TinkerPolicy(self.trainer)
        with self.assertRaisesRegex(TypeError, "url: the sampling client decides"):
            TinkerPolicy(self.client("step-0"), url="http://127.0.0.1:1")

    def test_only_the_policy_of_a_job_can_update_it(self) -> None:
        client = self.client("step-0")
        policy, teacher = (self.enterContext(TinkerPolicy(client)) for _ in range(2))
        with Job(SHORT, policy=policy, teacher=teacher, out=self.out, set=KEEPS_GROUPS) as job:
            with self.assertRaisesRegex(ValueError, "made with policy= this"):
                teacher.update(job, self.client("step-1"))
            self.assertEqual(self.check_rows(job.batch(groups=1).rows()), {policy.version})

    def test_a_folder_of_weights_is_refused_and_the_job_goes_on(self) -> None:
        policy = self.policy()
        with Job(SHORT, policy=policy, out=self.out, set=KEEPS_GROUPS) as job:
            with self.assertRaisesRegex(JobError, "Call the method update"):
                job.update_weights(MODEL, 1)
            self.assertEqual(self.check_rows(job.batch(groups=1).rows()), {policy.version})

    def test_a_failed_training_function_leaves_the_weights_unknown(self) -> None:
        policy = self.policy()
        with Job(SHORT, policy=policy, out=self.out) as job:
            with self.assertRaises(ZeroDivisionError):
                policy.update(job, lambda: 1 / 0)
            with self.assertRaisesRegex(JobError, "may have other weights"):
                job.batch(groups=1)

    def test_the_guard_demands_loopback_and_no_telemetry(self) -> None:
        for wrong in ({"TINKER_BASE_URL": ""}, {"TINKER_TELEMETRY": ""}):
            with mock.patch.dict(os.environ, wrong), self.assertRaises(RuntimeError):
                guard.check()


class Faults(WithServer):
    def fail_with(self, hook: str, faults: list[Fault], *, after: int = 0) -> None:
        """Lets some requests of rollouts pass, and gives each fault to one of the next."""
        turns: list[Fault | None] = [None] * after + [*faults]

        def check(request: Json) -> None:
            if of_rollout(request) and turns and (fault := turns.pop(0)):
                raise fault

        setattr(self.server, hook, check)

    def test_faults_that_pass_change_no_row(self) -> None:
        policy = self.policy()
        want = rows_of(self.play(policy))
        self.fail_with("on_submit", [Fault(429), Fault(503)])
        self.fail_with("on_result", [Fault(408), Fault(410), Fault(500), Fault(200, category="server")])
        got = rows_of(self.play(policy, replace=True))

        def samples(rows: list[Row]) -> list[object]:
            return sorted((row["token_ids"], row["reward"]) for row in rows)

        self.assertEqual(samples(got), samples(want))

        # A service can tell the SDK to leave the retries to its caller.
        self.server.client_config["sample_no_retries"] = True
        client = self.enterContext(guard.service()).create_sampling_client(model_path=policy.version)
        self.fail_with("on_result", [Fault(410)])
        got = rows_of(self.play(self.enterContext(TinkerPolicy(client)), replace=True))
        self.assertEqual(samples(got), samples(want))

    def test_a_final_refusal_stops_the_job_and_is_no_reward(self) -> None:
        policy = self.policy()
        for hook, fault, text in (
            ("on_submit", Fault(401, f"the key {guard.KEY} is not valid"), r"valid key.*the key \[key\] is not valid"),
            ("on_submit", Fault(403, "eyJhbGc.eyJzdWI.c2ln is revoked"), r"'\[key\] is revoked"),
            ("on_submit", Fault(402), "budget is spent"),
            ("on_result", Fault(404), "may have expired"),
            ("on_submit", Fault(410), "session may have ended"),
            ("on_result", Fault(200, "the checkpoint has expired", "user"), "the checkpoint has expired"),
            # With a server of vLLM, these words end a rollout as too long, with a reward.
            ("on_submit", Fault(400, "more than the context length"), "more than the context length"),
        ):
            with self.subTest(text):
                self.fail_with("on_submit", [])
                self.fail_with(hook, [fault] * 100)
                with self.assertRaisesRegex(JobError, text), self.assertLogs("tinker", "ERROR") as log:
                    self.play(policy, replace=True)
                self.assertNotIn(guard.KEY, str(log.output))
                with self.assertRaisesRegex(RunError, "has no samples"):
                    rows_of(Run(self.out))
                for file in filter(pathlib.Path.is_file, self.out.rglob("*")):
                    self.assertNotIn(guard.KEY.encode(), file.read_bytes())

    def test_a_service_that_removes_what_has_ended_a_reply_stops_the_job(self) -> None:
        policy = self.policy()
        self.server.on_result = lambda request: setattr(self.server, "hides_stop", of_rollout(request))
        for stop, text in (([], "without a stop id"), (["name"], "stop text that the ids of the reply do not have")):
            with self.subTest(stop), self.assertRaisesRegex(JobError, text):
                self.play(policy, agent={"max_steps": 1, "max_tokens": 40, "stop": stop}, replace=True)

    def test_a_resumed_run_pays_for_no_finished_reply_again(self) -> None:
        client = self.client("step-0")
        job = {**NOTES, "tasks": {"count": 1}, "search": {"size": 1}}
        self.fail_with("on_submit", [Fault(401)], after=2)
        with TinkerPolicy(client) as policy, self.assertRaises(JobError):
            self.play(policy, job)
        self.assertEqual(len(self.replies()), 2)
        with self.assertRaisesRegex(JobError, "sampler_weights/other instead of .*sampler_weights/step-0"):
            self.play(self.policy("other"), job)
        with TinkerPolicy(client) as policy:
            self.check_rows(rows_of(self.play(policy, job)))
        prompts = [tuple(one.prompt) for one in self.replies()]
        self.assertGreater(len(prompts), 2)
        self.assertEqual(len(prompts), len(set(prompts)))
