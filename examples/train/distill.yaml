# yaml-language-server: $schema=../job.schema.json
# The embedded model teaches sums with a tool. No reward enters an advantage: the environment's is only logged.
name: train-distill
seed: 1
tasks: {count: 64}
env: {kind: calculator, max_ops: 2, split: train}
policy: {kind: tinylm}
teacher: {kind: tinylm}
credit: distill
search: {kind: group, size: 1}
agent: {max_steps: 5, max_tokens: 48}
