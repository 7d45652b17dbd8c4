# SmolLM2 adds two numbers. Each of the three digits of its reply is a segment.
seed: 1
tasks: {path: segments.jsonl, prefill: true, system: Add.}
reward: segments.py
policy: {kind: local, model: HuggingFaceTB/SmolLM2-135M-Instruct}
context: {kind: segments, tokens: 1}
agent: {max_steps: 3}
