# yaml-language-server: $schema=./job.schema.json
# Three groups with a calculator tool for each group of countdown, in two shuffled epochs.
name: mixture
seed: 1
tasks: {shuffle: true, epochs: 2}
mix:
  - name: calculator
    weight: 3
    tasks: {count: 24}
    env: {kind: calculator, max_ops: 3}
    agent: {max_steps: 10, max_tokens: 96}
  - name: countdown
    weight: 1
    tasks: {count: 8}
    env: {kind: countdown}
    agent: {max_tokens: 48}
policy: {kind: tinylm}
search: {kind: group, size: 8}
