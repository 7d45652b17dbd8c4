env: calculator
tasks: {count: 8}
policy: tinylm
search: {size: 2}
agent: {max_tokens: 8, max_steps: 1}
