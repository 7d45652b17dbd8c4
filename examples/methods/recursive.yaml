# yaml-language-server: $schema=../job.schema.json
# The column `document` is too long to read, so two assistants read one half each.
tasks: {path: archive/documents.jsonl, columns: {prompt: prompt}} # the prompt does not show the document
reward: {kind: exact, after: "Answer:"}
policy: {kind: scripted, path: archive/recursive.yaml}
context: {path: recursive.py, args: {read_chars: 124}} # for a real model, remove the args
search: {kind: group, size: 8}
