# yaml-language-server: $schema=../job.schema.json
# Four code tasks in the usual dataset formats. The tests of each task run in a sandbox.
name: code
tasks: tasks.jsonl
reward: tests
search: {kind: group, size: 4}

# The replies are scripted, so that the job runs without a GPU. For a model, replace the last line, for example by:
# policy: {kind: server, url: "http://127.0.0.1:8000"}
policy: {kind: scripted, path: replies.yaml}
