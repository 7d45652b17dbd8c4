# The model writes a Python function for each task of MBPP, and the task's tests run in a sandbox.
# TRL supplies the model, the server, the group size and the length limit; see train.py.
name: mbpp
tasks:
  path: hf://datasets/google-research-datasets/mbpp/full/train-00000-of-00001.parquet
  shuffle: true
  skip_bad_rows: true   # such as a task whose solution needs a package that is not installed
reward: tests
