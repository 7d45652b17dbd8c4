# yaml-language-server: $schema=../job.schema.json
# Natural Questions and HotpotQA, with Wikipedia and Qwen3. README.md has the commands.
name: retrieval
tasks:
  path: hf://datasets/PeterJinGo/nq_hotpotqa_train/train.parquet
  columns: {prompt: question} # the column `prompt` has Search-R1's own instructions
  shuffle: true
env: {path: env.py, args: {index: wiki-index, top_k: 3}}
python: {limit: 60s} # the first searches wait for the disk
reward: reward.py
context:
  kind: summarize
  guided: true
  instruction: Write down the facts that help to answer the question, and what is still to be found.
  trigger: {kind: prompt_tokens, max: 2048}
  max_reply_tokens: 512
  no_step: true
agent: {max_steps: 6, max_tokens: 1024, stop: ["</search>", "</answer>"]}
search: {kind: group, size: 8}
credit: rloo # under grpo, which a trainer's plug-in would take, the small cost of a search can outweigh a right answer
policy:
  kind: server
  url: http://127.0.0.1:8000
  history: keep # Qwen3's template would drop the reasoning after each search, and so begin a new training sequence
