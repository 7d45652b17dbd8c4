# Does it pay to train the notes? README.md has the rule that decides.
seeds: [1001, 1002, 1003, 1004, 1005, 1006, 1007, 1008, 1009, 1010, 1011, 1012]
common:
  trial: training
  job: job.yaml
  held_out: 100
  lr: 3.0e-4
  decay: true
  tokens: 2000
  measure: [0, 5, 10]
arms:
  notes trained: {credit: grpo}
  notes left out: {credit: grpo, leave_out: fold}
differences:
  notes trained − notes left out: [notes trained, notes left out]
  notes trained − untrained: [notes trained, notes trained@0]
  notes left out − untrained: [notes left out, notes left out@0]
