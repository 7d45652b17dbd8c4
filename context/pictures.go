package contexts

import (
	"focus/context/internal/summary"
	"focus/internal/turn/content"
	"focus/internal/turn/picture"
	"focus/rollout"
)

// pictureTokens returns a function that says how many ids a picture takes in the prompts of an agent.
func pictureTokens(a Agent) func(rollout.Picture) int {
	bySize := map[[2]int]int{}
	return func(p rollout.Picture) int {
		size := [2]int{p.Width, p.Height}
		if bySize[size] > 0 {
			return bySize[size]
		}
		bySize[size] = summary.GuessPictureTokens(p)
		// If the picture cannot be rendered, its size is only guessed. The real prompt with that picture
		// reports the error.
		prompt, _ := a.Policy().Prepare([]rollout.Message{rollout.User("").WithPicture(p)}, nil)
		if spans := prompt.Tokens.Pictures(0); len(spans) == 1 {
			bySize[size] = spans[0].End - spans[0].Start
		}
		return bySize[size]
	}
}

// labelPictures returns the messages with a label in the place of each picture, and the pictures that a fold shows.
func labelPictures(messages []rollout.Message) ([]rollout.Message, []content.Labelled) {
	var labels content.Labels
	out := labels.Messages(messages)
	return out, labels.Pictures[max(0, len(labels.Pictures)-picture.MaxInRollout):]
}

// picturesFrom counts the pictures that a fold shows for the messages from a position on.
func picturesFrom(messages []rollout.Message, at int) int {
	var labels content.Labels
	labels.Messages(messages[:at])
	before := len(labels.Pictures)
	labels.Messages(messages[at:])
	return len(labels.Pictures) - before
}
