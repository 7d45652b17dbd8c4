# The stage `pictures` sets the tasks and the policy.
seed: 1
reward: named.py
search: {kind: group, size: 1}
credit: {kind: grpo, singleton: raw}
sampling: {temperature: 0}
agent: {max_tokens: 8}
