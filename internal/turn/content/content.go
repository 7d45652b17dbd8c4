// Package content reads and changes what messages and sampled replies hold. Each picture keeps its place in a text.
package content

import (
	"slices"
	"strings"

	"focus/internal/turn/picture"
	"focus/rollout"
)

// MapText returns m with f applied to each text before, between and after its pictures.
func MapText(m rollout.Message, f func(string) string) rollout.Message {
	if len(m.Pictures) == 0 {
		m.Content = f(m.Content)
		return m
	}
	out := m
	out.Content, out.Pictures = "", nil
	for text, p := range m.Parts() {
		if p != nil {
			out = out.WithPicture(*p)
		} else {
			out.Content += f(text)
		}
	}
	return out
}

// Join returns a message without a role that has the content of all messages, with sep between them.
func Join(messages []rollout.Message, sep string) (out rollout.Message) {
	for i, m := range messages {
		if i > 0 {
			out.Content += sep
		}
		out = out.WithContentOf(m)
	}
	return out
}

// Text returns the text of m with what name says in the place of each picture.
func Text(m rollout.Message, name func(rollout.Picture) string) string {
	if len(m.Pictures) == 0 {
		return m.Content
	}
	var all strings.Builder
	for text, p := range m.Parts() {
		if p != nil {
			text = name(*p)
		}
		all.WriteString(text)
	}
	return all.String()
}

// Comparable returns the text of m with the hash of each picture in its place.
func Comparable(m rollout.Message) string {
	return Text(m, func(p rollout.Picture) string { return "[picture " + p.SHA256 + "]" })
}

// Pictures returns the pictures of conversations, in order.
func Pictures(conversations ...[]rollout.Message) (all []rollout.Picture) {
	for _, messages := range conversations {
		for _, m := range messages {
			for _, p := range m.Pictures {
				all = append(all, p.Picture)
			}
		}
	}
	return all
}

// WithoutPictures returns the messages with only their text. It does not change them.
func WithoutPictures(messages []rollout.Message) []rollout.Message {
	if !slices.ContainsFunc(messages, func(m rollout.Message) bool { return len(m.Pictures) > 0 }) {
		return messages
	}
	out := slices.Clone(messages)
	for i := range out {
		out[i].Pictures = nil
	}
	return out
}

// Part is a text or a picture, in the form of OpenAI's Chat Completions API.
type Part struct {
	Type     string    `json:"type"`
	Text     string    `json:"text,omitempty"`
	ImageURL *ImageURL `json:"image_url,omitempty"`
}

// ImageURL has the data URL of a picture.
type ImageURL struct {
	URL string `json:"url"`
}

// Parts returns the content of m with the bytes of its pictures.
func Parts(m rollout.Message) (parts []Part, err error) {
	for text, p := range m.Parts() {
		if p == nil {
			parts = append(parts, Part{Type: "text", Text: text})
			continue
		}
		url, err := picture.AppendURL(nil, *p)
		if err != nil {
			return nil, err
		}
		parts = append(parts, Part{Type: "image_url", ImageURL: &ImageURL{string(url)}})
	}
	return parts, nil
}

// ForChat returns messages for JSON. The content of one with pictures is its [Parts].
func ForChat(messages []rollout.Message) ([]any, error) {
	all := []any{}
	for _, m := range messages {
		if len(m.Pictures) == 0 {
			all = append(all, m)
			continue
		}
		parts, err := Parts(m)
		if err != nil {
			return nil, err
		}
		m.Pictures = nil
		all = append(all, struct {
			rollout.Message
			Content []Part `json:"content"`
		}{m, parts})
	}
	return all, nil
}
