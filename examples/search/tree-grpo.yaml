# yaml-language-server: $schema=../job.schema.json
# Tree-GRPO: a few rollouts of each task, and others that branch at random turns.
name: tree-grpo
seed: 1
tasks: {count: 32}
env: {kind: calculator, split: heldout}
policy: {kind: tinylm}
search: {kind: tree-grpo}
credit: {kind: tree-grpo, value: leaf-mean} # as in the authors' loss, a turn counts once for each rollout through it
agent: {max_steps: 12, max_tokens: 96}
