# yaml-language-server: $schema=../job.schema.json
# Small groups of independent rollouts, with a pilot and a memory of tasks. docs/measurements.md says what it gains.
name: recommended
seed: 1
tasks:
  count: 32
  shuffle: true
  epochs: 6
  max_rest: 8 # a task whose rollouts all had the same reward is left out of up to 8 epochs
env: {kind: countdown, min_numbers: 2, max_numbers: 2, max_number: 30}
policy: {kind: tinylm}
search:
  kind: group
  size: 4
  pilot: 2 # a task ends after two rollouts with the same reward,
  until_spread: 4 # unless they do not solve it
agent: {max_tokens: 32}
