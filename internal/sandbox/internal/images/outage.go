package images

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"focus/internal/fault/backoff"
	"focus/internal/fault/blame"
	"focus/internal/text/lazyregexp"
)

// unavailable says that a registry limits its rate, has failed or cannot be reached.
type unavailable struct {
	error
	// retryAfter is the wait that it has asked for, or 0.
	retryAfter time.Duration
}

func (u unavailable) Unwrap() error { return u.error }

// gone returns the error for a registry that may come back, with what the user can do.
func gone(registry string, err error, retryAfter time.Duration) error {
	return blame.Mark(blame.Gone, unavailable{fmt.Errorf("the registry %s is down or limits its rate. "+
		"`docker login %[1]s` raises most limits, and sandbox.replace names other images: %w", registry, err), retryAfter})
}

// outage lets all images of one registry wait together, so that it gets one request for each wait and not one for
// each rollout. Such requests count towards its limit.
type outage struct {
	mu sync.Mutex
	// err is nil while the registry works. Otherwise nobody asks it before next.
	err     error
	next    time.Time
	retries int
}

// turnTime is how long the others wait for the one who tries. A download that takes longer is probably working.
const turnTime = 10 * time.Second

// outageOf returns the state of a registry.
func (s *Store) outageOf(registry string) *outage {
	o, _ := s.outages.LoadOrStore(registry, &outage{})
	return o.(*outage)
}

// await calls try until its error is no [unavailable], for as long as the job waits for a server.
func (o *outage) await(ctx context.Context, try func() error) error {
	err := blame.Await(ctx, func() error {
		retry, err := o.take()
		if err != nil {
			return err
		}
		err = try()
		if ctx.Err() == nil {
			o.record(retry, err)
		}
		return err
	})
	if errors.Is(err, blame.ErrStillGone) {
		// The other rollouts of an image wait behind this one. Each of them would otherwise wait as long again.
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.err != nil {
			o.err = err
		}
	}
	return err
}

// take returns the last error if it is too early for a request. Otherwise it returns how many tries have failed.
func (o *outage) take() (retry int, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err == nil {
		return 0, nil
	}
	if time.Now().Before(o.next) {
		return 0, o.err
	}
	o.next = time.Now().Add(turnTime)
	o.retries++
	return o.retries, nil
}

func (o *outage) record(retry int, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	u, down := errors.AsType[unavailable](err)
	if !down {
		// A download that began before the outage says nothing about its end.
		if retry > 0 {
			o.err = nil
			o.retries = 0
		}
		return
	}
	wait := u.retryAfter
	if wait == 0 {
		wait = backoff.Doubling{First: time.Second, Longest: time.Minute}.Delay(retry, 0)
	}
	// Of the requests that fail together, the one with the longest wait counts.
	if next := time.Now().Add(wait); retry > 0 || next.After(o.next) {
		o.next = next
	}
	o.err = err
}

// failedPull matches the line with which buildah, podman, docker and BuildKit say that they could not
// get an image from a registry that is unavailable. The same words in the output of a RUN do not match.
var failedPull = lazyregexp.New(`(?im)^.*(initializing source docker://|copying system image|parsing image configuration|reading blob|` +
	`failed to resolve source metadata|failed to copy: httpReadSeeker|error response from daemon:|^toomanyrequests:).*` +
	`(toomanyrequests|too many requests|rate limit|(status|status ?code)\b[^\n]{0,200}\b(429|5\d\d)\b|connection re(fused|set)|i/o timeout|TLS handshake timeout).*$`)

// localName matches an image that only a builder can have. It asks a registry on this machine for a missing one.
var localName = lazyregexp.New(`docker://localhost/`)

// pulledName finds the registry in such a line.
var pulledName = lazyregexp.New(`(?:docker://|https?://|metadata for )([\w.-]+[.:][\w.:-]+)/`)

// OfProgram returns the error of a program that pulls images, as an outage if its text shows one. Otherwise it is nil.
func OfProgram(err error) error {
	lines := failedPull.FindAllString(err.Error(), -1)
	if lines == nil || localName.MatchString(lines[0]) {
		return nil
	}
	line := lines[len(lines)-1] // the earlier ones are about the program's own retries
	registry := "docker.io"
	if found := pulledName.FindStringSubmatch(line); found != nil {
		registry = found[1]
	}
	return gone(registry, errors.New(line), 0)
}
