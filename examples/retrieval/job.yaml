# yaml-language-server: $schema=../job.schema.json
name: retrieval
tasks: tasks.jsonl
env: {path: env.py, args: {index: index, top_k: 3}}
reward: reward.py
context:
  kind: summarize
  instruction: Write down the facts that help to answer the question, and what is still to be found.
  trigger: {kind: prompt_tokens, max: 1000}
  replace_request: true # the latest passages go into the notes too
  no_step: true # notes use none of the 6 turns
agent: {max_steps: 6, stop: ["</search>", "</answer>"]}
search: {kind: group, size: 8}
credit: rloo # under grpo, which a trainer's plug-in would take, the small cost of a search can outweigh a right answer
policy: {kind: scripted, path: replies.yaml}
