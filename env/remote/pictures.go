package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"focus/env"
	"focus/env/internal/toolpicture"
	"focus/internal/fault/notice"
	"focus/internal/turn/picture"
	"focus/rollout"
)

func (e *Env) usePictures(_ context.Context, check func(context.Context) error) error {
	e.checkPictures = check
	return nil
}

// showPictures checks each image that a server has put into the observations, and replaces it by the checked image or
// by a text that stands in for it.
func (e *Env) showPictures(ctx context.Context, tr *rollout.Transition) error {
	for i, m := range tr.Observations {
		if len(m.Pictures) == 0 {
			continue
		}
		out := m
		out.Content, out.Pictures = "", nil
		for text, p := range m.Parts() {
			part, err := e.shownPart(ctx, tr, text, p)
			if err != nil {
				return err
			}
			out = out.WithContentOf(part)
		}
		tr.Observations[i] = out
	}
	return nil
}

// shownPart returns what the model gets for one text or image of an observation. If the model has caused a bad image,
// it marks that mistake in tr.
func (e *Env) shownPart(ctx context.Context, tr *rollout.Transition, text string, p *rollout.Picture) (rollout.Message, error) {
	if p == nil {
		return rollout.Message{Content: text}, nil
	}
	file, ok := p.File.(*toolpicture.Unchecked)
	if !ok {
		return rollout.Message{}.WithPicture(*p), nil
	}
	if shows, err := e.showsPictures(ctx); !shows {
		return rollout.Message{Content: file.Note()}, err
	}
	checked, err := picture.New(file.Data)
	chosen := toolpicture.FileChosen(file.Arguments)
	if err == nil && toolpicture.SizeChosen(file.Arguments) {
		chosen = true
		err = toolpicture.CheckSides(checked)
	}
	switch {
	case err == nil:
		return rollout.Message{}.WithPicture(checked), nil
	case chosen:
		tr.Failure = cmp.Or(tr.Failure, &rollout.Failure{Class: rollout.FailureVisible, Cause: env.CauseBadPicture, Detail: err.Error()})
		return rollout.Message{Content: toolpicture.ErrorNote(err)}, nil
	}
	return rollout.Message{}, &Error{Why: Broken, Server: e.protocol.Name, Err: fmt.Errorf("it answered with a picture that cannot be shown: %w", err)}
}

// showsPictures reports whether the model gets the server's images. If it reads only text, it gets placeholders, and
// the user is warned.
func (e *Env) showsPictures(ctx context.Context) (bool, error) {
	if e.cfg.IgnoreMedia {
		return false, nil
	}
	err := env.ErrTextOnly
	if e.checkPictures != nil {
		err = e.checkPictures(ctx)
	}
	if errors.Is(err, env.ErrTextOnly) {
		e.warnings.WarnAbout(notice.PictureUnseen, e.protocol.Name, fmt.Sprintf("env %s: the server has returned an image, and the model sees only a note: %v. "+
			"`focus help images` says which models take images. To use only text, write `env.ignore_media: true`", e.protocol.Name, err))
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("the server has answered with an image: %w. To use only text, set env.ignore_media: true", err)
	}
	return true, nil
}
