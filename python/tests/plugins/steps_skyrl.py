"""The contract, with SkyRL's FSDP policy workers on two ranks. Ray and vLLM are stand-ins."""

import test_skyrl_updates
import torch
from contract import Case
from plugged import MODEL
from skyrl_ranks import Ranks
from transformers import AutoModelForCausalLM


class SkyRLStepsTest(test_skyrl_updates.SkyRLContractTest):
    def overrides(self, case: Case) -> list[str]:
        settings = {
            "flash_attn": False,
            "remove_microbatch_padding": False,  # it needs flash-attn
            "gradient_checkpointing": False,
            "micro_forward_batch_size_per_gpu": 4,
            "micro_train_batch_size_per_gpu": 4,
            "algorithm.use_kl_loss": False,  # SkyRL averages it in its own way, of which the plug-in warns
            "policy.fsdp_config.mixed_precision.param_dtype": "fp32",
            "policy.optimizer_config.lr": 0.0,
            "policy.optimizer_config.max_grad_norm": 1e9,
        }
        return ["generator.sampling_params.temperature=1.0", *(f"trainer.{k}={v}" for k, v in settings.items())]

    def workers(self, trainer: object) -> Ranks:
        self.model = AutoModelForCausalLM.from_pretrained(MODEL, dtype=torch.float32)
        # SkyRL moves the model to the device `meta` before it shards it, which unties the embeddings.
        self.model.lm_head.weight = torch.nn.Parameter(self.model.lm_head.weight.detach().clone())
        ranks = Ranks(trainer.cfg.trainer, self.dir)
        self.addCleanup(ranks.close)
        return ranks
