"""A stand-in for TRL's connection to a vLLM server."""

from overrides import like
from trl.generation.vllm_client import VLLMClient
from trl.generation.vllm_generation import VLLMGeneration


def generation_at(url, model=None):
    return like(VLLMGeneration, lora_name=None, vllm_client=like(VLLMClient, base_url=url, model=model))
