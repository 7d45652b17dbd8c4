# Scripted replies, in place of a model. The first entry that fits is used.
# `contains` is a fact that must be in the context: a search has found it, or the notes have kept it.

# Notes.
- {prompt: Write down, contains: lies on the river Ombry, turns: [["The designer's birthplace lies on the river Ombry."]]}
- {prompt: Write down, contains: born in Quillmoor, turns: [["The designer was born in Quillmoor. To find: its river."]]}
- {prompt: Write down, contains: designed by Ilse Varnholt, turns: [["It was designed by Ilse Varnholt. To find: her birthplace."]]}
- {prompt: Write down, contains: won the Larkspur Medal, turns: [["The author won the Larkspur Medal."]]}
- {prompt: Write down, contains: written by Maren Oskeby, turns: [["It was written by Maren Oskeby. To find: her prize."]]}
- {prompt: Write down, contains: founded in 1868, turns: [["The builder was founded in 1868."]]}
- {prompt: Write down, contains: built by Brannock Works, turns: [["It was built by Brannock Works. To find: its first year."]]}
- {prompt: Write down, turns: [["Nothing has helped so far."]]}

# Each fact leads to the next search, or to the answer.
- {contains: lies on the river Ombry, turns: [["<answer>the river Ombry</answer>"]]}
- {contains: born in Quillmoor, turns: [["<search>Quillmoor river</search>"]]}
- {contains: designed by Ilse Varnholt, turns: [["<search>Ilse Varnholt born</search>"]]}
- {contains: won the Larkspur Medal, turns: [["<answer>The Larkspur Medal.</answer>"]]}
- {contains: written by Maren Oskeby, turns: [["<search>Maren Oskeby prize</search>"]]}
- {contains: founded in 1868, turns: [["<answer>1868</answer>"]]}
- {contains: built by Brannock Works, turns: [["<search>Brannock Works founded</search>"]]}

# The seed picks the first reply: a good search, a wasted search, a wrong guess, or a reply without tags.
- prompt: Skarrow Lighthouse
  turns:
    - ["<search>Skarrow Lighthouse</search>", "<search>famous towers</search>", "<answer>Sedge</answer>", "Let me look that up."]
    - ["<search>Skarrow Lighthouse</search>"]
- prompt: Salt Orchard
  turns:
    - ["<search>Salt Orchard</search>", "<search>literary prizes</search>", "<answer>Golden Tern</answer>", "Search: Salt Orchard"]
    - ["<search>Salt Orchard</search>"]
- prompt: Grey Petrel
  turns:
    - ["<search>Grey Petrel</search>", "<search>history of shipyards</search>", "<answer>1815</answer>", "I need the builder."]
    - ["<search>Grey Petrel</search><information>agent.stop cuts off this invented passage.</information>"]
