package server

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"focus/internal/blame"
	"focus/internal/notice"
	"focus/internal/picture"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

// pictureExpander finds the ids that the servers put in place of an image, and remembers them for each size of image.
type pictureExpander struct {
	fleet      *fleet
	model      *localModel
	served     *servedModel
	retrier    *retrier
	sender     *sender
	pauser     *pauser
	flusher    *pictureFlusher
	background *background
	warnings   *notice.Channel
	// dialectName is [Config.Dialect].
	dialectName string

	// proven says that a server has shown that it makes the same ids of an image in every place of a prompt.
	proven atomic.Bool
	// asking lets all callers who need the same answer share one request.
	asking singleflight.Group
	// bound is the context of [policy.Abilities.Bind], or nil.
	bound atomic.Pointer[context.Context]

	// mu guards the rest. No other lock is taken under it.
	mu sync.Mutex
	// expansions has the ids of an image by its width and height. kept is about the number of those ids.
	expansions map[[2]int][]rollout.TokenID
	kept       int
}

const (
	// maxKeptIDs limits the memory for expansions to 16 MiB. Then all are forgotten, and asked for again.
	maxKeptIDs = 4 << 20
	// idsPerEntry is what an entry of a map costs beside its ids.
	idsPerEntry = 16
)

// bind implements [policy.Abilities.Bind].
func (e *pictureExpander) bind(ctx context.Context) (release func()) {
	before := e.bound.Swap(&ctx)
	return func() { e.bound.CompareAndSwap(&ctx, before) }
}

// boundContext returns the context for the requests of Prepare. It also ends with Close.
func (e *pictureExpander) boundContext() (context.Context, func()) {
	bound := e.bound.Load()
	if bound == nil {
		return e.background.ctx, func() {}
	}
	ctx, cancel := context.WithCancel(*bound)
	stop := context.AfterFunc(e.background.ctx, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

// expand returns the ids that the servers put in place of the mark of a picture. It asks once for each size.
func (e *pictureExpander) expand(picture rollout.Picture) ([]rollout.TokenID, error) {
	size := [2]int{picture.Width, picture.Height}
	for {
		if ids := e.known(size); ids != nil {
			return ids, nil
		}
		asked, err, _ := e.asking.Do(fmt.Sprint(size), func() (any, error) {
			return picture.SHA256, e.learn(size, picture)
		})
		// If the server has refused another picture of this size, the reason can be in the bytes of that one.
		if err != nil && (asked == picture.SHA256 || blame.Of(err) != blame.Refused) {
			return nil, err
		}
	}
}

// learn asks a server for the expansion of a picture, unless its size is known.
func (e *pictureExpander) learn(size [2]int, picture rollout.Picture) error {
	if e.known(size) != nil {
		return nil
	}
	ctx, done := e.boundContext()
	defer done()
	if err := e.proveOnce(ctx); err != nil {
		return err
	}
	ids, err := e.askPool(ctx, e.model.expansionOf(picture))
	if errors.Is(err, policy.ErrContextFull) {
		ids, err = e.fillWindow(picture)
	}
	if err != nil {
		return fmt.Errorf("picture %.12s of %d×%d pixels: %w", picture.SHA256, picture.Width, picture.Height, err)
	}
	e.remember(size, ids)
	return nil
}

// fillWindow returns ids for a picture that is too large for the server to expand. They fill the window, so a prompt
// with them is never sent, and its rollout folds or ends as after a text that is too long.
func (e *pictureExpander) fillWindow(picture rollout.Picture) ([]rollout.TokenID, error) {
	const advice = "alone fills the server's window; make it smaller, or lower the server's max_pixels"
	window := e.served.common.Load().Window
	if window == 0 {
		return nil, e.fleet.refusal(nil, "it "+advice)
	}
	e.warnings.Warn(notice.PictureSize, fmt.Sprintf("an image of %d×%d pixels %s. It counts as %d tokens", picture.Width, picture.Height, advice, window))
	return slices.Repeat(e.model.pictureMark[:1], window), nil
}

func (e *pictureExpander) known(size [2]int) []rollout.TokenID {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.expansions[size]
}

func (e *pictureExpander) remember(size [2]int, ids []rollout.TokenID) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.expansions == nil || e.kept > maxKeptIDs {
		e.expansions = map[[2]int][]rollout.TokenID{}
		e.kept = 0
	}
	e.expansions[size] = ids
	e.kept += len(ids) + idsPerEntry
}

// dropEncodedPictures is for weights that a trainer has loaded. A server that keeps its pictures gets no request with
// one until it has dropped them.
func (e *pictureExpander) dropEncodedPictures() {
	// The server can have pictures that this process has not sent: those of a worker, or of an earlier run. So only a
	// job that wants to keep its KV cache across updates waits for its first picture. With a salt, nothing is lost.
	hasPictures := e.proven.Load()
	if e.model.pictureMark == nil || !hasPictures && !e.served.cacheSalt {
		return
	}
	patience := time.Duration(0) // a job that may never have a picture does not wait
	if hasPictures {
		patience = idleLimit
	}
	e.flusher.flushAll(patience)
}

// expanding returns the request for the prompt that a server makes of one with marks.
func expanding(prompt rollout.Tokens) *dialect.Request {
	sp := rollout.DefaultSampling()
	sp.Temperature = 0
	return &dialect.Request{Prompt: prompt, Sampling: sp, Max: 1, Expand: true}
}

// askPool returns the ids that any replica makes of a prompt with marks.
func (e *pictureExpander) askPool(ctx context.Context, prompt rollout.Tokens) ([]rollout.TokenID, error) {
	conv := e.fleet.pool.BeginUrgent()
	defer conv.End()
	part, _, err := e.retrier.request(ctx, conv, expanding(prompt))
	return part.Prompt, err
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
