# Scripted replies, not those of a model. The second turn of each task has a right command and a wrong one, and the seed picks one.
- prompt: hello.txt
  turns:
    - - '<tool_call>{"name": "bash", "arguments": {"command": "ls"}}</tool_call>'
    - - '<tool_call>{"name": "bash", "arguments": {"command": "touch hello.txt"}}</tool_call>'
      - '<tool_call>{"name": "bash", "arguments": {"command": "touch hello"}}</tool_call>'
    - - Done.
- prompt: old.log
  turns:
    - - '<tool_call>{"name": "bash", "arguments": {"command": "ls"}}</tool_call>'
    - - '<tool_call>{"name": "bash", "arguments": {"command": "rm old.log"}}</tool_call>'
      - '<tool_call>{"name": "bash", "arguments": {"command": "rm *"}}</tool_call>'
    - - Done.
- prompt: numbers.txt
  turns:
    - - '<tool_call>{"name": "bash", "arguments": {"command": "head -3 numbers.txt"}}</tool_call>'
    - - '<tool_call>{"name": "bash", "arguments": {"command": "echo $(( $(paste -sd+ numbers.txt) )) > sum.txt"}}</tool_call>'
      - '<tool_call>{"name": "bash", "arguments": {"command": "wc -l < numbers.txt > sum.txt"}}</tool_call>'
    - - Done.
