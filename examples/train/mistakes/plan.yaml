# Does knowledge from outside the group halve the tokens that a training needs? This plan was fixed before any result was seen.
#
# Tuning: each arm tries each rate with the tuning seed. It keeps the rate with the highest mean of log success at half
# and at all of the tuning budget. The first of equal rates wins.
#
# Rule: an arm pays in a setting if its log success at half the budget exceeds that of each baseline at the whole budget,
# by the paired 95 % t interval over the seeds. Otherwise the claim fails there. No gain is expected in the setting common.
rates: [2.0e-3, 5.0e-4, 8.0e-3]
tuning_seed: 3700
seeds: [3701, 3702, 3703, 3704, 3705]
baselines: [groups of 8, random branches]
step: 2048 # generated tokens for one step of the optimizer, in every arm
settings: # Budgets are generated tokens; a whole rollout has 32. To save time, common has a quarter of those of rare.
  rare: {start: {success: 0.0002, noise: 0.5}, tuning_budget: 64000, budget: 96000} # held-out success is then about 0.03 %
  common: {start: {success: 0.28, noise: 0.08}, tuning_budget: 16000, budget: 24000} # about 30 %
arms: # keys of the job
  groups of 8: {search: {kind: group, size: 8}}
  random branches: {search: {kind: tree-grpo, trees: 2, nodes: 3, keep: 0}}
  rewind: {search: {kind: rewind, size: 1, branches: 8}}
  rewind, half wrong: {search: {kind: rewind, size: 1, branches: 8}, reward.args: {wrong: 0.5}}
  given starts: {search: {kind: group, size: 8}, tasks.start: {column: solved, pass: 0.625}}
  supervised: null # no job: it imitates the given successes, and their replies count as its tokens
