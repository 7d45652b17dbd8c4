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
