package openai

import (
	"fmt"
	"slices"

	"focus/internal/client/chatapi"
	"focus/policy"
	"focus/rollout"
)

// appendPicture appends about as many ids as an API counts for the picture, so that the context length and the budgets
// account for it.
func appendPicture(t rollout.Tokens, p rollout.Picture) rollout.Tokens {
	ids := slices.Repeat([]rollout.TokenID{markPatch}, chatapi.PictureTokens(p))
	ids[0] = markPicture
	return t.AppendPicture(p, []rollout.TokenID{markPicture}, ids)
}

// fillPictures copies the images of a prompt into the messages that were decoded from its ids, which know only where
// the images stand.
func fillPictures(messages []rollout.Message, prompt rollout.Tokens) error {
	var places []*rollout.PlacedPicture
	for _, m := range messages {
		for i := range m.Pictures {
			places = append(places, &m.Pictures[i])
		}
	}
	spans := prompt.Pictures(0)
	if len(spans) != len(places) {
		return fmt.Errorf("%w: the prompt has the ids of %d images, but came with %d", policy.ErrNoPictures, len(places), len(spans))
	}
	for i, place := range places {
		place.Picture = spans[i].Picture
	}
	return nil
}
