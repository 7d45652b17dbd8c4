package job

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"focus/env"
	"focus/internal/blame"
	"focus/policy"
)

// offerPictures tells the environment how to find out whether the policy takes pictures.
func (s *Source) offerPictures(ctx context.Context, can policy.Abilities) error {
	use := s.Env.Abilities().UsePictures
	if use == nil {
		return nil
	}
	if err := use(ctx, (&pictureCheck{can: can}).check); err != nil {
		return s.Plan.Config.Env.Under(err)
	}
	return nil
}

// pictureCheck asks the policy until it has an answer that lasts.
type pictureCheck struct {
	can policy.Abilities

	mu       sync.Mutex
	answered bool
	answer   error
}

func (c *pictureCheck) check(ctx context.Context) error {
	// A tokenizer without tokens for pictures is that of a text model.
	if c.can.CheckPictures == nil || c.can.ExactTokens && len(c.can.PictureIDs) == 0 {
		return env.ErrTextOnly
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.answered {
		return c.answer
	}
	switch err := c.can.CheckPictures(ctx); {
	case err == nil:
	case !c.can.ExactTokens && blame.Of(err) == blame.Refused:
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
