package env

import (
	"errors"

	"focus/env/internal/toolpicture"
	"focus/internal/text/shorten"
	"focus/internal/turn/content"
	"focus/internal/turn/picture"
	"focus/rollout"
)

// ErrTextOnly says that the model of the policy takes no pictures; see [Abilities].UsePictures.
var ErrTextOnly = errors.New("the policy reads only text")

// NewPicture checks the bytes of a PNG, JPEG, GIF, WebP, BMP or TIFF file, and returns the picture for
// [Effect.WithPicture] or [rollout.Message.WithPicture]. Do not change the bytes afterwards.
//
// If the model has chosen or written the file, a handler returns the error with [Refuse]. Otherwise it returns
// the error as it is, and the rollout gets no score.
func NewPicture(file []byte) (rollout.Picture, error) { return picture.New(file) }

// WithPicture returns e with a picture after its Result. Text that is appended to Result follows the picture.
func (e Effect[S]) WithPicture(p rollout.Picture) Effect[S] {
	return e.WithContentOf(rollout.Message{}.WithPicture(p))
}

// WithContentOf returns e with the text and the pictures of m after its Result.
func (e Effect[S]) WithContentOf(m rollout.Message) Effect[S] {
	all := e.Content().WithContentOf(m)
	e.Result = all.Content
	if len(all.Pictures) > 0 {
		pictures := all.Pictures
		e.pictures = &pictures
	}
	return e
}

// Content returns what the model sees of e: Result with its pictures, as a message without a role.
func (e Effect[S]) Content() rollout.Message {
	m := rollout.Message{Content: e.Result}
	if e.pictures != nil {
		m.Pictures = *e.pictures
	}
	return m
}

// withoutSlivers returns what the model sees of a tool call's result. If the model may have chosen the size of the
// result's images, each image that is too narrow for a server is replaced by an error, and s records that mistake.
func (s *slot[S]) withoutSlivers() rollout.Message {
	m := s.effect.Content()
	if len(m.Pictures) == 0 || !toolpicture.SizeChosen(s.call.Arguments) {
		return m
	}
	var out rollout.Message
	for text, p := range m.Parts() {
		if p == nil {
			out.Content += text
			continue
		}
		err := toolpicture.CheckSides(*p)
		if err == nil {
			out = out.WithPicture(*p)
			continue
		}
		out.Content += toolpicture.ErrorNote(err)
		s.cause = CauseBadPicture
		s.detail = err.Error()
	}
	return out
}

// CutMessage is [Limits.Cut] for a message. Pictures do not count as bytes, and all of them stay: the pictures of the
// text that is cut off move before the note about the cut.
func (l Limits) CutMessage(m rollout.Message) rollout.Message {
	m = content.MapText(m, ValidUTF8)
	kept := len(shorten.Prefix(m.Content, orDefault(l.ResultBytes, defaultResultBytes)))
	for i := range m.Pictures { // MapText has copied the slice, so it can be changed
		m.Pictures[i].At = min(m.Pictures[i].At, kept)
	}
	m.Content = l.Cut(m.Content)
	return m
}
