# yaml-language-server: $schema=../../../job.schema.json
# Sums with 3 or 4 operations, worked out with a tool. The scorer checks each step.
name: calculator
tasks: {count: 100}
env: {kind: calculator, min_ops: 3, max_ops: 4, split: train}
policy: tinylm
search: {kind: group, size: 1}
value: ../../../methods/arithmetic/scorer.py
agent: {max_steps: 6, max_tokens: 48, final_answer: false}
warnings:
  reply-cut: ignore
  eval-biased: ignore    # the plan scores one answer for each task, and not all rollouts
