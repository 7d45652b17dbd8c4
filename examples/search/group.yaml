# yaml-language-server: $schema=../job.schema.json
# Independent rollouts of each task, compared by RLOO. For GRPO, add `credit: grpo`.
name: group
seed: 1
tasks: {count: 32}
env: {kind: calculator, split: heldout}
policy: {kind: tinylm}
search: {kind: group, size: 8}
agent: {max_steps: 12, max_tokens: 96}
