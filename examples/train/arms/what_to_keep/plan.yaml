# Does a pretrained model learn what to keep? README.md has the rule that decides.
# The seeds ask for a city, a job, a pet, a food, a sport and a language, in this order.
seeds: [4001, 4002, 4003, 4004, 4005, 4006]
common:
  trial: trial.py:train
  job: job.yaml
  set: {policy.kind: tinylm, python.workers: 1}   # on a CPU, the local engine samples faster than transformers
  model: HuggingFaceTB/SmolLM2-135M-Instruct
  device: cpu
  people: 1
  held_out: 64
  lr: 3.0e-5
  steps: 16
  groups: 4
  size: 8
arms:
  notes trained: {credit: grpo}
  notes left out: {credit: grpo, set: {context.args.train: false}}
differences:
  notes trained − notes left out: [notes trained, notes left out]
  notes trained − untrained: [notes trained, notes trained@0]
  notes left out − untrained: [notes left out, notes left out@0]
