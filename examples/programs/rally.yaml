# yaml-language-server: $schema=../job.schema.json
# One policy plays both sides of a game, and each side gets its own score. It needs `pip install openai`.
tasks: rally.jsonl
player: {kind: program, path: rally.py, models: {x: policy, o: policy}}
policy: tinylm
agent: {max_tokens: 16}
search: {kind: group, size: 8}
credit: rloo # unbiased, also with a draw as a third reward
