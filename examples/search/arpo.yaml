# yaml-language-server: $schema=../job.schema.json
# ARPO: eight rollouts of each task, and branches until there are 16. After a tool result, a
# branch is more likely the less certain the policy is of its reply.
# The authors' code rates the reply before the tool result instead, as ../methods/arpo.yaml does.
name: arpo
seed: 1
tasks: {count: 16}
env: {kind: calculator, split: heldout}
policy: {kind: tinylm}
search: {kind: arpo, vocabulary: 1152} # the number of your model's token ids
credit: {kind: grpo, value: leaf-mean} # as in the authors' loss, a turn counts once for each rollout through it
agent: {max_steps: 12, max_tokens: 96}
