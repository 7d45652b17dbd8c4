package gateway

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"focus/cmd/internal/program/gateway/wire"
	"focus/env"
	"focus/internal/batch/picturecheck"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/rollout"
)

// pictureProof holds the result of the test whether the policy takes pictures. The test runs at the first picture that
// a program sends.
type pictureProof struct {
	pictureCheck picturecheck.Check
}

// HasPictureTokens reports whether the model is known to be made for pictures, and the job lets it see them.
func (m *Model) HasPictureTokens() bool { return m.mayTakePictures() && m.abilities.ExactTokens }

// mayTakePictures reports whether the policy may be able to take pictures, and the job has not chosen to ignore them.
// Only then is the policy tested.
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

// provePictures reports whether the policy takes pictures, and tests the policy at the first call. It is never called
// in a job without pictures.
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
	return fmt.Errorf("%w: it reads only text; use a vision-language model, or set tasks.ignore_media; see `focus help images`", policy.ErrNoPictures)
}

// asProofFailure marks an error of the test for pictures so that it stops the job. An outage or a temporary error of
// the server stays as it is.
func asProofFailure(err error) error {
	failed, isRequest := errors.AsType[*policy.Error](err)
	if isRequest && failed.Temporary() || isMarkedAs(err, blame.Gone, blame.Outage) {
		return err
	}
	return blame.Mark(blame.Job, err)
}

// isPolicyFailure reports whether a prompt could not be rendered for a reason that is not in the request.
func isPolicyFailure(err error) bool {
	failed, isRequest := errors.AsType[*policy.Error](err)
	return errors.Is(err, policy.ErrNoPictures) || isRequest && failed.Temporary() || isMarkedAs(err, blame.Job, blame.Gone, blame.Outage)
}

func isMarkedAs(err error, verdicts ...blame.Verdict) bool {
	return slices.Contains(verdicts, blame.Of(err))
}

// hasPictureID reports whether the token ids of a text contain a token that the model keeps for pictures.
func (m *Model) hasPictureID(ids []rollout.TokenID) bool {
	return slices.ContainsFunc(m.abilities.PictureIDs, func(id rollout.TokenID) bool { return slices.Contains(ids, id) })
}

func samePicture(a, b rollout.PlacedPicture) bool { return a.SHA256 == b.SHA256 }
