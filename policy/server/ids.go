package server

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"slices"

	"focus/internal/pyjson"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

// vocabulary returns vocab_size of config.json in a model's folder, or 0.
func vocabulary(dir fs.FS) rollout.TokenID {
	var config struct {
		Size rollout.TokenID `json:"vocab_size"`
		Text struct {
			Size rollout.TokenID `json:"vocab_size"`
		} `json:"text_config"`
	}
	if data, err := pyjson.ReadFile(dir, "config.json"); err == nil {
		_ = json.Unmarshal(data, &config)
	}
	return cmp.Or(config.Text.Size, config.Size) // old Llava models have a smaller, unused size outside
}

// checkIDs has the checks that need the model's folder. A server can end a reply at a stop id of
// its own, but never at ordinary text.
func (p *Policy) checkIDs(part dialect.Piece, o *dialect.Request) error {
	for i, id := range part.IDs {
		if id < 0 || p.vocabulary > 0 && id >= p.vocabulary {
			return fmt.Errorf("id %d at position %d is outside the vocabulary of the model", id, i)
		}
	}
	last := part.Matched
	if part.Finish == rollout.FinishStop && !slices.Contains(o.Sampling.StopIDs, last) && !p.IsAdded(last) {
		return fmt.Errorf("finish_reason is stop, but the last id %d is ordinary text", last)
	}
	return nil
}
