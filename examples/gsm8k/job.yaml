# yaml-language-server: $schema=../job.schema.json
# A pretrained model on GSM8K, on the CPU and without a server. The first start downloads both (270 MB).
name: gsm8k
tasks: {path: "hf://datasets/openai/gsm8k/main/test-00000-of-00001.parquet", count: 4}
policy: {kind: local, model: HuggingFaceTB/SmolLM2-135M-Instruct}
reward: number
search: {kind: group, size: 4}
agent: {max_tokens: 192}
