package content

import (
	"fmt"
	"slices"
	"strings"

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
func (l *Labels) Text(m rollout.Message) string {
	if len(m.Pictures) == 0 {
		return m.Content
	}
	var all strings.Builder
	for text, p := range m.Parts() {
		if p != nil {
			text = l.labelOf(*p)
		}
		all.WriteString(text)
	}
	return all.String()
}

func (l *Labels) labelOf(p rollout.Picture) string {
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
