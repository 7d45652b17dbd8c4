// Package jinja renders Hugging Face chat templates. The text is the same, byte for byte, as that of Jinja2 in
// transformers, and the package also says where each part of the text came from.
//
// It reproduces Jinja2 3.1.6 in an ImmutableSandboxedEnvironment with trim_blocks, lstrip_blocks, loop controls, the
// generation tag, transformers' tojson, raise_exception and strftime_now. This includes Python's strings, floats, reprs
// and the order of dicts.
//
// Invariants:
//
//  1. If the reference renders a template, the text is the same. If it raises an exception, Render returns an error.
//  2. Each byte that came from an Untrusted string is in exactly one span of Output.Content, with the source of the string. Some
//     functions, such as title and wordwrap, move bytes in a way that cannot be followed. Their whole result is marked.
//  3. A byte is in Output.Generation if and only if a generation block wrote it, directly or through a macro or a variable.
//  4. Values never change. A method that would change a list or a dict raises SecurityError, as in the sandbox. So concurrent
//     renders can share one Template and one set of Vars.
//  5. A template cannot harm the process. Limits restrict steps, nesting, memory and output, and return a *LimitError. A template
//     cannot use files, the network, the clock or random numbers.
//
// Example:
//
//	t, err := jinja.Parse("{% for m in messages %}<|{{ m.role }}|>{{ m.content }}{% endfor %}")
//	messages, err := jinja.Decode(`[{"role": "user", "content": "hi"}]`, jinja.Trusted)
//	messages, tools := jinja.MarkChat(messages, jinja.None)
//	out, err := t.Render(jinja.Vars{"messages": messages, "tools": tools}, jinja.Options{})
//	// out.Text is "<|user|>hi", out.Content is [{8 10 1}].
//
// How it works: lexer.go and parser.go build the syntax tree of ast.go. compile.go gives every name a variable, by
// Jinja's own rules (scope.go). exec.go and eval.go run the tree. Python's exceptions are panics of type fault, which
// Parse and Render turn into errors.
//
// What it does not do:
//
//   - Template inheritance and imports raise an error, as they do in transformers.
//   - The functions urlize, random and lipsum, bytes, sets, complex numbers and \N{…} escapes raise an error.
//   - A set block cannot assign to an attribute of a dict, because this would change the input.
//   - Expressions that contain an error and no variable may behave differently, because Jinja evaluates them when it compiles.
//   - Values that Python prints with their memory address are printed as a constant.
//   - Character classes and case follow Unicode 17, as in Python 3.15.
package jinja
