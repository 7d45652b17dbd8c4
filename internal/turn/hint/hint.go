// Package hint tells equal hints apart from different ones, and has the note by which a stored node names its hint.
package hint

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"

	"focus/rollout"
)

// Key returns a text that is the same for equal hints. Its formula must not change: an estimator gets the
// branches of a node in the order of these keys, and one with state would give other advantages in another order.
func Key(h *rollout.Hint) string {
	type spelled struct {
		Begin string            `json:"begin,omitempty"`
		Say   []rollout.Message `json:"say,omitempty"`
	}
	text, _ := json.Marshal(spelled{h.Begin, h.Say}) // a hint has only texts and messages
	sum := sha256.Sum256(append(text, 0))
	return hex.EncodeToString(sum[:12])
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
