package content

import "focus/rollout"

// JoinMessages returns a with the text and the pictures of b after its own. An empty line separates two texts.
func JoinMessages(a, b rollout.Message) rollout.Message {
	if a.Content != "" && b.Content != "" {
		a.Content += "\n\n"
	}
	return a.WithContentOf(b)
}
