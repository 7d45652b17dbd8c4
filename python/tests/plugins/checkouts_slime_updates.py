"""The contract, with slime's `_convert_samples_to_train_data`, `build_dp_schedule`, `loss_function` and `policy_loss_function`.

It needs a clone, so CI does not run this; see .ci/README.md.
"""

import functools
import itertools
import json
import pathlib
import random
import statistics
import unittest
from unittest import mock

import torch
from checkouts_slime_plugin import Flags, Sample, SlimeRoundTest
from contract import ENTROPY, JOBS, KL, SIZE, Bigrams, Case, Contract, Update, every, key, scores, take_gradient
from focus_rollouts import trainers
from focus_rollouts.plugins._slime.updates import missing
from plugged import TASKS, without
from theirs import load

with without():
    from slime.utils import ppo_utils
    from slime.utils.dp_schedule import build_dp_schedule

RANKS = 8
LAYOUT = {"dp_size": RANKS, "cp_size": 1, "vpp_size": 1, "microbatch_group_size_per_vp_stage": 1}


@functools.cache
def loss_function() -> object:
    """Returns slime's loss. In place of logits, it takes what Megatron would compute from them."""
    mpu = mock.Mock(get_context_parallel_world_size=lambda: 1, get_data_parallel_world_size=lambda **_: RANKS)
    return load(
        "slime/backends/megatron_utils/loss.py",
        "loss_function",
        "policy_loss_function",
        **vars(load("slime/backends/megatron_utils/cp_utils.py", "get_sum_of_sample_mean", mpu=mpu)),
        mpu=mpu,
        compute_policy_loss=ppo_utils.compute_policy_loss,
        compute_approx_kl=ppo_utils.compute_approx_kl,
        get_log_probs_and_entropy=lambda logits, **_: (None, vars(logits)),
        get_rollout_top_p_logprob_kwargs=lambda *_: {},
        _maybe_capture_log_probs=lambda *_: None,
    ).loss_function


class SlimeContractTest(Contract, SlimeRoundTest):
    usual = every(JOBS.keys() - {"tree"}, ["rollouts"], ["penalties"])
    further = ()

    def run_batch(self, case: Case, settings: list[str], folder: str) -> tuple[list[Update], float]:
        self.model = Bigrams()
        self.enterContext(torch.compiler.set_stance("force_eager"))
        args = self.flags(
            *settings, line=["--use-kl-loss", "--kl-loss-type=k3", f"--kl-loss-coef={KL}", f"--entropy-coef={ENTROPY}"]
        )
        pathlib.Path(args.prompt_data).write_text("\n".join(json.dumps({"text": task["prompt"]}) for task in TASKS))
        vars(args).update(
            hf_checkpoint=folder,
            rollout_batch_size=len(TASKS),
            global_batch_size=len(TASKS) * SIZE // case.updates,
            use_dynamic_batch_size=case.updates == 2,  # so both kinds of micro-batches run
            max_tokens_per_gpu=32,  # no two sequences share a micro-batch
            micro_batch_size=2,
            eps_clip_high=0.2,
        )
        manager = Flags(args=args, _post_process_rewards=functools.partial(trainers.slime_advantages, args))
        theirs = load("slime/ray/rollout.py", "_convert_samples_to_train_data", Sample=Sample, get_source=str)
        data = theirs._convert_samples_to_train_data(manager, list(itertools.chain(*self.train(args))))
        data["total_lengths"] = list(map(len, data["tokens"]))
        places, passes, counts, sizes = build_dp_schedule(
            args,
            LAYOUT,
            data["total_lengths"],
            global_batch_size=args.global_batch_size,
            rollout_indices=data["rollout_ids"],
        )
        ranks = [iter([[own[i] for i in one] for one in micro]) for own, micro in zip(places, passes)]
        updates = []
        for count, size in zip(counts, sizes):
            batches = [next(rank) for rank in ranks for _ in range(count)]
            for rows in batches:
                batch = {name: [column[i] for i in rows] for name, column in data.items()}
                # Megatron averages over the micro-batches and the ranks.
                (self.loss(args, batch, count, size) / len(batches)).backward()
            keys = [key(data["tokens"][i], data["loss_masks"][i]) for i in itertools.chain(*batches)]
            updates.append(Update(keys, take_gradient(self.model)))
        return updates, statistics.fmean(data["raw_reward"])  # as its `log_rollout_data` averages a list

    def loss(self, args: Flags, batch: dict[str, list], count: int, size: int) -> torch.Tensor:
        rows = zip(batch["tokens"], batch["response_lengths"])
        logprobs, reference, entropy = zip(
            *([one[-n:] for one in scores(self.model, torch.tensor(ids))] for ids, n in rows)
        )
        for name in ("loss_masks", "rollout_mask_sums", "rollout_log_probs"):
            batch[name] = list(map(torch.tensor, batch[name]))
        advantages = ppo_utils.get_grpo_returns(batch["rewards"], reference)
        batch.update(advantages=advantages, ref_log_probs=reference, unconcat_tokens=None)
        return loss_function()(args, batch, count, size, Flags(log_probs=logprobs, entropy=entropy))[0]


class ScheduleTest(unittest.TestCase):
    def test_any_number_and_length_of_sequences(self) -> None:
        failed_without = 0
        for seed in range(300):
            rng = random.Random(seed)
            ranks, tensor, stages, context, virtual, micro = (rng.randint(1, most) for most in (8, 2, 3, 2, 2, 3))
            together = rng.choice([None, 4])
            args = Flags(
                actor_num_nodes=ranks,
                actor_num_gpus_per_node=tensor * stages * context,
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
            blanks = missing(args, list(map(len, rollouts)))
            with self.subTest(seed=seed):
                self.assertEqual(count_updates(args, layout, [[2] * n + own for n, own in zip(blanks, rollouts)]), 2)
            try:
                count_updates(args, layout, rollouts)
            except AssertionError:
                failed_without += 1
        self.assertGreater(failed_without, 100)

    def test_slime_divides_a_group_with_folds_where_it_divides_a_plain_one(self) -> None:
        args = Flags(global_batch_size=6, use_dynamic_batch_size=True, max_tokens_per_gpu=1000)
        for sizes in ([1] * 12, [3, 1, 4, 2] * 3):  # three groups of four rollouts
            owners = [rollout for rollout, size in enumerate(sizes) for _ in range(size)]
            [places], [passes], counts, _ = build_dp_schedule(
                args, LAYOUT | {"dp_size": 1}, [10] * len(owners), global_batch_size=6, rollout_indices=owners
            )
            self.assertEqual(counts, [1, 1])
            self.assertEqual([{owners[places[i]] for i in one} for one in passes], [set(range(6)), set(range(6, 12))])


def count_updates(args: Flags, layout: dict[str, int], rollouts: list[list[int]]) -> int:
    owners, lengths = zip(*((number, length) for number, own in enumerate(rollouts) for length in own))
    return len(
        build_dp_schedule(args, layout, lengths, global_batch_size=args.global_batch_size, rollout_indices=owners)[2]
    )
