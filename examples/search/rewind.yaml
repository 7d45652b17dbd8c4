# yaml-language-server: $schema=../job.schema.json
# Rewind: if a rollout fails, go back to just before its mistake and branch there. The calculator
# names that turn itself. In your job a reward does, or a model: judge: {url: …}
name: rewind
seed: 1
tasks: {count: 8}
env: {kind: calculator, max_ops: 4}
policy: {kind: tinylm}
search: {kind: rewind, size: 4, when: any_fails, branches: 4}
agent: {max_steps: 12, max_tokens: 96}
