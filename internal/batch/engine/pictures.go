package engine

import (
	"fmt"

	"focus/agent"
	"focus/internal/turn/content"
	"focus/policy"
)

// ErrBlindValues refuses a value model that would steer a search without seeing the pictures of its states.
var ErrBlindValues error = blindValues{}

type blindValues struct{}

func (blindValues) Error() string {
	return "the value model gets only token ids or text, so it cannot see images: remove the section value"
}

func (blindValues) Unwrap() error { return policy.ErrNoPictures }

// checkPictures returns an error if the value model would be asked about a picture that it cannot see.
//
//go:noinline
func (v *Values) checkPictures(path []agent.Checkpoint) error {
	if v == nil || v.ReadsPictures {
		return nil
	}
	for i := range path {
		if s := &path[i].State; (path[i].Branchable || v.EveryNode) && content.Pictures(s.Messages.AppendTo(nil)) != nil {
			return fmt.Errorf("task %s: %w", s.Task.ID, ErrBlindValues)
		}
	}
	return nil
}
