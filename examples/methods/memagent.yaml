# yaml-language-server: $schema=../job.schema.json
# The model reads the column `document` in two chunks, and answers from its memory.
tasks: {path: archive/documents.jsonl, columns: {prompt: prompt}} # the prompt does not show the document
reward: {kind: exact, after: "Answer:"}
policy: {kind: scripted, path: archive/memagent.yaml}
context: {path: memagent.py, args: {chunk_chars: 124}} # for a real model, remove the args
search: {kind: group, size: 8}
