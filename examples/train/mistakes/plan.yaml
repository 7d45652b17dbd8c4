# Do repeated rewinds halve the tokens that a training needs? This plan was fixed before any result was seen.
#
# Tuning: each arm tries each rate with each number of tasks, on the tuning seed. It keeps the pair with the highest mean
# of log success over its curve. The first of equal pairs wins.
#
# Measure: the generated tokens, those of the search too, until held-out success first reaches the goal. It is read off
# the curve, linearly in log success. A training that never gets there counts at the budget.
#
# Rule: the rival of an arm is that of its `rivals` which needs the fewest tokens. These have no tree, and know no more than it.
# The arm pays if it reaches the goal with each seed, and the paired 95 % t interval of its tokens over the rival's ends at 0.5 or below.
# If no arm without a tree reaches the goal with each seed, the budget is too small to decide, and is doubled.
goal: 0.5
start: {success: 0.0002, noise: 0.5} # held-out success is then about 0.03 %
rates: [1.0e-3, 4.0e-3, 1.6e-2]
tasks: [32, 256] # to train on; 256 others are held out
tuning_seed: 4800
seeds: [4801, 4802, 4803, 4804, 4805]
step: 2048 # generated tokens for one step of the optimizer, in every arm; a whole rollout has 32
every: 4096 # generated tokens between two points of a curve
tuning_budget: 49152
budget: 98304
arms: # keys of the job
  groups: {search: {kind: group, size: 8}}
  credit: {search: {kind: group, size: 8}, credit: mistake}
  credit, half wrong: {search: {kind: group, size: 8}, credit: mistake, reward.args: {wrong: 0.5}}
  rewinds: {search: {kind: rewind, size: 8, branches: 1, until_solved: true}, tasks.start: {own: true}}
  rewinds, half wrong: {search: {kind: rewind, size: 8, branches: 1, until_solved: true}, tasks.start: {own: true}, reward.args: {wrong: 0.5}}
  given starts: {search: {kind: group, size: 8}, tasks.start: {column: solved}} # for scale: somebody has solved each task
rivals:
  rewinds: [groups, credit]
  rewinds, half wrong: [groups, "credit, half wrong"]
