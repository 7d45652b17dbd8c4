# yaml-language-server: $schema=../job.schema.json
# Terminal tasks in a tree whose files branch. The bundled model knows no shell, so put yours under `policy`.
tasks: tasks.jsonl
env: terminal
search: tree-grpo
policy: tinylm
agent: {max_steps: 4, max_tokens: 64}
