# yaml-language-server: $schema=../job.schema.json
name: roulette
tasks: {count: 4, offset: 3}
env: calculator
policy: tinylm
search: {path: roulette.py, args: {size: 8, chance: 0.1}}
credit: rloo
agent: {max_steps: 10, max_tokens: 96}
