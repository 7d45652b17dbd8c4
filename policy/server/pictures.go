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

	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/turn/picture"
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
	// dialectName is the API that the configuration names; empty if each server is asked.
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
	// maxKeptIDs limits the cached ids of images to 16 MiB. Beyond that, the whole cache is emptied, and fills again.
	maxKeptIDs = 4 << 20
	// idsPerEntry is the memory that an entry of the cache needs beside its ids, counted in ids.
	idsPerEntry = 16
)

// bind implements [policy.Abilities.Bind].
func (e *pictureExpander) bind(ctx context.Context) (release func()) {
	before := e.bound.Swap(&ctx)
	return func() { e.bound.CompareAndSwap(&ctx, before) }
}

// boundContext returns the context for the requests that Prepare causes, because Prepare has no context of its own. It
// ends with the context of [policy.Abilities.Bind], and also at Close.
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

// expand returns the ids that the servers put in place of an image's mark in a prompt. It asks a server only once for
// each size of image.
func (e *pictureExpander) expand(picture rollout.Picture) ([]rollout.TokenID, error) {
	size := [2]int{picture.Width, picture.Height}
	for {
		if ids := e.cachedExpansion(size); ids != nil {
			return ids, nil
		}
		asked, err, _ := e.asking.Do(fmt.Sprint(size), func() (any, error) {
			return picture.SHA256, e.fetchExpansion(size, picture)
		})
		// The shared request may have had another image of this size. If the server has refused that image, its bytes
		// can be the reason, so this image is tried too.
		if err != nil && (asked == picture.SHA256 || blame.Of(err) != blame.Refused) {
			return nil, err
		}
	}
}

// fetchExpansion asks a server for the ids of an image and caches them, unless the ids for that size are cached already.
func (e *pictureExpander) fetchExpansion(size [2]int, picture rollout.Picture) error {
	if e.cachedExpansion(size) != nil {
		return nil
	}
	ctx, done := e.boundContext()
	defer done()
	if err := e.proveOnce(ctx); err != nil {
		return err
	}
	ids, err := e.expandOnAnyReplica(ctx, e.model.markOnlyPrompt(picture))
	if errors.Is(err, policy.ErrContextFull) {
		ids, err = e.fillWindow(picture)
	}
	if err != nil {
		return fmt.Errorf("picture %.12s of %d×%d pixels: %w", picture.SHA256, picture.Width, picture.Height, err)
	}
	e.cacheExpansion(size, ids)
	return nil
}

// fillWindow returns stand-in ids for an image that is too large for the server to expand. They fill the whole context
// length, so a prompt with them is never sent. Its rollout folds or ends, as after a text that is too long.
func (e *pictureExpander) fillWindow(picture rollout.Picture) ([]rollout.TokenID, error) {
	const advice = "alone fills the server's window; make it smaller, or lower the server's max_pixels"
	window := e.served.common.Load().Window
	if window == 0 {
		return nil, e.fleet.refusal(nil, "it "+advice)
	}
	e.warnings.Warn(notice.PictureSize, fmt.Sprintf("an image of %d×%d pixels %s. It counts as %d tokens", picture.Width, picture.Height, advice, window))
	return slices.Repeat(e.model.pictureMark[:1], window), nil
}

func (e *pictureExpander) cachedExpansion(size [2]int) []rollout.TokenID {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.expansions[size]
}

func (e *pictureExpander) cacheExpansion(size [2]int, ids []rollout.TokenID) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.expansions == nil || e.kept > maxKeptIDs {
		e.expansions = map[[2]int][]rollout.TokenID{}
		e.kept = 0
	}
	e.expansions[size] = ids
	e.kept += len(ids) + idsPerEntry
}

// dropEncodedPictures makes the servers forget their encoded images, after a trainer has loaded new weights. A server
// that keeps them gets no request with an image until it has dropped them.
func (e *pictureExpander) dropEncodedPictures() {
	// A server can have images from a worker or from an earlier run, so it must drop them even if this process has
	// sent none. That also empties its KV cache, which costs nothing with a cache salt. A job without a salt keeps its
	// KV cache across updates until it has had an image.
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

// expansionRequest returns a request that makes a server send back its prompt, with the tokens of each image in place of its
// mark.
func expansionRequest(prompt rollout.Tokens) *dialect.Request {
	sp := rollout.DefaultSampling()
	sp.Temperature = 0
	return &dialect.Request{Prompt: prompt, Sampling: sp, Max: 1, Expand: true}
}

// expandOnAnyReplica returns the ids that a server makes of a prompt with images. The pool chooses the server. The
// request does not wait for room in a cache, because the rollouts in that cache may be waiting for it.
func (e *pictureExpander) expandOnAnyReplica(ctx context.Context, prompt rollout.Tokens) ([]rollout.TokenID, error) {
	conv := e.fleet.pool.BeginUrgent()
	defer conv.End()
	part, _, err := e.retrier.request(ctx, conv, expansionRequest(prompt))
	return part.Prompt, err
}

// These patterns match the errors of vLLM 0.32.0 and SGLang 1.0.1 for a prompt with too many images, and for a model
// that takes none.
var (
	tooManyPictures = regexp.MustCompile(`(?i)at most [1-9]\d* image|image count \d+ exceeds limit`)
	textOnly        = regexp.MustCompile(`(?i)at most 0 image|not a multimodal model|multimodal inputs are not supported`)
)

// explainPictures adds advice to the error of a request that has images. If no later request could succeed either, the
// error stops the job.
func explainPictures(req *dialect.Request, err error) error {
	e, ok := errors.AsType[*policy.Error](err)
	switch {
	case !ok || !req.Prompt.HasPictures():
		return err
	case errors.Is(err, policy.ErrEcho):
		return fmt.Errorf("%w; the prompt has images, so start all servers with the same settings for them, and see `focus help images`", err)
	case e.Kind != policy.KindRefused:
		return err
	case tooManyPictures.MatchString(e.Detail):
		// Only long rollouts reach the server's limit of images. If the job went on without them, it would learn from
		// the short ones alone.
		return blame.Mark(blame.Job, fmt.Errorf("%w: a prompt has %d of them; raise --limit-mm-per-prompt of vLLM or --limit-mm-data-per-request of SGLang: %w",
			errTooManyPictures, len(req.Prompt.Pictures(0)), err))
	case textOnly.MatchString(e.Detail):
		return noPictures("serve a vision-language model with its encoder for images: %w", err)
	case req.Expand && picture.IsSliver(req.Prompt.Pictures(0)[0].Picture):
		// vLLM does not say why the model's image processor has refused the image.
		return fmt.Errorf("one side is over %d times as long as the other, which Qwen's models refuse: pad or crop the picture: %w", picture.MaxRatio, err)
	}
	return err
}

var errTooManyPictures = errors.New("the server takes too few images")

// noPictures returns an error that says why the servers cannot take images. It stops the job.
func noPictures(format string, args ...any) error {
	return blame.Mark(blame.Job, fmt.Errorf("%w: %w", policy.ErrNoPictures, fmt.Errorf(format, args...)))
}
