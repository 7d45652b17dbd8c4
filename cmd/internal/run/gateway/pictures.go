package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/cmd/internal/run/gateway/wire"
	"focus/cmd/internal/run/picturecheck"
	"focus/env"
	"focus/internal/blame"
	"focus/internal/content"
	"focus/internal/notice"
	"focus/policy"
	"focus/rollout"
)

// pictureProof is what a [Model] has learned about its policy at the first picture of a program.
type pictureProof struct {
	pictureCheck picturecheck.Check
}

// HasPictureTokens reports whether the model is known to be made for pictures, and the job lets it see them.
func (m *Model) HasPictureTokens() bool { return m.mayTakePictures() && m.abilities.ExactTokens }

// mayTakePictures reports whether the policy is asked for its proof at the first picture.
func (m *Model) mayTakePictures() bool {
	return !picturecheck.IsTextModel(&m.abilities) && !slices.Contains(m.ignoredFields, wire.PictureField)
}

// maxBody returns the most bytes of a request.
func (m *Model) maxBody() int64 {
	if picturecheck.IsTextModel(&m.abilities) {
		return MaxBody
	}
	return MaxBodyWithPictures
}

// provePictures reports whether the policy takes pictures. A job without pictures never asks.
func (m *Model) provePictures(ctx context.Context) (bool, error) {
	if !m.mayTakePictures() {
		return false, nil
	}
	err := m.pictureCheck.Ask(ctx, &m.abilities)
	if err == nil || errors.Is(err, env.ErrTextOnly) {
		return err == nil, nil
	}
	return false, fmt.Errorf("the program sends an image: %w. To use only text, add %q to player.ignore_fields", asProofFailure(err), wire.PictureField)
}

// CheckTakesPictures returns an error unless the policy takes pictures, or the job has chosen to play without them.
func (m *Model) CheckTakesPictures(ctx context.Context) error {
	shown, err := m.provePictures(ctx)
	if err != nil || shown || slices.Contains(m.ignoredFields, wire.PictureField) {
		return err
	}
	return fmt.Errorf("%w: it reads only text; use a vision-language model, or set tasks.ignore_media; see `focus help pictures`", policy.ErrNoPictures)
}

// NoteTaskPrompt tells the session the text that a command gets for a task with pictures. It names their files.
func (s *Session) NoteTaskPrompt(prompt string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.taskPrompt = strings.TrimSpace(prompt)
}

// taskTextIn returns the text by which the requests that have the task are found. The name of a picture's file can
// stand in the middle of the [taskText].
func (s *Session) taskTextIn(turns []*turn) string {
	if s.taskPrompt != "" && slices.ContainsFunc(turns, func(t *turn) bool { return t.mentions(s.taskPrompt) }) {
		return s.taskPrompt
	}
	return taskText(s.expansion.Task)
}

// asProofFailure lets an error of the proof stop the job, unless the server has only failed this time.
func asProofFailure(err error) error {
	failed, isRequest := errors.AsType[*policy.Error](err)
	if isRequest && failed.Temporary() || isMarkedAs(err, blame.Gone, blame.Outage) {
		return err
	}
	return blame.Mark(blame.Job, err)
}

// showsPictures reports whether the model sees the pictures of a request. A failed proof ends the session.
func (s *Session) showsPictures() (shown bool) {
	if !s.model.mayTakePictures() {
		return false
	}
	err := s.whileWaiting(func() (err error) {
		shown, err = s.model.provePictures(s.ctx)
		return err
	})
	if err != nil {
		s.failUnlocked(err)
	}
	return shown
}

// whileWaiting calls ask, whose time is not the program's.
func (s *Session) whileWaiting(ask func() error) error {
	s.mu.Lock()
	s.waiting.begin()
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.waiting.end()
	}()
	return ask()
}

// warnOfOmittedPictures warns once that the model does not see what the program's tools show it.
func (s *Session) warnOfOmittedPictures(req *wire.Request) {
	m := s.model
	isWanted := slices.Contains(m.ignoredFields, wire.PictureField)
	if isWanted || s.ctx.Err() != nil || !slices.Contains(req.Ignored, wire.PictureField) {
		return
	}
	why := cmp.Or(m.pictureCheck.Refusal(), env.ErrTextOnly)
	m.Warnings.WarnAbout(notice.PictureUnseen, "tool of a program", fmt.Sprintf("a tool of the program has returned an image, and the model sees only the note [image omitted]: %s. "+
		"`focus help pictures` says which models take images; player.ignore_fields: [image] ends this warning", why))
}

type pictureSize struct{ width, height int }

// measurePictures lets the policy render each new size of picture. It may have to ask its server for the ids of that
// size. That happens here, so that the wait holds no lock, and the program does not see an outage.
func (s *Session) measurePictures(req *wire.Request) error {
	afterReply := false
	for _, m := range req.Messages {
		afterReply = afterReply || m.Role == rollout.RoleAssistant
		for _, p := range m.Pictures {
			size := pictureSize{p.Width, p.Height}
			if _, known := s.measured.Load(size); known {
				continue
			}
			err := s.measure(p.Picture)
			refusal, refused := errors.AsType[*wire.Error](err)
			if refused && refusal.Name == wire.PictureDataField && afterReply && !s.taskHasSize(size) {
				// The program has made it from a reply, such as the box of a crop. So the rollout is scored, as
				// after a text of the model that the chat template refuses.
				refusal.Cause = wire.BadReply
			}
			if err != nil {
				return err
			}
			s.measured.Store(size, true)
		}
	}
	return nil
}

func (s *Session) taskHasSize(size pictureSize) bool {
	return slices.ContainsFunc(content.Pictures(s.expansion.Task.Messages), func(p rollout.Picture) bool {
		return size == pictureSize{p.Width, p.Height}
	})
}

func (s *Session) measure(p rollout.Picture) error {
	err := s.whileWaiting(func() error {
		return blame.Await(s.ctx, func() error {
			_, err := s.model.policy.Prepare([]rollout.Message{rollout.User("?").WithPicture(p)}, nil)
			return err
		})
	})
	switch {
	case err == nil:
		return nil
	case blame.Of(err) == blame.Refused && !isPolicyFailure(err):
		// vLLM and SGLang refuse a picture of Qwen3-VL whose sides are as 300 to 1. Their error names the server.
		return wire.Refuse(wire.PictureDataField, "has %d×%d pixels, and the model takes no picture of that size: scale or pad it", p.Width, p.Height)
	}
	s.failUnlocked(err)
	return errSessionOver
}

// isPolicyFailure reports whether a prompt could not be rendered for a reason that is not in the request.
func isPolicyFailure(err error) bool {
	failed, isRequest := errors.AsType[*policy.Error](err)
	return errors.Is(err, policy.ErrNoPictures) || isRequest && failed.Temporary() || isMarkedAs(err, blame.Job, blame.Gone, blame.Outage)
}

func isMarkedAs(err error, verdicts ...blame.Verdict) bool {
	return slices.Contains(verdicts, blame.Of(err))
}

// endAtPictureToken ends the session at a reply in which the model has sampled a token of pictures. The model has
// not finished that reply, so the program does not get it. The caller holds s.mu.
func (s *Session) endAtPictureToken(t *turn) {
	t.err = errSessionOver
	s.limit = rollout.StopPictureToken
	s.cancel()
}

// hasPictureID reports whether ids that stand for no picture have one that only a picture may have.
func (m *Model) hasPictureID(ids []rollout.TokenID) bool {
	return slices.ContainsFunc(m.abilities.PictureIDs, func(id rollout.TokenID) bool { return slices.Contains(ids, id) })
}

func samePicture(a, b rollout.PlacedPicture) bool { return a.SHA256 == b.SHA256 }
