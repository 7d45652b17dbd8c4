package sampled

import (
	"strings"

	"focus/rollout"
)

// Trim returns the text of a reply without its outer blanks, for readers to whom they mean nothing. With it, the
// pattern ^42$ finds "42\n", and a judge gets the same prompt for both.
func Trim(text string) string { return strings.Trim(text, " \t\r\n") }

// Trimmed returns the content of a message, with [Trim] if the model has sampled it.
func Trimmed(m rollout.Message) string {
	if m.Sampled == nil {
		return m.Content
	}
	return Trim(m.Content)
}
