# yaml-language-server: $schema=../job.schema.json
# agent.py calls the OpenAI API, and focus answers from the policy. It needs `pip install openai`.
name: program
tasks: tasks.jsonl
player: {kind: program, command: [python, agent.py], columns: [prompt]}
reward: {path: score.py, on_error: zero}
policy: tinylm
search: {kind: group, size: 2}
