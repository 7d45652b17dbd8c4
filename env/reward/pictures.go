package reward

import (
	"bytes"
	"encoding/json"
	"strconv"

	"github.com/tidwall/gjson"

	"focus/internal/turn/content"
	"focus/internal/turn/picture"
	"focus/rollout"
)

// wirePicture is a picture of a message in a request to a reward service. URL is nil unless the reward asks for the
// files.
type wirePicture struct {
	rollout.PlacedPicture
	URL *content.DataURL `json:"url,omitempty"`
}

// addFiles gives each picture of the request its data URL.
func (r request) addFiles() {
	add := func(messages []message) {
		for _, m := range messages {
			for i := range m.Pictures {
				m.Pictures[i].URL = (*content.DataURL)(&m.Pictures[i].Picture)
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

// withLabels returns a JSON value in which each data URL, such as a reference image, is replaced by the label of its
// image.
func withLabels(labels *content.Labels, value json.RawMessage) json.RawMessage {
	return content.ReplaceDataURLs(value, func(text []byte) []byte {
		data, _ := picture.DecodeBase64(gjson.ParseBytes(text).Str) // picture.New refuses the data if decoding has failed
		p, err := picture.New(data)
		if err != nil {
			return text
		}
		return strconv.AppendQuote(nil, labels.Add(p))
	})
}

// truthOf returns the ground truth of a task for a judge, with its images. The field Truth has only the hash of a large
// image.
func truthOf(t rollout.Task) json.RawMessage {
	if original := t.OriginalTruth(); bytes.Contains(original, []byte(`"data:image`)) {
		return original
	}
	return t.Truth
}

// followedBy returns m with pictures after it, each below its label.
func followedBy(m rollout.Message, pictures []content.Labelled) rollout.Message {
	for _, p := range pictures {
		m.Content += "\n" + p.Label + "\n"
		m = m.WithPicture(p.Picture)
	}
	return m
}
