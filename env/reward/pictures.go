package reward

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/tidwall/gjson"

	"focus/internal/content"
	"focus/internal/picture"
	"focus/rollout"
)

// wirePicture is a picture of a message in a request. URL is nil unless the reward asks for the files.
type wirePicture struct {
	rollout.PlacedPicture
	URL *dataURL `json:"url,omitempty"`
}

// dataURL reads the bytes of a picture when the request is written.
type dataURL rollout.Picture

func (u *dataURL) MarshalJSON() ([]byte, error) {
	text, err := picture.AppendURL([]byte{'"'}, rollout.Picture(*u))
	return append(text, '"'), err
}

// addFiles gives each picture of the request its data URL.
func (r request) addFiles() {
	add := func(messages []message) {
		for _, m := range messages {
			for i := range m.Pictures {
				m.Pictures[i].URL = (*dataURL)(&m.Pictures[i].Picture)
			}
		}
	}
	for _, s := range r.Samples {
		add(s.Prompt)
		add(s.Completion)
		for _, messages := range s.Agents {
			add(messages)
		}
	}
}

// gallery has the pictures that a judge sees, each once. JSON has no place for them, so the material names
// them by number, and they follow it.
type gallery []rollout.Picture

// name adds a picture, and returns what stands in its place.
func (g *gallery) name(p rollout.Picture) string {
	i := slices.IndexFunc(*g, func(other rollout.Picture) bool { return other.SHA256 == p.SHA256 })
	if i < 0 {
		i = len(*g)
		*g = append(*g, p)
	}
	return pictureName(i)
}

func pictureName(index int) string { return fmt.Sprintf("[picture %d]", index+1) }

// named returns the messages with names in the places of their pictures.
func (g *gallery) named(messages []rollout.Message) []rollout.Message {
	out := slices.Clone(messages)
	for i, m := range messages {
		out[i].Content, out[i].Pictures = "", nil
		for text, p := range m.Parts() {
			if p != nil {
				text = g.name(*p)
			}
			out[i].Content += text
		}
	}
	return out
}

// namedIn returns a JSON value with names in the places of its data URLs, such as that of a reference picture.
func (g *gallery) namedIn(value json.RawMessage) json.RawMessage {
	return content.ReplaceDataURLs(value, func(text []byte) []byte {
		data, _ := picture.DecodeBase64(gjson.ParseBytes(text).Str) // picture.New refuses what is no picture
		p, err := picture.New(data)
		if err != nil {
			return text
		}
		return strconv.AppendQuote(nil, g.name(p))
	})
}

// truthOf returns the truth of a task for a judge. Truth has only the hash of a large picture.
func truthOf(t rollout.Task) json.RawMessage {
	if original := t.OriginalTruth(); bytes.Contains(original, []byte(`"data:image`)) {
		return original
	}
	return t.Truth
}

// after returns m with all pictures after it, each below its name.
func (g gallery) after(m rollout.Message) rollout.Message {
	for i, p := range g {
		m.Content += "\n" + pictureName(i) + "\n"
		m = m.WithPicture(p)
	}
	return m
}
