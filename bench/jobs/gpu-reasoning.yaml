# One reply, whose length has a long tail.
reward: score.py
agent: {max_tokens: 24000}
