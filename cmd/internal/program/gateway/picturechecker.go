package gateway

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"focus/cmd/internal/program/gateway/wire"
	"focus/env"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/turn/content"
	"focus/rollout"
)

// pictureChecker finds out whether the policy can show the pictures in the requests of a session, before the
// [scheduler] gets those requests. It is safe for concurrent use.
type pictureChecker struct {
	model   *Model
	task    *rollout.Task
	life    *lifecycle
	waiting *waitTime
	// measured has the [pictureSize] of each picture that the policy has rendered for this session.
	measured sync.Map
}

// pictureSize is the size of a picture in pixels. It decides how many tokens the picture takes.
type pictureSize struct{ width, height int }

// areShown reports whether the model sees the pictures in requests. At the job's first picture, the policy is tested
// for that. An error of that test ends the session.
func (p *pictureChecker) areShown() (shown bool) {
	if !p.model.mayTakePictures() {
		return false
	}
	err := p.waiting.during(func() (err error) {
		shown, err = p.model.provePictures(p.life.ctx)
		return err
	})
	if err != nil {
		p.life.fail(err)
	}
	return shown
}

// warnIfOmitted warns once if a tool of the program has returned a picture that the model does not see.
func (p *pictureChecker) warnIfOmitted(req *wire.Request) {
	m := p.model
	isWanted := slices.Contains(m.ignoredFields, wire.PictureField)
	if isWanted || p.life.isOver() || !slices.Contains(req.Ignored, wire.PictureField) {
		return
	}
	why := cmp.Or(m.pictureCheck.Refusal(), env.ErrTextOnly)
	code := notice.PictureUnseen
	if m.InSandbox {
		code = notice.PictureUnopened // the model can open any file there, and that must not stop a job
	}
	m.Warnings.WarnAbout(code, "tool of a program", fmt.Sprintf("a tool of the program has returned an image, and the model sees only the note [image omitted]: %s. "+
		"`focus help images` says which models take images. To use only text, write `player.ignore_fields: [image]`", why))
}

// measureAll lets the policy render each size of picture in a request that is new to the session. The policy may have
// to ask its server for the tokens of that size. That happens here, so that the wait holds no lock, and the program
// does not see an outage.
func (p *pictureChecker) measureAll(req *wire.Request) error {
	afterReply := false
	for _, m := range req.Messages {
		afterReply = afterReply || m.Role == rollout.RoleAssistant
		for _, picture := range m.Pictures {
			size := pictureSize{picture.Width, picture.Height}
			if _, known := p.measured.Load(size); known {
				continue
			}
			err := p.measure(picture.Picture)
			refusal, refused := errors.AsType[*wire.Error](err)
			if refused && refusal.Name == wire.PictureDataField && afterReply && !p.taskHasSize(size) {
				// The program has probably made the picture from a reply, such as the box of a crop. So the rollout is
				// scored, as it is when the chat template refuses a text of the model.
				refusal.Cause = wire.BadReply
			}
			if err != nil {
				return err
			}
			p.measured.Store(size, true)
		}
	}
	return nil
}

// taskHasSize reports whether the task has a picture of this size.
func (p *pictureChecker) taskHasSize(size pictureSize) bool {
	return slices.ContainsFunc(content.Pictures(p.task.Messages), func(picture rollout.Picture) bool {
		return size == pictureSize{picture.Width, picture.Height}
	})
}

// measure lets the policy render one picture. It returns a refusal if the model takes no picture of that size. Any other
// error ends the session.
func (p *pictureChecker) measure(picture rollout.Picture) error {
	err := p.waiting.during(func() error {
		return blame.Await(p.life.ctx, func() error {
			_, err := p.model.policy.Prepare([]rollout.Message{rollout.User("?").WithPicture(picture)}, nil)
			return err
		})
	})
	switch {
	case err == nil:
		return nil
	case blame.Of(err) == blame.Refused && !isPolicyFailure(err):
		// vLLM and SGLang refuse a picture of Qwen3-VL whose sides are as 300 to 1. Their error names the server.
		return wire.Refuse(wire.PictureDataField, "has %d×%d pixels, and the model takes no picture of that size: scale or pad it", picture.Width, picture.Height)
	}
	p.life.fail(err)
	return errSessionOver
}
