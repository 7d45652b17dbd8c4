# yaml-language-server: $schema=../job.schema.json
# `vocabulary` is the number of your model's token ids. With leaf-mean, a turn counts once for each rollout through it.
name: arpo
seed: 1
tasks: {count: 2}
env: {kind: calculator, split: heldout}
policy: tinylm
search: {path: arpo.py, args: {vocabulary: 1152}}
credit: {kind: grpo, value: leaf-mean}
agent: {max_steps: 12, max_tokens: 96}
