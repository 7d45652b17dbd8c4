# yaml-language-server: $schema=../../job.schema.json
# compare.py adds the tasks, the seed and the search.
name: sokoban
env: {kind: python, path: puzzle.py, name: Sokoban}
python: {workers: 1, limit: 1m}
policy: {kind: tinylm, model: model, tokens: hf-exact} # the words of the view are added tokens
agent: {max_steps: 32, max_tokens: 2, max_parse_failures: -1}
