# Baseline and recipe get the same number of settings and seeds, on problems that the comparison does not have.
problems: tuning
seeds: [101, 102]
common: {marks: [16000, 24000, 32000, 40000], tasks: 32, steps: 2, passes: 1, clip: 0.2, unpacked: false, job: {}}
settings:
  plain 1: {lr: 2.5e-4, entropy: 0.05}
  plain 2: {lr: 2.5e-4, entropy: 0.15}
  plain 3: {lr: 5.0e-4, entropy: 0.05}
  plain 4: {lr: 5.0e-4, entropy: 0.15}
  plain 5: {lr: 1.0e-3, entropy: 0.05}
  plain 6: {lr: 1.0e-3, entropy: 0.15}
  recipe 1: {lr: 2.5e-4, entropy: 0.05, job: &both {search.pilot: 4, tasks.max_rest: 8}}
  recipe 2: {lr: 2.5e-4, entropy: 0.15, job: *both}
  recipe 3: {lr: 5.0e-4, entropy: 0.05, job: *both}
  recipe 4: {lr: 5.0e-4, entropy: 0.15, job: *both}
  recipe 5: {lr: 1.0e-3, entropy: 0.05, job: *both}
  recipe 6: {lr: 1.0e-3, entropy: 0.15, job: *both}
  # Chosen after the results of those above.
  plain 7: {lr: 5.0e-4, entropy: 0.01}
  plain 8: {lr: 3.5e-4, entropy: 0.03, tasks: 16}
  plain 9: {lr: 7.0e-4, entropy: 0.03}
  plain 10: {lr: 5.0e-4, entropy: 0.03, tasks: 16, steps: 1}
  recipe 7: {lr: 5.0e-4, entropy: 0.01, job: *both}
  recipe 8: {lr: 5.0e-4, entropy: 0.03, job: {search.pilot: 4, search.until_spread: 16, tasks.max_rest: 8}}
  recipe 9: {lr: 5.0e-4, entropy: 0.03, job: {search.pilot: 4, tasks.max_rest: 2}}
  recipe 10: {lr: 5.0e-4, entropy: 0.03, job: &small {search.size: 4, search.pilot: 2, search.until_spread: 8, tasks.max_rest: 2}}
  # Chosen after the results of those above.
  plain 11: {lr: 3.5e-4, entropy: 0.01, tasks: 16}
  plain 12: {lr: 3.5e-4, entropy: 0.01, passes: 2}
  plain 13: {lr: 5.0e-4, entropy: 0, tasks: 16, steps: 1}
  recipe 11: {lr: 3.5e-4, entropy: 0.01, tasks: 16, job: *small}
  recipe 12: {lr: 3.5e-4, entropy: 0.01, passes: 2, job: *small}
  recipe 13: {lr: 5.0e-4, entropy: 0, job: {search.size: 4, search.pilot: 2, search.until_spread: 4, tasks.max_rest: 8}}
