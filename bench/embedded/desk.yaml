# The job whose CPU time bench/README.md gives: four short tickets, with two rollouts each.
name: agent
tasks: {path: desk.jsonl, columns: {prompt: prompt}}
env: ../../examples/agent/env.py
policy: {kind: local, model: ibm-granite/granite-4.0-350m}
context:
  kind: summarize
  guided: true
  trigger: {kind: turns, every: 2}
  max_reply_tokens: 96
agent:
  max_steps: 5
  max_tokens: 64
  stop: ["</tool_call>"]
sampling: {temperature: 0.3}
search: {kind: group, size: 2}
