package content

import (
	"fmt"
	"slices"

	"focus/rollout"
)

// Labels numbers the pictures of a conversation that is written down as one text, as for a fold or a judge. The text
// has a label such as "[picture 3]" in the place of each, so it can be cut anywhere. The zero value works.
type Labels struct {
	// Pictures has each picture once. The first is number 1.
	Pictures []Labelled
}

// Labelled is a picture with its label.
type Labelled struct {
	rollout.Picture
	Label string
}

// Text returns the content of m with a label in the place of each picture.
func (l *Labels) Text(m rollout.Message) string { return Text(m, l.Add) }

// Messages returns a copy of messages with a label in the place of each picture.
func (l *Labels) Messages(messages []rollout.Message) []rollout.Message {
	out := slices.Clone(messages)
	for i, m := range out {
		out[i].Content = l.Text(m)
		out[i].Pictures = nil
	}
	return out
}

// Add returns the label of a picture, which is a new one unless l has the picture.
func (l *Labels) Add(p rollout.Picture) string {
	at := slices.IndexFunc(l.Pictures, func(known Labelled) bool { return known.SHA256 == p.SHA256 })
	if at < 0 {
		at = len(l.Pictures)
		l.Pictures = append(l.Pictures, Labelled{p, fmt.Sprintf("[picture %d]", at+1)})
	}
	return l.Pictures[at].Label
}

// Showing returns a message of the user that shows each picture after its label, and then has a text.
func Showing(pictures []Labelled, text string) rollout.Message {
	m := rollout.User("")
	for _, p := range pictures {
		m.Content += p.Label + " "
		m = m.WithPicture(p.Picture)
		m.Content += "\n"
	}
	m.Content += text
	return m
}
