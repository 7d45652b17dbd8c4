// Package unchecked carries the pictures in a server's answer to the end of the step.
//
// To decode a picture and to ask whether the policy takes one can be slow. Neither may use up the time of a
// tool call, whose limit counts as a mistake of the model.
package unchecked

import (
	"focus/internal/content"
	"focus/rollout"
)

// File is the File of a picture that nobody has checked. Such a picture has no hash, and never leaves package remote.
type File struct {
	Data []byte
	// MediaType is what the server calls it.
	MediaType string
	// Arguments are those of the tool call that it answers, or nil.
	Arguments []byte
}

// Bytes implements [rollout.PictureFile].
func (f *File) Bytes() ([]byte, error) { return f.Data, nil }

// Message returns a message that has only this picture.
func (f *File) Message() rollout.Message {
	return rollout.Message{}.WithPicture(rollout.Picture{File: f})
}

// Note returns what a model reads that does not get the picture.
func (f *File) Note() string { return "[image: " + f.MediaType + "]" }

// Text returns the content of m with a note in the place of each picture.
func Text(m rollout.Message) string {
	return content.Text(m, func(p rollout.Picture) string { return p.File.(*File).Note() })
}
