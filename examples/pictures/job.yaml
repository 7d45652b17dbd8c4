# yaml-language-server: $schema=../job.schema.json
# Name the colour of a patch in a picture. README.md says how to make the tasks and to serve a model.
name: colours
tasks: ../../runs/colours/train.parquet
reward: exact
policy: {kind: server, url: "http://127.0.0.1:8000"}
search: {kind: group, size: 8}
agent: {max_tokens: 3}
