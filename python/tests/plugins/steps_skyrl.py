"""The contract, with SkyRL's FSDP policy workers on two ranks. Ray and vLLM are stand-ins."""

import test_skyrl_updates
import torch
from contract import Case
from plugged import MODEL
from skyrl_ranks import ON_THE_CPU, Ranks
from transformers import AutoModelForCausalLM


class SkyRLStepsTest(test_skyrl_updates.SkyRLContractTest):
    def overrides(self, case: Case) -> list[str]:
        return [*ON_THE_CPU, "trainer.policy.optimizer_config.lr=0.0"]

    def workers(self, trainer: object) -> Ranks:
        self.model = AutoModelForCausalLM.from_pretrained(MODEL, dtype=torch.float32)
        # SkyRL moves the model to the device `meta` before it shards it, which unties the embeddings.
        self.model.lm_head.weight = torch.nn.Parameter(self.model.lm_head.weight.detach().clone())
        ranks = Ranks(trainer.cfg.trainer, self.dir)
        self.addCleanup(ranks.close)
        return ranks
