package agent

import (
	"context"
	"fmt"
	"slices"

	"focus/internal/turn/picture"
	"focus/policy"
	"focus/rollout"
)

// tooManyPictures is the error of a prompt with more pictures than focus allows. It ends the rollout without a reward,
// because the model must not learn from a limit of focus.
type tooManyPictures struct{ count int }

func (e tooManyPictures) Error() string {
	return fmt.Sprintf("the prompt has %d pictures: %v; lower agent.max_steps, or drop old pictures with a context manager such as keep_recent", e.count, picture.ErrTooMany)
}

func (tooManyPictures) Unwrap() error { return picture.ErrTooMany }

// Cause returns the name under which a [rollout.Failure] reports too many pictures.
func (tooManyPictures) Cause() string { return "too_many_pictures" }

// Temporary returns false, because a retry would have as many pictures.
func (tooManyPictures) Temporary() bool { return false }

func checkPictureCount(prompt rollout.Tokens) error {
	if n := len(prompt.Pictures(0)); n > picture.MaxInRollout {
		return tooManyPictures{n}
	}
	return nil
}

// refusePictures returns an error if a message since the last turn has a picture. A policy that was written for
// text would leave it out without a sign.
func refusePictures(s *rollout.State) error {
	from := 0
	if last := s.Last(); last != nil && last.ContextVersion == s.ContextVersion {
		from = last.Covers
	}
	for i := from; i < s.Messages.Len(); i++ {
		if len(s.Messages.At(i).Pictures) > 0 {
			return fmt.Errorf("%w: it reads only text; use a vision-language model on vLLM or SGLang, and see `focus help images`", policy.ErrNoPictures)
		}
	}
	return nil
}

// cutAtPictureToken ends a reply before the first image token that the model has sampled. Some trainers
// also read sequences that are marked as invalid, and would look for an image at that token. So only the
// field Matched keeps the id.
func (x *exchange) cutAtPictureToken(c *rollout.Completion) {
	ids := x.agent.can.PictureIDs
	if len(ids) == 0 {
		return
	}
	at := slices.IndexFunc(c.Tokens, func(id rollout.TokenID) bool { return slices.Contains(ids, id) })
	if at < 0 {
		return
	}
	id := c.Tokens[at]
	keepFirst(c, x.Prompt.Tokens.Len(), at)
	c.Matched = id
}

func (a *Agent) endsAtPictureToken(t *rollout.Turn) bool {
	return slices.Contains(a.can.PictureIDs, t.Matched)
}

// endWithReply appends a reply that was cut at a sampled image token, and ends the rollout. The environment does not
// get the reply, because the model has not finished it.
func (st *step) endWithReply(ctx context.Context, taken *Taken) error {
	var recorded rollout.State
	st.addReply(&recorded, taken)
	t := taken.Turn
	t.Transition = &rollout.Transition{Action: taken.Action}
	*st.state = recorded.WithTurn(t)
	return st.agent.end(ctx, st.state, rollout.StopPictureToken, nil)
}
