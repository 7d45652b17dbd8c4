# yaml-language-server: $schema=../job.schema.json
# VinePPO: 4 rollouts of each task. From each of their steps, 3 more rollouts measure what
# the step is worth; these are not trained on. (The paper has 8 rollouts and 9 probes.)
# The authors also probe the root, and a value counts only probes, as in ../methods/vineppo.yaml.
name: vineppo
seed: 1
tasks: {count: 8}
env: {kind: calculator, split: heldout}
policy: {kind: tinylm}
search: {kind: vineppo, chains: 4, probes: 3}
agent: {max_steps: 12, max_tokens: 96}
