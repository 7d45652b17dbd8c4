# yaml-language-server: $schema=../../../job.schema.json
# SmolLM2 writes the opening of a story, in short sentences. A step is one sentence.
name: story
tasks:
  path: stories.jsonl
  columns: {prompt: "Write a simple story about {hero} for a small child. Use very short sentences."}
policy: {kind: tinylm, model: HuggingFaceTB/SmolLM2-135M-Instruct}
sampling: {temperature: 0.8}
context: {kind: segments, tokens: 18, stop: [".", "!", "?"]}
search: {kind: group, size: 1}
reward: {path: short_sentences.py, name: score}
value: {path: short_sentences.py, name: value}
agent: {max_tokens: 48}
warnings:
  reply-cut: ignore      # only the opening is wanted
  eval-tasks: ignore     # each seed plays only its own rows
  eval-biased: ignore    # the plan scores one answer for each task, and not all rollouts
