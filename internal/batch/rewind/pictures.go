package rewind

import (
	"context"
	"fmt"

	"focus/internal/fault/blame"
	"focus/policy"
)

const pictureRule = "\nA label such as \"[picture 1]\" stands for a picture that the agent saw. The pictures come before the JSON, each after its label. Some may be left out.\n"

// probePictures refuses a judge that reads only text, because it could not tell what the agent has overlooked.
// After it has worked, it does nothing.
func (j *Judge) probePictures(ctx context.Context) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.takesPictures {
		return nil
	}
	err := j.client.CheckPictures(ctx)
	j.takesPictures = err == nil
	if blame.Of(err) == blame.Refused {
		return blame.Mark(blame.Job, textOnly{err})
	}
	return asGone(err)
}

// textOnly is [policy.ErrNoPictures] in words that fit a judge.
type textOnly struct{ refusal error }

func (e textOnly) Error() string {
	return fmt.Sprintf("the rollout has images, so use a judge that sees them: %v", e.refusal)
}

func (textOnly) Unwrap() error { return policy.ErrNoPictures }
