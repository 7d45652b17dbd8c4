seed: 1
tasks: {count: 1}
env: rooms.py
policy: random
credit: credits.py
python: {workers: 1}
