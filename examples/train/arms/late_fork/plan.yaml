# Does a fork at a late fold train better than groups? README.md has the rule that decides.
seeds:
  [3001, 3002, 3003, 3004, 3005, 3006, 3007, 3008, 3009, 3010, 3011, 3012, 3013, 3014,
   3015, 3016, 3017, 3018, 3019, 3020, 3021, 3022, 3023, 3024, 3025, 3026, 3027, 3028,
   3029, 3030, 3031, 3032, 3033, 3034, 3035, 3036, 3037, 3038, 3039, 3040, 3041, 3042]
common:
  trial: training
  job: job.yaml
  held_out: 100
  lr: 2.0e-4
  tokens: 2000
arms:
  fork: {credit: grpo, measure: [0, 8], set: {search: {path: fork.py, budget: {leaves: 8}}}}
  groups of 4: {credit: grpo, measure: [8, 14]}
differences:
  fork − groups, at equal generated tokens: [fork, groups of 4@8]
  fork − groups, at equal CPU time: [fork, groups of 4]
  fork − untrained: [fork, fork@0]
