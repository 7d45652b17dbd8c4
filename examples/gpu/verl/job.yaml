# Terminal tasks. verl supplies the tasks, the servers, the sampling parameters and the size of a group.
name: verl
seed: 1
env:
  kind: terminal
  limits: {call_time: 10s, result_bytes: 1500} # one long output must not fill the context
agent: {max_steps: 8, max_tokens: 512}
