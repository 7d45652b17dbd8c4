# yaml-language-server: $schema=../job.schema.json
# Countdown with two numbers: reach a target with an expression. Each rollout is one short reply.
name: train
seed: 1
tasks: {count: 64}
env: {kind: countdown, min_numbers: 2, max_numbers: 2, split: train}
policy: {kind: tinylm}
search: {kind: group, size: 8}
credit: grpo # the stored results were measured with it; remove this line for a tree
agent: {max_tokens: 32}
