// Package trial plays short conversations with the agent loop and the chat template, tokenizer and parser of a model.
// A script writes the replies in the model's own format, so no weights are needed. focus doctor plays all of them with
// [Model.Play], and a job plays those of its own mode at its start, with [Check].
//
// It checks that:
//
//  1. The parser finds the reasoning, the text and the tool calls of every reply.
//  2. Nothing runs from a reply that was cut, wherever the cut is.
//  3. Each prompt begins with the previous prompt and its reply. If the chat template
//     changes earlier messages, the report says when.
//  4. Each prompt has the same text as a new rendering of the whole conversation, except
//     for differences that the report names.
//  5. Text from a tool never becomes a control token.
//  6. The rows of these conversations are valid.
//  7. No prompt has reasoning that is closed but never opened.
//
// Example:
//
//	model := trial.Model{Chat: chat, Parser: parser.Hermes(), Added: tok.Added()}
//	fmt.Println(trial.FirstProblem(model.Play(ctx).Games))
//
// The package asks no server. It cannot know whether a model really writes what its template shows.
package trial
