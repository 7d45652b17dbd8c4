# Does a beam solve more than best-of-n, for no more tokens? README.md has the rule that decides.
seeds: [2101, 2102, 2103, 2104, 2105, 2106, 2107, 2108, 2109, 2110]
common: {trial: evaluation, job: story.yaml, tasks: stories.jsonl, held_out: 12}
arms:
  beam: {credit: grpo, set: {search: {path: ../../../methods/step_beam.py, args: {keep: 1, children: 6}}}}
  best of 24: {credit: grpo, set: {search: {path: best_of_n.py, args: {n: 24}}}}
  greedy: {credit: grpo, set: {sampling.temperature: 0, value: null, warnings.reward-constant: ignore}}
differences:
  beam − best of 24: [beam, best of 24]
  beam − greedy: [beam, greedy]
