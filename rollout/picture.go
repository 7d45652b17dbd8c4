package rollout

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"unicode/utf8"
)

// Picture is one picture, in a form that every server and trainer decodes to the same pixels.
type Picture struct {
	// SHA256 is the hash of the bytes, in hexadecimal. Pictures are equal if their hashes are.
	SHA256 string `json:"sha256"`
	Width  int    `json:"width"`
	Height int    `json:"height"`
	// File gives access to the bytes of the image. The JSON of a picture leaves it out.
	File PictureFile `json:"-"`
}

// PictureFile has the bytes of a picture, in memory or on a disk. It is safe for concurrent use.
type PictureFile interface {
	// Bytes returns a PNG, JPEG, GIF or WebP file. Do not write to the result.
	Bytes() ([]byte, error)
}

// Bytes returns the bytes of the picture's file. Do not write to them.
func (p Picture) Bytes() ([]byte, error) {
	if p.File == nil {
		return nil, fmt.Errorf("picture %s came without its bytes", p.SHA256)
	}
	return p.File.Bytes()
}

// PlacedPicture is a picture in the text of a message.
type PlacedPicture struct {
	Picture
	// At is the byte offset in [Message].Content before which the picture stands.
	At int `json:"at"`
}

// Parts walks the content of the message in order. A part is either a text that is not empty, with a nil picture, or a
// picture. A picture whose offset is beyond the text stands at the end.
func (m Message) Parts() iter.Seq2[string, *Picture] {
	return func(yield func(string, *Picture) bool) {
		done := 0
		for _, p := range m.Pictures {
			at := min(max(p.At, done), len(m.Content))
			for at < len(m.Content) && at > done && !utf8.RuneStart(m.Content[at]) {
				at--
			}
			if at > done && !yield(m.Content[done:at], nil) {
				return
			}
			done = at
			if !yield("", &p.Picture) {
				return
			}
		}
		if done < len(m.Content) {
			yield(m.Content[done:], nil)
		}
	}
}

// WithPicture returns the message with a picture appended to its content.
func (m Message) WithPicture(p Picture) Message {
	m.Pictures = append(slices.Clip(m.Pictures), PlacedPicture{p, len(m.Content)})
	return m
}

// WithContentOf returns the message with the text and the pictures of next appended to its own.
func (m Message) WithContentOf(next Message) Message {
	m.Pictures = slices.Clip(m.Pictures)
	for _, p := range next.Pictures {
		p.At += len(m.Content)
		m.Pictures = append(m.Pictures, p)
	}
	m.Content += next.Content
	return m
}

// TextWith returns the content with a text in the place of each picture, such as "[picture]".
func (m Message) TextWith(placeholder string) string {
	if len(m.Pictures) == 0 {
		return m.Content
	}
	var all strings.Builder
	for text, p := range m.Parts() {
		if p != nil {
			text = placeholder
		}
		all.WriteString(text)
	}
	return all.String()
}

// SameContent reports whether two messages have the same text, with the same pictures in the same places.
func (m Message) SameContent(other Message) bool {
	return m.Content == other.Content && slices.EqualFunc(m.Pictures, other.Pictures, func(a, b PlacedPicture) bool {
		return a.SHA256 == b.SHA256 && a.At == b.At
	})
}
