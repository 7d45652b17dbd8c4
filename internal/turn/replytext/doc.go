// Package replytext finds stop strings and fenced blocks in the text of a model's reply.
//
// Models do not keep to Markdown. They open a fence at the end of a sentence, and close one right after the code.
// How much of that can be forgiven depends on what the code is for, so there are two syntaxes: [CommandFences] and
// [PythonFences].
package replytext
