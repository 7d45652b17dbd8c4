"""Each rank serves its own model to one job, on real gloo."""

import multiprocessing
import os
from unittest import mock

import torch
from accelerate.state import AcceleratorState
from accelerate.utils import gather_object
from focus_rollouts import JobError
from focus_rollouts.groups import _rollouts
from focus_rollouts.plugins._sampler import transformers
from focus_rollouts.plugins._sampler.logits import scored
from focus_rollouts.plugins.trl import FocusTrainer
from trl import GRPOTrainer
from trl_script import ScriptTest, rows_for, short

REPLIES = ["a", "bb", "four", "eleven", "c", "a long one", "no"]
# The prompts are so long that a job would keep a group on one server with a prefix cache.
ROWS = rows_for([f"{word} " * 20 for word in ("First", "Second")])
ONE_GROUP = {
    "per_device_train_batch_size": 2,
    "max_completion_length": 17,
    "ddp_backend": "gloo",
    "ddp_find_unused_parameters": False,
}


class ReplicasTest(ScriptTest):
    def on_ranks(self, count, work):
        """Returns the exit code of each rank."""

        def rank(number):
            os.environ.update(
                RANK=str(number), LOCAL_RANK=str(number), WORLD_SIZE=str(count), LOCAL_WORLD_SIZE=str(count)
            )
            os.environ.update(MASTER_ADDR="127.0.0.1", GLOO_SOCKET_IFNAME="lo", HF_DEACTIVATE_ASYNC_LOAD="1")
            torch.set_num_threads(1)
            AcceleratorState._reset_state(reset_partial_state=True)
            torch.distributed.init_process_group("gloo", f"file://{self.dir}/ranks", rank=number, world_size=count)
            work(number)

        model = self.trainer(GRPOTrainer, short, ROWS, {}).model.name_or_path
        self.saved = lambda *_: model
        ranks = [multiprocessing.get_context("fork").Process(target=rank, args=(number,)) for number in range(count)]
        for process in ranks:
            process.start()
            self.addCleanup(process.kill)
        for process in ranks:
            process.join(600)
        return [process.exitcode for process in ranks]

    def replica(self, kind=FocusTrainer, reward=short):
        return self.trainer(kind, reward, ROWS, ONE_GROUP | {"num_generations": 4 * torch.distributed.get_world_size()})

    def scripting(self, at_each_reply):
        """Lets the model say one of REPLIES, with its true logprobs."""
        usual = transformers.sampled

        def sampled(logits, requests, masks):
            if any(request.max_tokens != ONE_GROUP["max_completion_length"] for request in requests):  # a probe
                return usual(logits, requests, masks=masks)
            ids = []
            for request in requests:
                if not request.tokens:
                    at_each_reply()
                ids.append(
                    self.tokenizer.encode(REPLIES[request.seed % len(REPLIES)] + "<|im_end|>")[len(request.tokens)]
                )
            return scored(logits, torch.tensor(ids), 0)

        return mock.patch.object(transformers, "sampled", sampled)

    def test_two_ranks_sample_and_reach_the_weights_of_trl(self):
        def work(rank):
            ours, replies = self.replica(), mock.Mock()
            with self.scripting(replies):
                ours.train()
            counts = gather_object([replies.call_count])
            self.assertEqual(sum(counts), 16)
            self.assertGreater(min(counts), 0)
            steps = gather_object(
                [[list(row["token_ids"][row["prompt_len"] :]) for [row] in _rollouts(group)] for group in self.groups]
            )
            theirs = self.replica(GRPOTrainer)
            theirs._generate_single_turn = lambda *_: (steps.pop(0)[4 * rank :][:4], None, None)
            theirs.train()
            self.assert_same_training(ours, theirs, but=["entropy"])

        self.assertEqual(self.on_ranks(2, work), [0, 0])

    def test_all_ranks_end_with_the_error_of_one(self):
        def work(rank):
            def ends(culprit):
                if rank == culprit:
                    return self.assertRaises(ZeroDivisionError)
                return self.assertRaisesRegex(
                    JobError, f"^rank {culprit} has failed with ZeroDivisionError: division by zero"
                )

            with ends(0):
                self.replica(reward=lambda **_: 1 / 0).train()
            with ends(2), self.scripting(lambda: 1 / (rank - 2)):
                self.replica().train()
            with (
                self.assertRaisesRegex(JobError, "rank 1 has ended"),
                self.scripting(lambda: rank == 1 and os._exit(7)),
            ):
                self.replica().train()

        self.assertEqual(self.on_ranks(3, work), [0, 7, 0])

    def test_wrong_logprobs_of_one_rank_stop_all_and_dropout_does_not(self):
        def work(rank):
            trainer = self.replica()
            trainer.model.model.layers[0].self_attn.attention_dropout = 0.9
            trainer.train()
            self.assertTrue(trainer._check._is_noisy)
            self.assertTrue(torch.equal(*gather_object([trainer.model.lm_head.weight.data])))

            trainer = self.replica()
            trainer.model.model.norm.register_forward_hook(
                lambda _, __, hidden: -hidden if rank and trainer._part else hidden
            )
            self.assertRaisesRegex(ValueError, "logprobs differ", trainer.train)

        self.assertEqual(self.on_ranks(2, work), [0, 0])
