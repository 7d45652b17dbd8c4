"""The contract, with slime's conversion, schedule and loss. It needs a clone, so CI does not run this; see .ci/README.md."""

import itertools
import json
import pathlib
import random
import statistics
import unittest
from argparse import Namespace
from unittest import mock

import slime_on_cpu
from checkouts_slime_plugin import SlimeRoundTest
from contract import ENTROPY, JOBS, KL, SIZE, Bigrams, Case, Contract, Update, every, key, scores, take_gradient
from focus_rollouts.plugins._slime.updates import missing
from plugged import TASKS
from slime.data import batch_builder
from slime.utils.dp_schedule import build_dp_schedule

RANKS = 8
LAYOUT = {"dp_size": RANKS, "cp_size": 1, "vpp_size": 1, "microbatch_group_size_per_vp_stage": 1}
UNBALANCED = {"balance_data": False, "balance_by_flops": False}


class SlimeContractTest(Contract, SlimeRoundTest):
    usual = every(JOBS.keys() - {"tree"}, ["rollouts"], ["penalties"])
    further = ()

    def run_batch(self, case: Case, settings: list[str], folder: str) -> tuple[list[Update], float]:
        self.model = Bigrams()
        self.enterContext(slime_on_cpu.megatron(RANKS))
        args = self.flags(
            *settings, line=["--use-kl-loss", "--kl-loss-type=k3", f"--kl-loss-coef={KL}", f"--entropy-coef={ENTROPY}"]
        )
        pathlib.Path(args.prompt_data).write_text("\n".join(json.dumps({"text": task["prompt"]}) for task in TASKS))
        vars(args).update(
            hf_checkpoint=folder,
            rollout_temperature=1.0,  # as in the plain computation
            rollout_batch_size=len(TASKS),
            global_batch_size=len(TASKS) * SIZE // case.updates,
            use_dynamic_batch_size=case.updates == 2,  # so both kinds of micro-batches run
            max_tokens_per_gpu=32,  # no two sequences share a micro-batch
            micro_batch_size=2,
            eps_clip_high=0.2,
        )
        builder = batch_builder.BatchBuilder(args)
        builder.train_parallel_config = LAYOUT
        data = builder.convert(list(itertools.chain(*self.train(args))))
        with mock.patch.object(batch_builder.ray, "put", lambda value: value):
            ranks = [box.inner for box in builder.split_by_dp(data)]
        counts, updates = ranks[0]["num_microbatches"], []
        for update, count in enumerate(counts):
            first = sum(counts[:update])
            batches = [(own, rows) for own in ranks for rows in own["micro_batch_indices"][first : first + count]]
            for own, rows in batches:
                reference = [
                    scores(self.model, own["tokens"][i].long())[1][-own["response_lengths"][i] :] for i in rows
                ]
                slime_on_cpu.backward(args, self.model, self.model, own, rows, update, ref_log_probs=reference)
            keys = [key(own["tokens"][i], own["loss_masks"][i]) for own, rows in batches for i in rows]
            # Megatron averages over the micro-batches and the ranks.
            updates.append(Update(keys, take_gradient(self.model) / len(batches)))
        return updates, statistics.fmean(data["raw_reward"])  # as its `log_rollout_data` averages a list


class ScheduleTest(unittest.TestCase):
    def test_any_number_and_length_of_sequences(self) -> None:
        failed_without = 0
        for seed in range(300):
            rng = random.Random(seed)
            ranks, tensor, stages, context, virtual, micro = (rng.randint(1, most) for most in (8, 2, 3, 2, 2, 3))
            together = rng.choice([None, 4])
            gpus = ranks * tensor * stages * context
            args = Namespace(
                **UNBALANCED,
                debug_rollout_only=False,
                tensor_model_parallel_size=tensor,
                pipeline_model_parallel_size=stages,
                context_parallel_size=context,
                virtual_pipeline_model_parallel_size=virtual,
                microbatch_group_size_per_vp_stage=together,
                micro_batch_size=micro,
                use_dynamic_batch_size=seed % 3 > 0,
                max_tokens_per_gpu=9216 // context,
                global_batch_size=ranks * micro * 4,
                megatron_config_path=rng.choice([None, "roles.yaml"]),
            )
            if args.megatron_config_path:  # this file turns the actor's tensor parallelism off
                ranks *= tensor
            layout = dict(zip(LAYOUT, (ranks, context, virtual, together or stages)))
            shortest = rng.choice([10, 5000])
            rollouts = [
                [rng.randint(shortest, 16000) for _ in range(rng.randint(1, 5))]
                for _ in range(2 * args.global_batch_size)
            ]
            blanks = missing(args, list(map(len, rollouts)), gpus)
            with self.subTest(seed=seed):
                self.assertEqual(count_updates(args, layout, [[2] * n + own for n, own in zip(blanks, rollouts)]), 2)
            try:
                count_updates(args, layout, rollouts)
            except AssertionError:
                failed_without += 1
        self.assertGreater(failed_without, 100)

    def test_slime_divides_a_group_with_folds_where_it_divides_a_plain_one(self) -> None:
        args = Namespace(**UNBALANCED, global_batch_size=6, use_dynamic_batch_size=True, max_tokens_per_gpu=1000)
        for sizes in ([1] * 12, [3, 1, 4, 2] * 3):  # three groups of four rollouts
            owners = [rollout for rollout, size in enumerate(sizes) for _ in range(size)]
            [places], [passes], counts, _ = build_dp_schedule(
                args, LAYOUT | {"dp_size": 1}, [10] * len(owners), global_batch_size=6, rollout_indices=owners
            )
            self.assertEqual(counts, [1, 1])
            self.assertEqual([{owners[places[i]] for i in one} for one in passes], [set(range(6)), set(range(6, 12))])


def count_updates(args: Namespace, layout: dict[str, int], rollouts: list[list[int]]) -> int:
    owners, lengths = zip(*((number, length) for number, own in enumerate(rollouts) for length in own))
    return len(
        build_dp_schedule(args, layout, lengths, global_batch_size=args.global_batch_size, rollout_indices=owners)[2]
    )
