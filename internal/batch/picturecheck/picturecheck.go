// Package picturecheck finds out whether a policy takes pictures, for environments and agent programs.
package picturecheck

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"focus/env"
	"focus/internal/fault/blame"
	"focus/policy"
)

// IsTextModel reports whether it is known without a request that a policy reads only text.
func IsTextModel(can *policy.Abilities) bool {
	// A tokenizer without tokens for pictures is that of a text model.
	return can.CheckPictures == nil || can.ExactTokens && len(can.PictureIDs) == 0
}

// Check asks one policy until it has an answer that lasts. The zero value is ready, and safe for concurrent use.
type Check struct {
	mu       sync.Mutex
	answered bool
	answer   error
}

// Ask returns nil if the policy takes pictures. The error wraps [env.ErrTextOnly] if its model reads only text.
func (c *Check) Ask(ctx context.Context, can *policy.Abilities) error {
	if IsTextModel(can) {
		return env.ErrTextOnly
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.answered {
		return c.answer
	}
	switch err := can.CheckPictures(ctx); {
	case err == nil:
	case !can.ExactTokens && blame.Of(err) == blame.Refused:
		// A chat API has no tokenizer that would tell a text model before it is asked.
		c.answer = fmt.Errorf("%w: %s", env.ErrTextOnly, err.Error())
	case errors.Is(err, policy.ErrNoPictures):
		c.answer = blame.Mark(blame.Job, err)
	default:
		return err
	}
	c.answered = true
	return c.answer
}

// Refusal returns the error that [Check.Ask] has kept, or nil.
func (c *Check) Refusal() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.answer
}
