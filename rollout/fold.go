package rollout

// FoldConversation is the conversation of a fold up to one of its replies.
type FoldConversation struct {
	// Messages is the conversation of the fold, up to and including the reply. The text of each message is in Contents,
	// and its own Content is empty.
	Messages []Message
	// Contents has the content of each message in pieces. A request for notes quotes the folded messages, and
	// such a piece shares its memory with the message.
	Contents [][]string
	Tools    []ToolSchema
	// MaxTokens is the limit that the context manager has set for the reply. The budget of the rollout can have lowered
	// the limit of the request.
	MaxTokens int
	// Shortened is set in the first turn of a fold whose request lacks a part of the conversation that it quotes.
	Shortened bool `json:",omitempty"`
}
