# The best baseline and the best recipe of tuning.yaml, and the steps from one to the other.
problems: comparison
seeds: [1, 2, 3, 4, 5, 6, 7, 8]
baselines: [packed, unpacked]
common:
  marks: [8000, 12000, 16000, 20000, 24000, 28000, 32000, 36000, 40000]  # generated tokens at which the success is measured
  tasks: 32
  steps: 2
  passes: 1
  clip: 0.2
  lr: 5.0e-4
  entropy: 0
  unpacked: false
  job: {}
settings:
  unpacked: {tasks: 16, steps: 1, unpacked: true}
  packed: {tasks: 16, steps: 1}
  groups of 4: {job: {search.size: 4}}
  with pilot: {job: {search.size: 4, search.pilot: 2, search.until_spread: 4}}
  with memory (the recipe): {job: {search.size: 4, search.pilot: 2, search.until_spread: 4, tasks.max_rest: 8}}
  with branching:
    job:
      search: {kind: treerl, chains: 4, pilot: 2, until_spread: 4, places: 1, branches: 1, score: sum, min_score: 0.7}
      context: {kind: segments, tokens: 2}
      agent: {max_steps: 16}
      tasks.max_rest: 8
  # Added after the results of the others: groups of 8, with as many steps of the optimizer for each token as groups of 4.
  control: {tasks: 16}
