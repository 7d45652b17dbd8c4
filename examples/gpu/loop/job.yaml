# GSM8K. run.sh adds the address of the server, and train.py evaluates on the test split.
name: loop
seed: 1
tasks:
  path: hf://datasets/openai/gsm8k/main/train-00000-of-00001.parquet
  system: Solve the problem step by step. Put the final number in \boxed{}.
  shuffle: true
  epochs: 1000 # STEPS ends the training run
reward: number
search: {kind: group, size: 8}
agent: {max_tokens: 1024}
