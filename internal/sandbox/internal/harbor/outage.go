package harbor

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"focus/internal/fault/backoff"
	"focus/internal/fault/blame"
	"focus/internal/text/lazyregexp"
	"focus/internal/text/shorten"
)

// cause is what the text of a failure suggests. It decides how long focus tries, and never a reward.
type cause int

const (
	// unclear can be an outage, or a fault of one sandbox or image.
	unclear cause = iota
	// likelyOutage names a connection or a status 5xx. A sandbox that is gone can give these too.
	likelyOutage
	// limited is a rate limit or a quota.
	limited
	// notBuilt is a build of an image that has failed.
	notBuilt
	// unsupported is a task that the environment refuses.
	unsupported
	// ofJob is a rejected key or a missing package.
	ofJob
)

// failure is an error that Harbor has raised, or an exec without an answer.
type failure struct {
	cause cause
	text  string
}

func (f *failure) Error() string { return f.text }

var (
	limitText  = lazyregexp.New(`(?i)(status|code|http|error)\W{0,3}429\b|too ?many ?requests|rate.?limit|ResourceExhausted|(total|concurren\w+) .{0,40}(limit|quota)|(limit|maximum) .{0,40}concurrent|exceeded quota|quota (exceeded|reached)`)
	keyText    = lazyregexp.New(`^(status 401: |(status \d+: )?\w*(Auth(entication)?|Unauthorized|MissingExtra)(Error|Exception): )`)
	buildText  = lazyregexp.New(`^\w*(BuildFailed|ImageBuild|Build)(Error|Exception): |compose command failed .* build\. Return code|^HealthcheckError: `)
	outageText = lazyregexp.New(`(?i)(status|code|http|error)\W{0,3}5\d\d\b|^\w*(Timeout|Connect\w*|Unavailable)(Error|Exception): |unavailable|docker daemon`)
)

// newFailure reads an error of the bridge. kind is the kind that the bridge's class Failure gives it, or empty.
func newFailure(kind, text string) *failure {
	f := &failure{text: brief(text)}
	switch {
	case kind == "unsupported":
		f.cause = unsupported
	case kind == "job" || keyText.MatchString(text):
		f.cause = ofJob
	case limitText.MatchString(text) && !strings.Contains(text, "Disk quota"):
		f.cause = limited
	case outageText.MatchString(text) || blame.Outages{}.OfText(text, blame.Model{}) == blame.Outage:
		f.cause = likelyOutage
	case buildText.MatchString(text):
		f.cause = notBuilt
	}
	return f
}

// brief keeps the ends of a text, which has the kind of an error at its start and often the reason at its end.
func brief(text string) string {
	const head, tail = 120, 500
	text = strings.Join(strings.Fields(text), " ")
	return strings.ToValidUTF8(shorten.Text(text, head, tail), "")
}

// ProviderError is a fault of the provider or the bridge, which hits all sandboxes. Package blame has its verdict.
type ProviderError struct{ error }

func (e ProviderError) Unwrap() error { return e.error }

func ofProvider(v blame.Verdict, err error) error { return blame.Mark(v, ProviderError{err}) }

var pauses = backoff.Doubling{First: 200 * time.Millisecond, Longest: 5 * time.Second}

// service is a part of the provider that can be down: the starts, or the calls of sandboxes that run. A quota stops
// only the starts. It is safe for concurrent use.
type service struct {
	name string
	// patience is how often a call is tried whose error looks like an outage, while other calls work.
	patience int
	// probe starts a sandbox that is known to be good, and calls it. It tries once.
	probe   func(context.Context) error
	probing chan struct{}

	mu sync.Mutex
	// worked is the beginning of the latest call that has succeeded.
	worked time.Time
	// down is the error with which it is down, or nil. One caller may then ask it at nextTurn.
	down     error
	turns    int
	nextTurn time.Time
}

func newService(name string, patience int, probe func(context.Context) error) *service {
	return &service{name: name, patience: patience, probe: probe, probing: make(chan struct{}, 1)}
}

// takeTurn returns nil if the caller may ask the provider, and else the error with which that is down.
func (s *service) takeTurn() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.down == nil {
		return nil
	}
	if time.Now().Before(s.nextTurn) {
		return s.down
	}
	s.turns++
	s.nextTurn = time.Now().Add(pauses.Delay(s.turns, 0))
	return nil
}

func (s *service) markDown(err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.down == nil {
		s.turns = 0
		s.nextTurn = time.Now().Add(pauses.First)
	}
	s.down = ofProvider(blame.Gone, fmt.Errorf("%s: %v", s.name, err))
	return s.down
}

func (s *service) markWorking(began time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.down = nil
	if began.After(s.worked) {
		s.worked = began
	}
}

func (s *service) state() (worked time.Time, down error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.worked, s.down
}

// proveWorking returns nil if a call that began after a failure has succeeded. If there is none, it makes one.
func (s *service) proveWorking(ctx context.Context, failed time.Time, why error) error {
	_, downBefore := s.state()
	select {
	case s.probing <- struct{}{}:
		defer func() { <-s.probing }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	worked, down := s.state()
	if worked.After(failed) {
		return nil
	}
	if down != nil && down != downBefore {
		return down // the probe of another caller has just failed
	}
	began := time.Now()
	err := s.probe(ctx)
	if _, ok := errors.AsType[*failure](err); ok {
		return s.markDown(why)
	}
	if err == nil {
		s.markWorking(began)
	}
	return err
}

// usualTries is how often any other call is tried.
const usualTries = 3

// startWait is how long an outage is waited for before the job runs, when run.outage_wait does not apply yet.
const startWait = time.Minute

// persist calls try until it succeeds, and waits while the provider is down. It returns a [failure] only if that is
// the fault of this one sandbox or image. try must do no harm if it is repeated.
func (s *service) persist(ctx context.Context, try func() error) error {
	if !blame.InJob(ctx) {
		ctx = blame.WithOutageWait(ctx, &blame.OutageWait{Limit: startWait})
	}
	for {
		began := time.Now()
		err := blame.Await(ctx, func() error {
			if err := s.takeTurn(); err != nil {
				return err
			}
			return s.tryWhileWorking(ctx, try)
		})
		// Under a quota, others can take each place that gets free. That is no outage, so this caller waits on.
		worked, _ := s.state()
		if !errors.Is(err, blame.ErrStillGone) || !worked.After(began) {
			return err
		}
	}
}

func (s *service) tryWhileWorking(ctx context.Context, try func() error) error {
	for tries := 1; ; tries++ {
		began := time.Now()
		err := try()
		if err == nil {
			s.markWorking(began)
		}
		f, ok := errors.AsType[*failure](err)
		if !ok {
			return err
		}
		failed := time.Now()
		most := usualTries
		switch f.cause {
		case limited:
			return s.markDown(f)
		case ofJob:
			return ofProvider(blame.Job, fmt.Errorf("%s: %v", s.name, f))
		case unsupported:
			return f
		case notBuilt:
			if tries > 1 {
				return f
			}
		case likelyOutage:
			most = s.patience
		}
		if err := pauses.Wait(ctx, tries-1, 0); err != nil {
			return err
		}
		// The provider must work both before and after the last try. Otherwise a short outage could fail all tries,
		// and end just before the proof.
		if tries == 2 || tries >= most {
			if err := s.proveWorking(ctx, failed, f); err != nil {
				return err
			}
		}
		if tries >= most {
			return f
		}
	}
}
