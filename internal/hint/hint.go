// Package hint tells equal hints apart from different ones, and has the note by which a stored node names its hint.
package hint

import (
	"encoding/json"
	"fmt"
	"strings"

	"focus/rollout"
)

// Key returns a text that is the same for equal hints.
func Key(h *rollout.Hint) string {
	text, _ := json.Marshal(h) // a hint has only texts and messages
	return rollout.DeriveID("hint", string(text))
}

const notePrefix = "hinted: "

// Note returns the note of the first node below h.
func Note(h *rollout.Hint) string {
	var parts []string
	for _, m := range h.Say {
		parts = append(parts, fmt.Sprintf("say %.200q", m.Content))
	}
	if h.Begin != "" {
		parts = append(parts, fmt.Sprintf("begin %.200q", h.Begin))
	}
	return notePrefix + strings.Join(parts, ", ")
}

// InNote reports whether a stored node with this note is the first below a hint.
func InNote(note string) bool { return strings.HasPrefix(note, notePrefix) }
