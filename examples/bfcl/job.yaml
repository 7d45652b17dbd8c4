# yaml-language-server: $schema=../job.schema.json
# BFCL's multi-turn dialogues. The README says how to download them, and how to name their file.
name: bfcl
tasks: {columns: {prompt: question.0}} # the first message of the user
env: {path: dialogues.py, branching: replay} # copies of a rollout would share its classes
policy: {kind: server, url: "http://127.0.0.1:8000"}
search: {kind: group, size: 4}
agent: {max_steps: 60}
