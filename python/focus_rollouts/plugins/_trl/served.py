"""Says which model of TRL's vLLM server has the trainer's weights."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from trl import GRPOTrainer


def served_adapter(trainer: GRPOTrainer) -> str | None:
    """Returns the name under which TRL has last loaded its adapter, or None if it sends whole weights."""
    if not trainer.use_vllm:
        return None
    name = trainer.vllm_generation.lora_name
    return name if isinstance(name, str) else None


def model_keys(trainer: GRPOTrainer) -> dict[str, str]:
    """Returns the job key that names the server's model, if TRL sends it whole weights.

    The name is needed because an earlier training may have left its adapter on the server. An adapter gets no key,
    because its name changes with each step, and a change of keys would restart the job.
    """
    name = trainer.vllm_generation.vllm_client.model
    if served_adapter(trainer) or not isinstance(name, str):
        return {}
    return {"policy.model": name}
