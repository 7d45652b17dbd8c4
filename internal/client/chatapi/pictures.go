package chatapi

import (
	"context"
	"fmt"

	"focus/internal/turn/content"
	"focus/internal/turn/picture"
	"focus/rollout"
)

// movedPicture stands in a message that is not the user's for a picture, because APIs take none there.
const movedPicture = "[picture: see the next message of the user]"

// contentOf returns the content of a user's message: a text, or a list of parts if it has pictures.
func contentOf(m rollout.Message) any {
	if len(m.Pictures) == 0 {
		return m.Content
	}
	var parts []object
	for text, p := range m.Parts() {
		if p == nil {
			parts = append(parts, object{"type": "text", "text": text})
			continue
		}
		parts = append(parts, object{"type": "image_url", "image_url": object{"url": content.DataURL(*p)}})
	}
	return parts
}

// appendMoved appends one message of the user with the pictures of these messages, if they have any.
func appendMoved(out []object, from []rollout.Message) []object {
	moved := rollout.Message{Role: rollout.RoleUser}
	for _, m := range from {
		for _, p := range m.Pictures {
			moved = moved.WithPicture(p.Picture)
		}
	}
	if len(moved.Pictures) == 0 {
		return out
	}
	return append(out, object{"role": moved.Role, "content": contentOf(moved)})
}

// PictureTokens estimates the tokens of a picture: one for each 32×32 pixels, and at most 1,536, because APIs
// scale large pictures down.
func PictureTokens(p rollout.Picture) int {
	const side, most = 32, 1536
	across, down := (p.Width+side-1)/side, (p.Height+side-1)/side
	return max(1, min(most, across*down))
}

// probePicture is a white PNG of 64×64 pixels. Some APIs refuse a smaller one.
const probePicture = "iVBORw0KGgoAAAANSUhEUgAAAEAAAABACAAAAACPAi4CAAAAK0lEQVR42u3MMREAAAgEoNf+nTWEmwcBqMlNRyAQCAQCgUAgEAgEAsHzYAFQLQF/OJ8+2wAAAABJRU5ErkJggg=="

// CheckPictures returns an error unless the API answers a request with a picture. Call it after [Client.Probe].
func (c *Client) CheckPictures(ctx context.Context) error {
	data, err := picture.DecodeBase64(probePicture)
	if err != nil {
		return err
	}
	p, err := picture.New(data)
	if err != nil {
		return err
	}
	r := Request{Messages: []rollout.Message{rollout.User("Say OK.").WithPicture(p)}, Sampling: rollout.DefaultSampling()}
	r.Sampling.MaxTokens = 16
	if c.probe != nil {
		r.Sampling = c.probe.Sampling
	}
	if _, err := c.Ask(ctx, r); err != nil {
		return fmt.Errorf("the model %s at %s does not answer a request with an image: %w", c.Model, c.Name, err)
	}
	return nil
}
