"""What plug-ins make of lists of context managers, of those of a source, and of rows with a fold in place."""

import json
import os
import subprocess
from typing import Any
from unittest import mock

from focus_rollouts import Row, Run, info, trainable, trainers
from focus_rollouts.job import _assignments
from focus_rollouts.plugins._jobfile import JobFile, Sampling
from focus_rollouts.plugins._player import Player
from focus_rollouts.plugins._samples import scored
from plugged import FOLDS, IN_PLACE, MODEL, TASKS, PluginTest

SEGMENTS = {"kind": "segments", "tokens": 2}


class ContextsTest(PluginTest):
    def play(self, how: Sampling, *settings: str) -> list[Row]:
        file = JobFile(self.job, ["policy=tinylm", "python.workers=1", *settings])
        player = Player(file, self.dir / "focus")
        try:
            groups, *_ = player.play(player.job("train", file.training(how), 0, MODEL), TASKS[:1])
        finally:
            player.close()
        return list(groups[0])

    def test_segments_do_not_change_the_limit_of_a_reply(self) -> None:
        def tokens(*settings: str) -> list[int]:
            return self.play(Sampling(2, 5, 0, 1, None), *settings)[0]["token_ids"]

        self.assertEqual(tokens(f"context={SEGMENTS}"), tokens())
        three_replies = tokens(*FOLDS[:3])
        self.assertEqual(tokens(*FOLDS[:3], f"context={SEGMENTS}"), three_replies)
        self.assertEqual(tokens(*FOLDS[:3], f"context={SEGMENTS}", "context.no_step=true"), three_replies)

    def test_with_tools_and_segments_each_reply_has_the_whole_limit(self) -> None:
        def sampled(*settings: str) -> list[int]:
            file = JobFile(self.job, ["policy=tinylm", "env=notes", "reward=[]", "tasks={count: 1}", *settings])
            keys = file.settings + _assignments(file.training(Sampling(2, 40, 0, 1, None)))
            out = self.dir / f"run-{len(settings)}"
            subprocess.run(
                [os.environ["FOCUS"], "run", self.job, "--out", out, *(f"--set={key}" for key in keys)],
                check=True,
                capture_output=True,
            )
            [[row, _]] = Run(out).groups()
            return [token for token, trained in zip(row["token_ids"], row["loss_mask"]) if trained]

        whole = sampled()
        self.assertGreater(len(whole), 40)
        self.assertEqual(sampled(f"context={SEGMENTS}"), whole)

    def test_which_sources_need_a_limit_for_whole_replies(self) -> None:
        sources: list[tuple[dict[str, Any], int | None]] = [
            ({}, 9),
            ({"agent": {"max_reply_tokens": 7}}, 7),
            ({"context": [SEGMENTS]}, 9),
            ({"context": {"continuation": True}}, None),
            ({"context": []}, None),
            ({"context": [SEGMENTS, "summarize"]}, None),
            ({"context": SEGMENTS | {"stop": ["."]}}, None),
        ]
        how = Sampling(2, 9, 1, 1, None)
        keys = JobFile(
            self.job, [f"context={SEGMENTS}", f"mix={json.dumps([source for source, _ in sources])}"]
        ).training(how)
        self.assertEqual(
            [keys.get(f"mix.{i}.agent.max_reply_tokens") for i in range(len(sources))], [want for _, want in sources]
        )
        self.assertNotIn("agent.max_reply_tokens", keys)
        self.assertNotIn(
            "agent.max_reply_tokens", JobFile(self.job, [f"context={SEGMENTS}", "parser=hermes"]).training(how)
        )

    def test_segments_alone_get_the_keys_of_earlier_releases(self) -> None:
        for more in ([], ["env=countdown", "search.budget.generated_tokens=18"]):
            keys = JobFile(self.job, [f"context={SEGMENTS}", *more]).training(Sampling(2, 9, 1, 1, None))
            self.assertEqual(
                {key: value for key, value in keys.items() if key.startswith("agent.")}, {"agent.max_rollout_tokens": 9}
            )

    def test_each_manager_is_found(self) -> None:
        for *settings, split in (
            ("context=[workspace, summarize]", True),
            ("context=[workspace, {kind: summarize}]", "context.1=null", False),
            ("mix=[{name: a}, {name: b}]", "mix[1].context=mask_observations", True),
            ("context=notes.py", True),
            ("context={path: notes.py}", True),
            ("context=summarize", "mix=[{context: []}]", False),
        ):
            self.assertEqual(JobFile(self.job, list(map(str, settings))).split, split, settings)
        with self.assertRaisesRegex(ValueError, "remove context.sampling"):
            JobFile(self.job, ["mix=[{context: [workspace, summarize]}]", "mix.0.context.1.sampling.temperature=0"])

    def test_a_row_whose_notes_differ_from_its_replies(self) -> None:
        rows = self.play(Sampling(4, 5, 1, 1, 5), *IN_PLACE, "arrays=[sampling_mask]")
        row = next(row for row in rows if trainable(row) and "fold" in row["span_tag"])
        trainers.slime(row)

        whole_notes = info(row)
        whole_notes["turns"][-1]["finish"] = "stop"
        [[sample]] = scored([{**row, "info": json.dumps(whole_notes), "is_last_row": 1}])
        self.assertTrue(sample.ends_cut, "the reply before the notes was cut")

        [mask] = row["arrays"] or []
        end = mask["offsets"][whole_notes["turns"][-1]["at"]]
        mask["offsets"] = [min(offset, end) for offset in mask["offsets"]]  # as for greedy notes
        self.assertRaisesRegex(ValueError, "only a part of a sequence", trainers.slime, row)
        # SkyRL's own packages are only in the environment of its plug-in's tests.
        with mock.patch.dict("sys.modules", {"skyrl.train.generators.base": mock.Mock()}):
            self.assertRaisesRegex(ValueError, "only a part of a sequence", trainers.skyrl, [row])
