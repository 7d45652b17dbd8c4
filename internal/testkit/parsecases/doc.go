// Package parsecases reads cases for parsers, a text and what a dialect must make
// of it, and compares them with what a parser says. `focus parse --cases` and the
// tests of package parser share it.
//
// A file has one JSON object a line, and may be compressed with gzip:
//
//	{"id": "h1", "dialect": "hermes", "start": "content", "tools": [],
//	 "text": "<tool_call>{\"name\": \"f\"}</tool_call>",
//	 "want": {"status": "ok", "content": "", "reasoning": null,
//	          "calls": [{"name": "f", "arguments": {}}]}}
//
// start is `reasoning` where the prompt opened the reasoning already. The text
// ends before the token that ended the reply. note says what the case is about;
// other keys are for whoever made the file.
//
// Two calls are equal when their names are and their arguments are equal JSON:
// keys in any order, numbers by value, at any size. Content and reasoning are
// compared without the blanks around them. For a reply that failed, calls and
// content are those before the failure.
package parsecases
