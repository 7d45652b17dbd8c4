# yaml-language-server: $schema=../../job.schema.json
# compare.py adds the tasks, the seed and the search.
name: calculator
env: {kind: calculator, max_ops: 8}
policy: tinylm
agent: {max_steps: 14, max_tokens: 96}
