package teacher

import (
	"fmt"
	"slices"

	"focus/policy"
	"focus/rollout"
)

// CheckPictures refuses a teacher that does not make the same ids of each picture as the policy has. Its scores would
// belong to another prompt.
func (t *Teacher) CheckPictures(input rollout.Tokens) error {
	if t.PrepareOwn == nil {
		return nil
	}
	for _, span := range input.Pictures(0) {
		size := [2]int{span.Width, span.Height}
		if _, known := t.sameSizes.Load(size); known {
			continue
		}
		own, err := t.PrepareOwn([]rollout.Message{rollout.User("").WithPicture(span.Picture)}, nil)
		if err != nil {
			return err
		}
		theirs := own.Tokens.Pictures(0)
		if len(theirs) != 1 {
			return fmt.Errorf("%w: the teacher's prompt leaves them out; use a vision-language model as the teacher", policy.ErrNoPictures)
		}
		if want, got := idsOf(input, span), idsOf(own.Tokens, theirs[0]); !slices.Equal(want, got) || !slices.Equal(span.Mark, theirs[0].Mark) {
			return fmt.Errorf("%w: the teacher makes other ids of an image of %d×%d pixels than the policy (%d and %d ids); use a model of the same family, and start both servers with the same settings for images",
				policy.ErrNoPictures, span.Width, span.Height, len(got), len(want))
		}
		t.sameSizes.Store(size, true)
	}
	return nil
}

func idsOf(tokens rollout.Tokens, span rollout.PictureSpan) []rollout.TokenID {
	return tokens.Truncate(span.End).From(span.Start)
}

// splitAtPictures returns the runs of turns between which no picture lies. Only the prefix of a request knows its
// pictures, so none may stand among the ids that are scored.
func splitAtPictures(input rollout.Tokens, turns []*turn) (runs [][]*turn) {
	first := 0
	for i, one := range turns {
		if i > 0 && len(input.Truncate(one.at).Pictures(turns[i-1].end)) > 0 {
			runs = append(runs, turns[first:i])
			first = i
		}
	}
	if first < len(turns) {
		runs = append(runs, turns[first:])
	}
	return runs
}
