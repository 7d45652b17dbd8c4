package python

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"focus/env"
	"focus/env/internal/toolpicture"
	"focus/internal/turn/content"
	"focus/internal/turn/picture"
	"focus/rollout"
)

// message is a chat message as a worker writes it. If it has pictures, its content is in Parts.
type message struct {
	rollout.Message
	Parts []part
	// Joins marks the first observation of a rollout, which focus may append to the last message of the prompt.
	Joins bool
}

// part is a text, a picture in base64, or the reason why the worker could not write a picture.
type part struct {
	Text, Data *string
	Error      string
	// Of is "file" or "size" if that is what is wrong with the picture.
	Of string
}

// answer sends a frame that an environment answers with messages.
func (s *session) answer(ctx context.Context, f frame) (a stepped, err error) {
	a.Written = make([]message, 0, 1) // most answers have one message, and the decoder would make room for more
	if err := s.judged(ctx, f, &a); err != nil {
		return stepped{}, err
	}
	a.Messages, a.badPicture, err = readMessages(a.Written, content.Pictures(f.Messages), f.Call)
	if err != nil {
		what := f.Op
		if f.Op == "open" {
			what = "reset"
		} else if f.Call != nil {
			what = f.Call.Name
		}
		text := fmt.Sprintf("%s answered with a picture that cannot be shown: %v", what, err)
		return a, &Error{part: "env", kind: kindPicture, line: s.world.cfg.Path, text: text}
	}
	return a, nil
}

// readMessages returns the messages of a worker with valid UTF-8 and checked pictures. sent are the pictures that
// the worker has got, and call is nil unless a tool answers. If that call has caused a broken picture, a note
// takes the picture's place, and mistake has the reason.
func readMessages(written []message, sent []rollout.Picture, call *toolCall) (out []rollout.Message, mistake string, err error) {
	count := 0
	for _, w := range written {
		m := w.Message
		m.Content, m.Pictures = env.ValidUTF8(m.Content), nil
		for _, part := range w.Parts {
			if part.Text != nil {
				m.Content += *part.Text
				continue
			}
			count++
			if count > picture.MaxInRollout {
				return nil, "", picture.ErrTooMany
			}
			p, err := part.picture(sent)
			if err == nil && call != nil && toolpicture.SizeChosen(call.Arguments) {
				part.Of = "size"
				err = toolpicture.CheckSides(p)
			}
			switch {
			case err == nil:
				m = m.WithPicture(p)
			case call != nil && part.causedBy(call.Arguments):
				m.Content += toolpicture.ErrorNote(err)
				mistake = err.Error()
			default:
				return nil, "", err
			}
		}
		out = append(out, m)
	}
	return out, mistake, nil
}

func (p part) picture(sent []rollout.Picture) (rollout.Picture, error) {
	if p.Data == nil {
		return rollout.Picture{}, errors.New(p.Error)
	}
	file, err := picture.DecodeBase64(*p.Data)
	if err != nil {
		return rollout.Picture{}, err
	}
	// A picture of the task comes back from each reset. It needs no second check, and no second copy in memory.
	if len(sent) > 0 {
		hash := fmt.Sprintf("%x", sha256.Sum256(file))
		if i := slices.IndexFunc(sent, func(p rollout.Picture) bool { return p.SHA256 == hash }); i >= 0 {
			return sent[i], nil
		}
	}
	return picture.New(file)
}

// causedBy reports whether the arguments of a call are the cause of a broken picture. Other errors of the
// worker, such as an image whose file is closed, are mistakes in the user's code.
func (p part) causedBy(arguments []byte) bool {
	if p.Of == "size" {
		return toolpicture.SizeChosen(arguments)
	}
	return (p.Data != nil || p.Of == "file") && toolpicture.FileChosen(arguments)
}

// loadPictures moves the pictures of the frame's messages to Parts, with their bytes.
func (f *frame) loadPictures() (err error) {
	for i, m := range f.Messages {
		if len(m.Pictures) == 0 {
			continue
		}
		if f.Parts == nil {
			f.Parts = map[int][]content.Part{}
		}
		f.Parts[i], err = content.Parts(m)
		if err != nil {
			return err
		}
	}
	f.Messages = content.WithoutPictures(f.Messages)
	return nil
}
