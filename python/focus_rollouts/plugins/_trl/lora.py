"""Saves a LoRA model as an ordinary one, which the job's own policy can load, and refuses a frozen model."""

from __future__ import annotations

from typing import TYPE_CHECKING

from accelerate.utils import is_peft_model

from .._jobfile import refuse
from .internals import SentWeights

if TYPE_CHECKING:
    from peft import PeftModel
    from transformers import PreTrainedModel
    from trl import GRPOTrainer

# These options of LoraConfig cannot be saved as merged weights. Their effect is not a change of the base model's
# weights, or TRL does not merge it.
_NOT_MERGED = ("lora_bias", "trainable_token_indices", "layer_replication", "alora_invocation_tokens")


class MergedLora(SentWeights):
    """The weights of a LoRA model with its adapter merged in. The merged ones are float32.

    TRL adds the adapter to a copy of each weight. peft's `merge_adapter` would leave rounding errors in the frozen
    weights.
    """

    def __init__(self, trainer: GRPOTrainer) -> None:
        refuse("TRL", _problems(trainer.model))
        super().__init__(trainer.model, trainer.accelerator, trainer.processing_class)

    def save(self, folder: str) -> None:
        """Saves the merged model into a folder.

        All ranks must call it, because each may have only a part of the weights.
        """
        writes = self.accelerator.is_main_process
        # A sharded weight is freed when the next one is gathered, so each is copied at once.
        weights = {name: weight.detach().to("cpu", copy=True) for name, weight in self if writes}
        if writes:
            self.model.get_base_model().save_pretrained(folder, state_dict=weights)
            self.processing_class.save_pretrained(folder)


def refuse_frozen(model: PreTrainedModel | PeftModel) -> None:
    """Refuses a model in which no weight can change. TRL may train it to the end, and even log a norm of the gradient."""
    advice = (
        "load the adapter with PeftModel.from_pretrained(model, folder, is_trainable=True)"
        if is_peft_model(model)
        else "call requires_grad_(True) on the layers to train, or pass a peft_config"
    )
    refuse(
        "TRL", {f"the model has no trainable weight: {advice}": not any(p.requires_grad for p in model.parameters())}
    )


def _problems(model: PeftModel) -> dict[str, object]:
    """Returns the reasons why merged weights would not be the model that is trained, for `refuse`."""
    configs, base = model.peft_config.values(), model.get_base_model()
    cannot = "the job's policy samples with merged weights, and focus cannot merge"
    embeddings = base.get_input_embeddings(), base.get_output_embeddings()
    return {
        f"{cannot} other adapters than LoRA: use a LoraConfig": any(config.peft_type != "LORA" for config in configs),
        f"{cannot} into a quantized model: remove quantization_config, or set use_vllm=True": getattr(
            base, "is_quantized", False
        ),
        # Tied input and output embeddings share one tensor, which would get the adapter of only one of the two layers.
        f"{cannot} an adapter on tied embeddings: remove them from target_modules": base.config.get_text_config().tie_word_embeddings
        and any(hasattr(layer, "lora_A") for layer in embeddings),
    } | {
        f"{cannot} LoRA with {name}: remove it": any(getattr(config, name, None) for config in configs)
        for name in _NOT_MERGED
    }
