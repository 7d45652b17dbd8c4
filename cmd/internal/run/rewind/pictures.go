package rewind

import (
	"context"
	"fmt"
	"slices"

	"focus/internal/blame"
	"focus/internal/chatapi"
	"focus/internal/content"
	"focus/policy"
)

// maxPictures is the most pictures in a request. Anthropic's API takes no more.
const maxPictures = 100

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
	return fmt.Sprintf("the rollout has pictures, so use a judge that sees them: %v", e.refusal)
}

func (textOnly) Unwrap() error { return policy.ErrNoPictures }

// fitPictures returns the pictures that take at most maxTokens, and their tokens. Those in the middle go first: the
// first show the task, and the last how the rollout has ended.
func fitPictures(all []content.Labelled, maxTokens int) (shown []content.Labelled, tokens int) {
	for _, p := range all {
		tokens += chatapi.PictureTokens(p.Picture)
	}
	shown = slices.Clone(all)
	for len(shown) > maxPictures || len(shown) > 0 && tokens > maxTokens {
		middle := len(shown) / 2
		tokens -= chatapi.PictureTokens(shown[middle].Picture)
		shown = slices.Delete(shown, middle, middle+1)
	}
	return shown, tokens
}
