# Does the retry of a bad step solve as much as best-of-n, for fewer tokens? README.md has the rule that decides.
seeds: [2001, 2002, 2003, 2004, 2005, 2006, 2007, 2008, 2009, 2010, 2011, 2012, 2013, 2014, 2015, 2016]
common: {trial: evaluation, job: calculator.yaml, held_out: 100}
arms:
  retry: {credit: grpo, set: {search: {path: ../../../methods/retry_step.py, args: {tries: 8}}}}
  best of 8: {credit: grpo, set: {search: {path: best_of_n.py, args: {n: 8}}}}
  best of 4: {credit: grpo, set: {search: {path: best_of_n.py, args: {n: 4}}}}
  greedy: {credit: grpo, set: {sampling.temperature: 0, value: null}}
differences:
  retry − best of 8: [retry, best of 8]
  retry − best of 4: [retry, best of 4]
  retry − greedy: [retry, greedy]
