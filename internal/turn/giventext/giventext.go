// Package giventext has text that a reply is given, and that the policy has not sampled.
package giventext

import (
	"errors"
	"slices"

	"focus/rollout"
)

// EncodeAfter returns the ids of a text that follows ids whose text ends with tail.
func EncodeAfter(tail, text string, encode func(string) []rollout.TokenID) []rollout.TokenID {
	// Alone, SentencePiece would put a blank before the text. A line break stands in for a tail that merges with it.
	for _, before := range []string{tail, "\n"} {
		head := encode(before)
		joined := encode(before + text)
		if len(joined) >= len(head) && slices.Equal(joined[:len(head)], head) {
			return joined[len(head):]
		}
	}
	return encode(text)
}

// SpeltOut returns ids for a reply, with letters in the place of each token that cannot stand there. A model can write
// "<|im_end|>" in pieces into its own summary, and an error for that would take the reward from its rollout.
func SpeltOut(encoded, forbidden []rollout.TokenID, bytes func(rollout.TokenID) []byte, encode func(string) []rollout.TokenID) (ids []rollout.TokenID) {
	for _, id := range encoded {
		if bytes == nil || !slices.Contains(forbidden, id) {
			ids = append(ids, id)
			continue
		}
		for _, letter := range string(bytes(id)) {
			ids = append(ids, encode(string(letter))...)
		}
	}
	return ids
}

// ErrNoTokenIDs refuses a given text for a policy such as a chat API.
var ErrNoTokenIDs = errors.New("this policy cannot go on from a given text: use one with token ids, such as policy: {kind: server}")
