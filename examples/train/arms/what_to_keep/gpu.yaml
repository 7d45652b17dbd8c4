# plan.yaml with a larger model, and with 72 facts about 12 people.
seeds: [4101, 4102, 4103, 4104, 4105, 4106]
common:
  trial: trial.py:train
  job: job.yaml
  set: {context.args.tokens: 96, agent.max_tokens: 3}
  model: Qwen/Qwen2.5-1.5B-Instruct
  device: cuda
  people: 12
  held_out: 400
  lr: 3.0e-6
  steps: 100
  groups: 16
  size: 8
arms:
  notes trained: {credit: grpo}
  notes left out: {credit: grpo, set: {context.args.train: false}}
differences:
  notes trained − notes left out: [notes trained, notes left out]
  notes trained − untrained: [notes trained, notes trained@0]
  notes left out − untrained: [notes left out, notes left out@0]
