package toolpicture

import (
	"focus/internal/turn/content"
	"focus/rollout"
)

// Unchecked is the File of a picture from a server that has not been decoded and checked yet. Such a picture has no
// hash, and never leaves package remote.
type Unchecked struct {
	Data []byte
	// MediaType is the MIME type that the server gives for the picture.
	MediaType string
	// Arguments are the arguments of the tool call that has returned the picture, or nil.
	Arguments []byte
}

// Bytes implements [rollout.PictureFile].
func (f *Unchecked) Bytes() ([]byte, error) { return f.Data, nil }

// Message returns a message that has only this picture.
func (f *Unchecked) Message() rollout.Message {
	return rollout.Message{}.WithPicture(rollout.Picture{File: f})
}

// Note returns the text that stands in for the picture if the model does not get pictures.
func (f *Unchecked) Note() string { return "[image: " + f.MediaType + "]" }

// TextWithNotes returns the content of m with a note in the place of each picture.
func TextWithNotes(m rollout.Message) string {
	return content.Text(m, func(p rollout.Picture) string { return p.File.(*Unchecked).Note() })
}
