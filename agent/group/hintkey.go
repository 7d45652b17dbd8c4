package group

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	"focus/rollout"
)

// hintKey returns the [focus/search/credit.Node].Hint of a branch. Its formula must not change: an estimator gets the
// branches of a node in the order of these keys, and one with state would give other advantages in another order.
func hintKey(h *rollout.Hint) string {
	type spelled struct {
		Begin string            `json:"begin,omitempty"`
		Say   []rollout.Message `json:"say,omitempty"`
	}
	text, _ := json.Marshal(spelled{h.Begin, h.Say}) // a hint has only texts and messages
	sum := sha256.Sum256(append(text, 0))
	return hex.EncodeToString(sum[:12])
}
