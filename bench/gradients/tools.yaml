# A tool job: about five turns with a calculator.
seed: 1
env: {kind: calculator, split: train}
policy: {kind: tinylm}
agent: {max_steps: 8, max_tokens: 40}
run: {concurrency: 32}
