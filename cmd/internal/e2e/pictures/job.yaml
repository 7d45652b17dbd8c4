# The stage `pictures` sets the tasks, the policy, and the environment or the agent.
seed: 1
search: {kind: group, size: 2}
agent: {max_steps: 3, max_tokens: 48}
