# yaml-language-server: $schema=../job.schema.json
# Code tasks in three usual forms. The bundled model cannot program, so put yours under `policy`.
tasks: tasks.jsonl
reward: tests
policy: tinylm
search: {kind: group, size: 2}
agent: {max_tokens: 64}
