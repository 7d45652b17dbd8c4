# yaml-language-server: $schema=../job.schema.json
# Terminal and code tasks, which workers play in their sandboxes. The bundled model solves none, so put yours under `policy`.
mix:
  - {name: terminal, tasks: ../terminal/tasks.jsonl, env: terminal}
  - {name: code, tasks: ../code/tasks.jsonl, reward: tests}
policy: tinylm
search: {kind: group, size: 2}
agent: {max_steps: 2, max_tokens: 16}
