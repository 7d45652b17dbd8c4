"""The contract, with SkyRL's `convert_to_training_input`, `_execute_training_step`, `stage_chunks` and `ppo_policy_loss`."""

import asyncio
import warnings
from types import SimpleNamespace
from unittest import mock

import torch
from contract import SIZE, Bigrams, Case, Contract, Key, Update, every, key, scores, take_gradient
from plugged import FOLDS, TASKS, TREE, without
from test_skyrl_plugin import SkyRLTrainerTest, prepare_generator_input

with without():
    from skyrl.backends.skyrl_train.distributed import dispatch
    from skyrl.backends.skyrl_train.utils.ppo_utils import ppo_policy_loss

RANKS = 8
REDUCTIONS = {
    "tokens": "token_mean",
    "groups": "prompt_mean",
    "rollouts": "sequence_mean",
    "sums": "seq_mean_token_sum_norm",
}


def keys_of(chunk: object) -> list[Key]:
    rows = zip(chunk["sequences"], chunk["attention_mask"].bool(), chunk["loss_mask"], chunk["response_mask"].bool())
    return [key(ids[whole], trained[response]) for ids, whole, trained, response in rows]


class Workers:
    """Stands for SkyRL's workers, which add up the policy losses of all ranks."""

    def __init__(self, model: torch.nn.Module, algorithm: object) -> None:
        self.model, self.algorithm = model, algorithm
        self.sequences, self.updates = [], []

    def get_lcm_dp_size(self) -> int:
        return RANKS

    def stage_data(self, _: str, data: object, boundaries: list[tuple[int, int]]) -> list:
        with mock.patch.object(dispatch.ray, "put", lambda chunk: chunk):
            return dispatch.MeshDispatch.stage_chunks(self.get_lcm_dp_size(), data, boundaries)

    def empty_cache(self) -> None:
        pass

    def logprobs(self, chunk: object) -> torch.Tensor:
        length = chunk.metadata["response_length"]
        return torch.stack([scores(self.model, ids)[0][-length:] for ids in chunk["sequences"]])

    def forward_from_staged(self, _: str, chunks: list) -> SimpleNamespace:
        rows = [row for chunk in chunks for row in self.logprobs(chunk).tolist()]
        return SimpleNamespace(loss_fn_outputs=[{"logprobs": row} for row in rows])

    def forward_backward_from_staged(self, _: str, chunks: list) -> SimpleNamespace:
        for chunk in chunks:
            mask = chunk["loss_mask"]
            logprobs = self.logprobs(chunk)
            loss, _ = ppo_policy_loss(logprobs, chunk["action_log_probs"], chunk["advantages"], self.algorithm, mask)
            loss.backward()
            self.sequences += keys_of(chunk)
        return SimpleNamespace(metrics={})

    def optim_step(self, _: str) -> None:
        self.updates.append(Update(self.sequences, take_gradient(self.model)))
        self.sequences = []


class SkyRLContractTest(Contract, SkyRLTrainerTest):
    usual = (
        Case("folds", 2, "sums"),
        Case("tree", 1, "sums"),
        Case("tree", 2, "tokens"),
        Case("tree", 2, "groups"),
        Case("history", 2, "rollouts"),
    )
    further = every(["groups", "folds", "tree", "subagents"], ["tokens", "groups", "sums"])

    def overrides(self, case: Case) -> list[str]:
        return []

    def workers(self, trainer: object) -> Workers:
        self.model = Bigrams()
        return Workers(self.model, trainer.cfg.trainer.algorithm)

    def run_batch(self, case: Case, settings: list[str], folder: str) -> tuple[list[Update], float]:
        told = self.enterContext(warnings.catch_warnings(record=True, action="always"))
        trainer = self.trainer(
            f"trainer.policy.model.path={folder}",
            f"generator.n_samples_per_prompt={SIZE}",
            f"trainer.policy_mini_batch_size={len(TASKS) // case.updates}",
            f"trainer.algorithm.loss_reduction={REDUCTIONS[case.averaging]}",
            "trainer.algorithm.max_seq_len=1",  # the constant by which it divides sums
            "trainer.algorithm.policy_loss_type=regular",
            "trainer.algorithm.grpo_norm_by_std=true",
            *self.overrides(case),
            set=settings,
            server=f"http://{self.serve(f'--name={folder}')}",
        )
        self.addCleanup(trainer.generator._player.close)
        trainer.dispatch = self.workers(trainer)
        prompts = [task | {"env_class": None, "env_extras": {}, "uid": str(i)} for i, task in enumerate(TASKS)]
        out = asyncio.run(trainer.generate(prepare_generator_input(prompts, SIZE, {}, "any", "train", 1)[0]))
        trainer.generator._player.close()
        uids = [name.instance_id for name in out["trajectory_ids"]]
        data = trainer.convert_to_training_input(*trainer.postprocess_generator_output(out, uids))
        trainer.fwd_logprobs_values_reward(data)
        trainer._execute_training_step("policy", trainer.compute_advantages_and_returns(data))
        unweighted = trainer.cfg.trainer.algorithm.use_kl_loss and case.job != "groups"  # KL is on by default
        divided = (case.job, case.averaging) == ("tree", "sums")
        self.assertEqual(sum("planned rollouts" in str(one.message) for one in told), divided)
        self.assertEqual(sum("[loss-unweighted]" in str(one.message) for one in told), unweighted + divided)
        return trainer.dispatch.updates, trainer.all_metrics["reward/avg_raw_reward"]

    def test_the_start_tells_of_terms_without_weights(self) -> None:
        server = f"http://{self.serve()}"
        scaled, no_kl = "trainer.algorithm.grpo_norm_by_std=true", "trainer.algorithm.use_kl_loss=false"
        with self.assertWarnsRegex(Warning, "use_kl_loss.*loss-unweighted"):
            self.trainer(scaled, set=FOLDS, server=server)
        with self.assertWarnsRegex(Warning, "use_entropy_loss.*loss-unweighted"):
            self.trainer(scaled, no_kl, "trainer.algorithm.use_entropy_loss=true", set=[TREE], server=server)
        with warnings.catch_warnings():
            warnings.filterwarnings("error", ".*loss-unweighted")
            self.trainer(scaled, no_kl, set=[TREE], server=server)

    def test_a_rewritten_history_is_refused_where_the_loss_would_be_wrong(self) -> None:
        wrong = ["loss_reduction=token_mean_legacy", "advantage_batch_normalize=true"]
        self.overrides = lambda _: [f"trainer.algorithm.{setting}" for setting in wrong]
        with self.assertRaisesRegex(ValueError, "token_mean_legacy.*policy.history.*\n.*normalize.*policy.history"):
            self.check(Case("history", 1, "tokens"))
