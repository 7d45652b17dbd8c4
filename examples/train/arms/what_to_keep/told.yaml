# Does the untrained model do as well if the request says which kind of fact to keep?
# The seeds, and so the held-out tasks, are those of plan.yaml. README.md says how the requests were chosen.
seeds: [4001, 4002, 4003, 4004, 4005, 4006]
common:
  trial: told.py:untrained
  job: job.yaml
  set: {policy.kind: tinylm, python.workers: 1, sampling.temperature: 1, search: {kind: group, size: 1}}
  model: HuggingFaceTB/SmolLM2-135M-Instruct
  held_out: 64
  examples: 0
arms:
  not told:
    credit: &credit {kind: grpo, singleton: raw}   # keeps a group that has one rollout
  told in words:
    credit: *credit
    set: {context.path: told_memory.py, context.args.request: 'Repeat the sentence that begins with "{name} {verb}".'}
  told:
    credit: *credit
    examples: 8
    set: {context.path: told_memory.py, context.args.request: "{question}"}
  told and begun:
    credit: *credit
    examples: 8
    set: {context.path: told_memory.py, context.args.request: "{question}", context.args.begin: "{name} {verb}"}
differences:
  told in words − not told: [told in words, not told]
  told − not told: [told, not told]
  told and begun − told: [told and begun, told]
