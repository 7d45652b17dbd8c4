# Scripted replies, not those of a model. The first entry that fits is used.
# Some rollouts never branch, some make a wrong call, and some read too much in their main thread.
- contains: 'born in Tarn'
  turns:
    - ['Answer: Tarn', 'Answer: Tarn', 'Answer: Tarn', 'Answer: Voss']
- contains: 'The branch reports'
  turns:
    - - '<tool_call>{"name": "read", "arguments": {"title": "Ada Voss"}}</tool_call>'
      - '<tool_call>{"name": "read", "arguments": {"title": "Ada Voss"}}</tool_call>'
      - '<tool_call>{"name": "read", "arguments": {"title": "Heron"}}</tool_call>'
      - '<tool_call>{"name": "read", "arguments": {}}</tool_call>'
- turns:
    - - '<tool_call>{"name": "branch", "arguments": {"description": "builder", "prompt": "Find out who built the Heron."}}</tool_call>'
      - '<tool_call>{"name": "branch", "arguments": {"description": "builder", "prompt": "Name the builder of the Heron."}}</tool_call>'
      - '<tool_call>{"name": "branch", "arguments": {"description": "builder", "prompt": "Read about the Heron."}}</tool_call>'
      - '<tool_call>{"name": "read", "arguments": {"title": "Ada Voss"}}</tool_call>'
    - - '<tool_call>{"name": "read", "arguments": {"title": "Heron"}}</tool_call>'
      - '<tool_call>{"name": "read", "arguments": {}}</tool_call>'
      - '<tool_call>{"name": "branch", "arguments": {"description": "builder", "prompt": "Read about the Heron."}}</tool_call>'
      - '<tool_call>{"name": "read", "argum</tool_call>'
    - ['<tool_call>{"name": "return", "arguments": {"message": "Ada Voss built the Heron."}}</tool_call>']
