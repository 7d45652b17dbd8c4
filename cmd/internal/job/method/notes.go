package method

import (
	"strings"

	"focus/internal/turn/outline"
	"focus/rollout"
)

// nodeNotes has the text and the logprobs of the notes that the policy wrote in the folds between a node and its
// parent.
type nodeNotes struct {
	Text     string `json:"text"`
	Logprobs []byte `json:"logprobs"`
}

// notesIn returns the trained notes that the main agent wrote in the folds among turns, or nil if there are none.
func (j *Job) notesIn(turns []*rollout.Turn) *nodeNotes {
	var notes []*rollout.Turn
	var texts []string
	for _, t := range turns {
		if t.Tag == rollout.TagFold && t.Main() {
			notes = append(notes, t)
			texts = append(texts, j.sampledText(t))
		}
	}
	if notes == nil {
		return nil
	}
	return &nodeNotes{strings.Join(texts, "\n\n"), packedLogprobs(notes)}
}

// packedLogprobs returns a little-endian float32 for each sampled token, or nil if the policy gives none.
func packedLogprobs(turns []*rollout.Turn) []byte {
	packed := []byte{}
	for _, t := range turns {
		if len(t.Logprobs) < t.Context.Len()-t.PrefixLen {
			return nil
		}
		packed = append(packed, outline.Packed(t.Logprobs)...)
	}
	return packed
}
