package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"image/png"
	"slices"

	"focus/internal/fault/blame"
	"focus/internal/turn/picture"
	"focus/policy"
	"focus/rollout"
)

// expander returns the ids that a server makes of a prompt, when it replaces the mark of each image with the tokens of
// that image.
type expander func(context.Context, rollout.Tokens) ([]rollout.TokenID, error)

// checkPictures implements [policy.Abilities.CheckPictures]. It checks that all working replicas make the same ids of
// the same images. A replica that joins later is checked by the prompt that it sends back for each request with an
// image.
func (e *pictureExpander) checkPictures(ctx context.Context) error {
	if _, _, err := e.model.chat().PictureMark(); err != nil {
		return blame.Mark(blame.Job, err)
	}
	var first *replica
	var want []rollout.TokenID
	for _, r := range e.fleet.all() {
		if !e.served.probed.Load() || !e.fleet.works(r) {
			continue
		}
		got, err := e.proveExpansions(ctx, r.conn.Name, e.expanderOf(r))
		switch {
		case err != nil:
			return err
		case first == nil:
			first, want = r, got
		case !slices.Equal(got, want):
			return noPictures("the servers %s and %s make other ids of the same images; start them with the same settings for images", first.conn.Name, r.conn.Name)
		}
	}
	if first != nil {
		e.proven.Store(true)
	}
	return e.proveOnce(ctx)
}

// expanderOf returns an expander that asks one replica directly, without the pool. It waits while there is a pause.
func (e *pictureExpander) expanderOf(r *replica) expander {
	return func(ctx context.Context, prompt rollout.Tokens) (ids []rollout.TokenID, err error) {
		s := r.probeResult.Load()
		if err := checkPictureRoute(r, s, e.dialectName); err != nil {
			return nil, err
		}
		req := expansionRequest(prompt)
		err = e.pauser.outsidePause(ctx, func() error {
			part, err := e.sender.sendShort(ctx, r, s, req)
			ids = part.Prompt
			return err
		})
		return ids, explainPictures(req, err)
	}
}

// proveOnce checks on any one replica that the ids of an image do not depend on its place in the prompt. It sends
// nothing if a replica has shown that before.
func (e *pictureExpander) proveOnce(ctx context.Context) error {
	if !e.served.probed.Load() {
		return noPictures("only the server knows the tokens of an image, and it was not reached; start it, and run the job with it")
	}
	_, err, _ := e.asking.Do("proof", func() (any, error) {
		if e.proven.Load() {
			return nil, nil
		}
		_, err := e.proveExpansions(ctx, e.fleet.all()[0].conn.Name, e.expandOnAnyReplica)
		e.proven.Store(err == nil)
		return nil, err
	})
	return err
}

// proveExpansions checks that a server makes the same ids of an image in every place, so that focus can put a prompt together by
// itself. It returns the ids of the test images. If the server refuses a plain image, the error stops the job.
func (e *pictureExpander) proveExpansions(ctx context.Context, server string, ask expander) ([]rollout.TokenID, error) {
	all, err := e.checkSplicing(ctx, server, ask)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	kind := kindOf(err)
	isAnswer := kind == policy.KindRefused || kind == policy.KindBadReply || kind == policy.KindServer
	if v := blame.Of(err); isAnswer && v != blame.Job && v != blame.Gone {
		return nil, noPictures("a request with a plain image fails; serve a vision-language model, and list the workers of a router in policy.urls: %w", err)
	}
	return all, err
}

// proofSizes are the widths and heights of the two test images. They give different numbers of ids in most models. The
// second is large, so that a server with a lower limit of pixels is noticed.
var proofSizes = [2][2]int{{96, 64}, {448, 336}}

// checkSplicing has a server expand each test image alone, and then inside a prompt. It fails if the ids differ, and
// otherwise returns the ids of the images.
func (e *pictureExpander) checkSplicing(ctx context.Context, server string, ask expander) (all []rollout.TokenID, _ error) {
	mark := e.model.pictureMark
	newline := e.model.chat().Encode("\n")
	// sent is a prompt with the marks of the images, and want is what the server should make of it. The newlines
	// between the images reveal a family such as Gemma 3, whose image tokens have newlines that merge with their
	// neighbours.
	sent, want := rollout.NewTokens(newline...), slices.Clone(newline)
	for i, size := range proofSizes {
		plain, err := plainPicture(size[0], size[1])
		if err != nil {
			return nil, err
		}
		ids, err := ask(ctx, e.model.markOnlyPrompt(plain))
		if i > 0 && errors.Is(err, policy.ErrContextFull) {
			break // no prompt of the job can have such a picture either
		}
		if err != nil {
			return nil, err
		}
		if slices.Equal(ids, mark) {
			return nil, noPictures("server %s ignores an image; serve a vision-language model, and list the workers of a router in policy.urls", server)
		}
		all = append(all, ids...)
		sent = sent.AppendPicture(plain, mark, mark).Append(newline...)
		want = slices.Concat(want, ids, newline)
		got, err := ask(ctx, sent)
		if i > 0 && (errors.Is(err, errTooManyPictures) || errors.Is(err, policy.ErrContextFull)) {
			break // a job with one picture in each prompt works on this server
		}
		if err != nil {
			return nil, err
		}
		if !slices.Equal(got, want) {
			return nil, noPictures("on server %s the tokens of an image depend on the text beside it, as with Gemma 3; use a family such as Qwen3-VL or SmolVLM", server)
		}
	}
	return all, nil
}

func plainPicture(width, height int) (rollout.Picture, error) {
	var file bytes.Buffer
	if err := png.Encode(&file, image.NewGray(image.Rect(0, 0, width, height))); err != nil {
		return rollout.Picture{}, err
	}
	return picture.New(file.Bytes())
}

// checkPictureRoute refuses a replica whose API takes no images, or does not send back the prompt that shows it took
// them. dialectName is the API that the configuration names; empty if each server is asked.
func checkPictureRoute(r *replica, s *probeResult, dialectName string) error {
	d, name := s.id.Dialect, r.conn.Name
	switch {
	case d.TakesPictures() && s.Echo:
		return nil
	case predatesPictures(d.Engine, s.id.Version):
		return noPictures("server %s has %s %s, which is too old for images; use vLLM 0.32 or SGLang 1.0, or newer. "+
			"If your trainer needs this release, as verl 0.9.1 does, train with TRL's FocusTrainer instead", name, d.Engine, s.id.Version)
	case d.TakesPictures():
		return noPictures("server %s does not return its prompt, which is the proof for an image; use a newer %s, and list the workers of a router in policy.urls", name, d.Engine)
	case d.Engine != "vLLM":
		return noPictures("server %s is a %s, which takes no images beside token ids; use vLLM or SGLang", name, d.Engine)
	case dialectName != "":
		return noPictures("the route of dialect vllm ignores them; use kind: server without policy.dialect, and start vLLM with --enable-scale-out")
	}
	return noPictures("server %s lacks the route /inference/v1/generate; start vLLM with --enable-scale-out, and list the workers of a router in policy.urls", name)
}

// predatesPictures reports whether a release of vLLM or SGLang is too old to take images, whatever its flags are. The
// route of vLLM 0.24 has no content_parts, and SGLang 0.5.12 cannot return its prompt. The result only chooses the
// advice in an error.
func predatesPictures(engine, version string) bool {
	var minor, patch int
	_, err := fmt.Sscanf(version, "0.%d.%d", &minor, &patch)
	if err != nil {
		return false
	}
	if engine == "SGLang" {
		return minor < 5 || minor == 5 && patch <= 12
	}
	return engine == "vLLM" && minor <= 24
}
