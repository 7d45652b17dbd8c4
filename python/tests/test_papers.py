"""The example jobs of papers, beside the values that the authors' own functions gave for the same trees.

papers.json keeps those values. A sample is a part of one of the authors' training sequences: the last node of its
rollout, its first sampled token, the token after its last one, and its advantage before any whitening. A path has the
nodes of a rollout that the authors' sampler built, when it got the job's replies, logprobs and random numbers.
Some cases change a setting, so that the entropy decides ARPO's forks, or TreePO has to cut rollouts back.

- AMAP-ML/Tree-GRPO 90b1709: compute_advantage, with the estimator `tree`.
- RUC-NLPIR/ARPO a95cd08: compute_grpo_outcome_advantage, and vLLMRolloutWithTools.generate_sequences.
- multimodal-art-projection/TreePO f055523: compute_tree_reinforce_plus_plus_baseline_outcome_advantage, and
  generate_sequences_tree_deepth_first_vanilla_mode. Its window for cutting back was one segment, and its prompts were
  cut back too.
- THUDM/TreeRL f0edbea: build_into_tree_format and gather_paths, with the leaves that the job trains. For the gallery, an
  advantage is divided by its rollout's tokens, as their loss does, and get_max_entropy_tokens names the job's forks.
- AIFrameResearch/SPO b9fc6a2: extract_edges_from_tree.
- McGill-NLP/VinePPO efe7228: _compute_mc_value and _compute_step_advantages.
- sunnweiwei/FoldAgent cc09646: the block of fold_agent.py that sets process rewards, with the turns in their words.
"""

from __future__ import annotations

import json
import math
import pathlib
import statistics
import unittest
from collections import Counter, defaultdict
from typing import Any

import runs
from focus_rollouts import Run, trainable, weighted

CASES = json.loads(pathlib.Path(__file__).with_name("papers.json").read_text())
# The weight of a root is 30 rollouts, of which 16 are trained. The job multiplies by its `usual_tokens`.
SCALES = {"methods/treerl": 30 / 16 * 100}
SPO_SURE = 0.9  # the authors' trainer leaves out the tokens with this probability or more
# The turns of each rollout of fold_grpo.yaml. The authors punish those with an x.
PUNISHED = """
.x.xxx. .x... ......... .x... ...... ..... .x... .x.xxx. .x.... xx ........ ..... xx xx xx .x.xx. ..... ......
.x... ..... .x.xxxx. xx .x... xx ..... .x... ..... xx ..... .x.xxxxx. xx .x...
"""

Token = tuple[str, int, int]  # a task, a node, and a place among the node's sampled tokens


def sampled(row: dict[str, Any]) -> list[tuple[Token, int]]:
    """Returns each sampled token of a row, with its index in the row."""
    tokens = []
    seen: Counter[int] = Counter()
    ends = [*row["span_start"][1:], len(row["token_ids"])]
    for start, end, node in zip(row["span_start"], ends, row["span_node"]):
        for at in range(start, end):
            if row["sampled_mask"][at]:
                tokens.append(((row["task_id"], node, seen[node]), at))
                seen[node] += 1
    return tokens


def gradients(case: dict[str, Any]) -> tuple[list[float], list[float]]:
    """Returns weight times advantage of each token: in the example job, and by the authors."""
    ours: dict[Token, float] = defaultdict(float)
    theirs: dict[Token, float] = defaultdict(float)
    rows = {(row["task_id"], row["branch"][-1]): row for row in Run(runs.play(case["job"], *case["settings"])).rows()}
    for row in filter(trainable, rows.values()):
        products = weighted(row)
        for token, at in sampled(row):
            ours[token] += products[at]
    for task, samples in case["samples"].items():
        for leaf, start, end, advantage in samples:
            row = rows[task, leaf]
            for token, at in sampled(row)[start:end]:
                if case["job"] != "methods/spo" or math.exp(row["logprobs"][at]) < SPO_SURE:
                    theirs[token] += advantage * SCALES.get(case["job"], 1)
    tokens = sorted({*ours, *theirs})
    return [ours[token] for token in tokens], [theirs[token] for token in tokens]


class PapersTest(unittest.TestCase):
    def test_an_example_has_the_gradient_of_its_authors(self) -> None:
        for case in CASES:
            if case["job"] == "search/treerl":
                continue
            with self.subTest(job=case["job"], settings=case["settings"]):
                ours, theirs = gradients(case)
                self.assertGreater(max(map(abs, theirs)), 0.1, "these trees have no gradient")
                self.assertLess(max(abs(a - b) for a, b in zip(ours, theirs)), 1e-4)

    def test_the_built_in_treerl_is_near_its_authors(self) -> None:
        """The authors divide by the square root of the rollouts before they subtract, and the built-in one after it."""
        [case] = [case for case in CASES if case["job"] == "search/treerl"]
        ours, theirs = gradients(case)
        cosine = sum(a * b for a, b in zip(ours, theirs)) / math.hypot(*ours) / math.hypot(*theirs)
        self.assertGreater(cosine, 0.98)

    def test_a_search_of_the_gallery_has_the_forks_of_its_authors(self) -> None:
        for case in [case for case in CASES if "paths" in case]:
            with self.subTest(job=case["job"], settings=case["settings"]):
                paths = defaultdict(list)
                for row in Run(runs.play(case["job"], *case["settings"])).rows():
                    paths[row["task_id"]].append(row["branch"][1:])
                self.assertEqual({task: sorted(own) for task, own in paths.items()}, case["paths"])

    def test_fold_grpo_punishes_the_turns_that_its_authors_do(self) -> None:
        turns: dict[int, list[float]] = defaultdict(list)
        rewards = {}
        for row in Run(runs.play("methods/fold_grpo", "tasks.count=1")).rows():
            leaf = row["branch"][-1]
            starts = [at for at, kind in zip(row["span_start"], row["span_kind"]) if kind == "generated"]
            turns[leaf] += [row["advantages"][at] for at in starts if row["sampled_mask"][at]]
            rewards[leaf] = row["reward"]
        middle, spread = statistics.mean(rewards.values()), statistics.stdev(rewards.values())
        self.assertEqual([len(turns[leaf]) for leaf in sorted(turns)], [len(marks) for marks in PUNISHED.split()])
        for leaf, marks in zip(sorted(turns), PUNISHED.split()):
            for advantage, mark in zip(turns[leaf], marks):
                clipped = max(0, rewards[leaf] - (mark == "x"))  # the formula of the paper
                self.assertAlmostEqual(advantage, (clipped - middle) / spread, places=4, msg=f"rollout {leaf}: {marks}")
