# yaml-language-server: $schema=../job.schema.json
# The tree to try first: five rollouts, each of which is doubled after its second turn.
# Its gradient is unbiased. Set `steps` to about half of the turns of a usual rollout.
name: pairs
seed: 1
tasks: {count: 16}
env: {kind: calculator, split: heldout}
policy: {kind: tinylm}
search: {kind: pairs, roots: 5, steps: 2}
agent: {max_steps: 12, max_tokens: 96}
