package env

// These are the values of [Abilities].Text. The key `text` of a reward has the same ones.
const (
	// TextAnswer is the reply without its reasoning.
	TextAnswer = "answer"
	// TextReply is the reply with its reasoning, and without special tokens.
	TextReply = "reply"
	// TextPromptAndReply is the first prompt and the reply, with the chat template and the special tokens.
	TextPromptAndReply = "prompt_and_reply"
)
