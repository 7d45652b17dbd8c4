# yaml-language-server: $schema=../job.schema.json
name: programs
tasks: ../questions/tasks.jsonl
player: {kind: program, command: [python, agent.py]}
reward: {path: ../questions/score.py, on_error: zero}
policy: tinylm
search: {kind: group, size: 2}
