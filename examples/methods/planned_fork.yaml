# yaml-language-server: $schema=../job.schema.json
# These few tasks only try forks. A plan needs some hundred groups, and pays for its trials after some thousand.
name: planned_fork
tasks: {count: 4, offset: 3}
env: calculator
policy: tinylm
search: {path: planned_fork.py, args: {turns: 4}}
agent: {max_steps: 10, max_tokens: 96}
