# A beam over paragraphs. The stage sets the tasks.
policy: {kind: local, model: HuggingFaceTB/SmolLM2-135M-Instruct}
reward: number
context: {kind: segments, tokens: 96, stop: ["\n\n"]}
search: {path: ../../../../examples/methods/step_beam.py, args: {keep: 2, children: 2}}
value: shortest.py
agent: {max_tokens: 96, max_steps: 32}
python: {workers: 1}
