# Does a reader that is trained on short texts solve long ones? README.md has the rules that decide.
seeds: [5001, 5002, 5003]
common:
  trial: trial.py:play
  model: HuggingFaceTB/SmolLM2-135M-Instruct
  data: ~/.cache/focus/long-texts
  book: book_fresh.txt
  texts: {250: 40, 1300: 40, 13000: 12}   # tokens: texts of each seed
  reads: with folds
  steps: 30                               # of each of the three stages
  groups: 6
  size: 16
  lr: 3.0e-5
arms:
  trained: {credit: by_state}
  trained with grpo: {credit: grpo, first_seeds: 1}
  trained without folds: {credit: by_state, reads: without folds, first_seeds: 1}   # only the test has none
  untrained: {credit: none, steps: 0}
  untrained without folds: {credit: none, steps: 0, reads: without folds}
  anyone's last room: {credit: none, steps: 0, reads: by rule}
differences:
  trained − untrained: [trained, untrained]
  trained − untrained without folds: [trained, untrained without folds]
  trained − anyone's last room: [trained, anyone's last room]
  trained − trained without folds: [trained, trained without folds]
  trained − trained with grpo: [trained, trained with grpo]
