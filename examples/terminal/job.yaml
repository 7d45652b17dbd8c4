# yaml-language-server: $schema=../job.schema.json
# Three terminal tasks in a tree search. Each branch gets its own copy of the sandbox's files.
name: terminal
tasks: tasks.jsonl
env: terminal
search: tree-grpo # its gradient is biased, so train with `pairs` or `group`

# The replies are scripted, so that the job runs without a GPU. For a model, replace the last line, for example by:
# policy: {kind: server, url: "http://127.0.0.1:8000"}
policy: {kind: scripted, path: replies.yaml}
