package server

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/singleflight"

	"focus/internal/blame"
	"focus/internal/notice"
	"focus/internal/picture"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

// pictures has what a policy knows about pictures.
type pictures struct {
	// mark is what the chat template writes for one, and reserved are the ids that may stand only in its
	// span. Both are nil for a text model.
	mark, reserved []rollout.TokenID
	// updates counts the moments at which the weights can have changed.
	updates atomic.Int64
	// proven says that a server has passed the proof.
	proven atomic.Bool
	// asking lets all who need the same answer share one request.
	asking singleflight.Group
	// bound is the context of [policy.Abilities.Bind], or nil.
	bound atomic.Pointer[context.Context]

	mu sync.Mutex
	// expansions has the ids of a picture by its width and height. kept is about the number of those ids.
	expansions map[[2]int][]rollout.TokenID
	kept       int
}

const (
	// maxKeptIDs limits the memory for expansions to 16 MiB. Then all are forgotten, and asked for again.
	maxKeptIDs = 4 << 20
	// idsPerEntry is what an entry of a map costs beside its ids.
	idsPerEntry = 16
)

// findPictureMark lets the prompts of a vision-language model have pictures. It sends nothing.
func (p *Policy) findPictureMark() {
	mark, reserved, err := p.PictureMark()
	if err != nil {
		return // checkPictures and the first picture report it
	}
	p.pictures.mark = mark
	// A text model can have the tokenizer of its larger family, and a server refuses a stop id that the model lacks.
	p.pictures.reserved = slices.DeleteFunc(reserved, func(id rollout.TokenID) bool { return p.vocabulary > 0 && id >= p.vocabulary })
	p.ExpandPicturesWith(p.expand)
}

// bind implements [policy.Abilities.Bind].
func (p *Policy) bind(ctx context.Context) (release func()) {
	before := p.pictures.bound.Swap(&ctx)
	return func() { p.pictures.bound.CompareAndSwap(&ctx, before) }
}

// boundContext returns the context for the requests of Prepare. It also ends with Close.
func (p *Policy) boundContext() (context.Context, func()) {
	bound := p.pictures.bound.Load()
	if bound == nil {
		return p.life, func() {}
	}
	ctx, cancel := context.WithCancel(*bound)
	stop := context.AfterFunc(p.life, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

// expand returns the ids that the servers put in place of the mark of a picture. It asks once for each size.
func (p *Policy) expand(picture rollout.Picture) ([]rollout.TokenID, error) {
	size := [2]int{picture.Width, picture.Height}
	for {
		if ids := p.pictures.known(size); ids != nil {
			return ids, nil
		}
		asked, err, _ := p.pictures.asking.Do(fmt.Sprint(size), func() (any, error) {
			return picture.SHA256, p.learn(size, picture)
		})
		// If the server has refused another picture of this size, the reason can be in the bytes of that one.
		if err != nil && (asked == picture.SHA256 || blame.Of(err) != blame.Refused) {
			return nil, err
		}
	}
}

// learn asks a server for the expansion of a picture, unless its size is known.
func (p *Policy) learn(size [2]int, picture rollout.Picture) error {
	if p.pictures.known(size) != nil {
		return nil
	}
	ctx, done := p.boundContext()
	defer done()
	if err := p.proveOnce(ctx); err != nil {
		return err
	}
	ids, err := p.askPool(ctx, p.expansionOf(picture))
	if errors.Is(err, policy.ErrContextFull) {
		ids, err = p.fillWindow(picture)
	}
	if err != nil {
		return fmt.Errorf("picture %.12s of %d×%d pixels: %w", picture.SHA256, picture.Width, picture.Height, err)
	}
	p.pictures.remember(size, ids)
	return nil
}

// fillWindow returns ids for a picture that is too large for the server to expand. They fill the window, so a prompt
// with them is never sent, and its rollout folds or ends as after a text that is too long.
func (p *Policy) fillWindow(picture rollout.Picture) ([]rollout.TokenID, error) {
	const advice = "alone fills the server's window; make it smaller, or lower the server's max_pixels"
	window := p.server.Load().Window
	if window == 0 {
		return nil, p.refusal(nil, "it "+advice)
	}
	p.warnings.Warn(notice.PictureSize, fmt.Sprintf("an image of %d×%d pixels %s. It counts as %d tokens", picture.Width, picture.Height, advice, window))
	return slices.Repeat(p.pictures.mark[:1], window), nil
}

func (ps *pictures) known(size [2]int) []rollout.TokenID {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return ps.expansions[size]
}

func (ps *pictures) remember(size [2]int, ids []rollout.TokenID) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.expansions == nil || ps.kept > maxKeptIDs {
		ps.expansions = map[[2]int][]rollout.TokenID{}
		ps.kept = 0
	}
	ps.expansions[size] = ids
	ps.kept += len(ids) + idsPerEntry
}

// expansionOf returns a prompt that is only the mark of a picture.
func (p *Policy) expansionOf(picture rollout.Picture) rollout.Tokens {
	return rollout.Tokens{}.AppendPicture(picture, p.pictures.mark, p.pictures.mark)
}

// expanding returns the request for the prompt that a server makes of one with marks.
func expanding(prompt rollout.Tokens) *dialect.Request {
	sp := rollout.DefaultSampling()
	sp.Temperature = 0
	return &dialect.Request{Prompt: prompt, Sampling: sp, Max: 1, Expand: true}
}

// askPool returns the ids that any replica makes of a prompt with marks.
func (p *Policy) askPool(ctx context.Context, prompt rollout.Tokens) ([]rollout.TokenID, error) {
	conv := p.pool.BeginUrgent()
	defer conv.End()
	part, _, err := p.request(ctx, conv, expanding(prompt))
	return part.Prompt, err
}

// pictureSalt differs between any two sets of weights, also if they have the same label. vLLM keeps an encoded
// picture under its name, and not every trainer clears that cache after an update.
func (p *Policy) pictureSalt() string {
	return p.nonce + "-" + strconv.FormatInt(p.pictures.updates.Load(), 10)
}

// withPictureStops adds the reserved ids to the stop ids. After a sampled one, a server would put the next picture
// in its place.
func (p *Policy) withPictureStops(stops []rollout.TokenID) []rollout.TokenID {
	if len(p.pictures.reserved) == 0 {
		return stops
	}
	return slices.Concat(stops, p.pictures.reserved)
}

// checkSpans refuses a sequence whose ids do not fit its pictures. A server would answer most of them with 200.
func (p *Policy) checkSpans(ids rollout.Tokens) error {
	reserved := p.pictures.reserved
	switch {
	case ids.HasPictures() && p.pictures.mark == nil:
		_, _, err := p.PictureMark()
		return blame.Mark(blame.Job, p.refusal(err, ""))
	case ids.CutsPicture():
		return p.refusal(nil, "the prompt has only a part of a picture")
	case len(reserved) == 0:
		return nil
	}
	lowest, highest := slices.Min(reserved), slices.Max(reserved)
	spans := ids.Pictures(0)
	at := 0
	for part := range ids.Chunks() {
		for i, id := range part {
			if id < lowest || id > highest || !slices.Contains(reserved, id) {
				continue
			}
			for len(spans) > 0 && spans[0].End <= at+i {
				spans = spans[1:]
			}
			if len(spans) == 0 || spans[0].Start > at+i {
				return p.refusal(nil, fmt.Sprintf("id %d at position %d of the prompt is an image token, but there is no image", id, at+i))
			}
		}
		at += len(part)
	}
	return nil
}

// These match what vLLM 0.32.0 and SGLang 1.0.1 say if a prompt has too many pictures, or may have none.
var (
	tooManyPictures = regexp.MustCompile(`(?i)at most [1-9]\d* image|image count \d+ exceeds limit`)
	textOnly        = regexp.MustCompile(`(?i)at most 0 image|not a multimodal model|multimodal inputs are not supported`)
)

// explainPictures adds to the error of a request with pictures what to do.
func explainPictures(o *dialect.Request, err error) error {
	e, ok := errors.AsType[*policy.Error](err)
	switch {
	case !ok || !o.Prompt.HasPictures():
		return err
	case errors.Is(err, policy.ErrEcho):
		return fmt.Errorf("%w; the prompt has images, so start all servers with the same settings for them, and see `focus help pictures`", err)
	case e.Kind != policy.KindRefused:
		return err
	case tooManyPictures.MatchString(e.Detail):
		// Only long rollouts meet this limit. If the job went on without them, it would learn from the short ones alone.
		return blame.Mark(blame.Job, fmt.Errorf("%w: a prompt has %d of them; raise --limit-mm-per-prompt of vLLM or --limit-mm-data-per-request of SGLang: %w",
			errTooManyPictures, len(o.Prompt.Pictures(0)), err))
	case textOnly.MatchString(e.Detail):
		return noPictures("serve a vision-language model with its encoder for images: %w", err)
	case o.Expand && picture.IsSliver(o.Prompt.Pictures(0)[0].Picture):
		// vLLM does not pass on the reason of the processor.
		return fmt.Errorf("one side is over %d times as long as the other, which Qwen's models refuse: pad or crop the picture: %w", picture.MaxRatio, err)
	}
	return err
}

var errTooManyPictures = errors.New("the server takes too few images")

// noPictures returns an error that stops the job.
func noPictures(format string, args ...any) error {
	return blame.Mark(blame.Job, fmt.Errorf("%w: %w", policy.ErrNoPictures, fmt.Errorf(format, args...)))
}
