package toolpicture

import (
	"focus/internal/content"
	"focus/rollout"
)

// Unchecked is the File of a picture that nobody has checked. Such a picture has no hash, and never leaves package remote.
type Unchecked struct {
	Data []byte
	// MediaType is what the server calls it.
	MediaType string
	// Arguments are those of the tool call that it answers, or nil.
	Arguments []byte
}

// Bytes implements [rollout.PictureFile].
func (f *Unchecked) Bytes() ([]byte, error) { return f.Data, nil }

// Message returns a message that has only this picture.
func (f *Unchecked) Message() rollout.Message {
	return rollout.Message{}.WithPicture(rollout.Picture{File: f})
}

// Note returns what a model reads that does not get the picture.
func (f *Unchecked) Note() string { return "[image: " + f.MediaType + "]" }

// TextWithNotes returns the content of m with a note in the place of each picture.
func TextWithNotes(m rollout.Message) string {
	return content.Text(m, func(p rollout.Picture) string { return p.File.(*Unchecked).Note() })
}
