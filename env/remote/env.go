package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"sync/atomic"

	"focus/env"
	"focus/env/internal/timelimit"
	"focus/internal/config/defaults"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/resume/replay"
	"focus/internal/turn/content"
	"focus/rollout"
)

// Protocol is a way to speak to servers.
type Protocol struct {
	// Name is used in error messages.
	Name string
	// Key is the key of the configuration that names the server: url or command.
	Key string
	// Probe connects once, before anything is played. It returns what the server can do;
	// [Env] adds what it does itself.
	Probe func(ctx context.Context) (env.Abilities, error)
	// Open begins the session of a rollout. It returns [ErrFull] if the server has no free
	// session now.
	Open func(ctx context.Context, task rollout.Task) (*Session, error)
	// Final lists the tools that give the answer. A call of one ends the rollout.
	Final []string
	// End ends a session that another process opened, and gets its [Session].Lease. It is nil if no
	// session outlives its connection.
	End func(ctx context.Context, lease []byte) error
	// HTTP is the client of the protocol; nil if it has none. [Env] closes its idle connections.
	HTTP *http.Client
}

// Env is an environment behind a server.
type Env struct {
	protocol   Protocol
	cfg        Config
	replayRule replay.Rule
	// free has one entry for each session that may still be opened; nil if there is no limit.
	free  chan struct{}
	lists lists
	// requests limits the time of everything but tool calls.
	requests timelimit.Gate
	// ledger decides who has caused a status such as 500 behind a tool.
	ledger blame.Ledger
	// sessions is the number of open sessions.
	sessions atomic.Int64
	capacity capacity
	warnings notice.Channel
	// checkPictures is nil until [env.Abilities].UsePictures is called.
	checkPictures func(context.Context) error
	// dir is the folder of open sessions. It is empty if the run has none.
	dir string
	// can is complete after the probe.
	can env.Abilities
}

// New returns an environment. It connects to nothing yet. The configuration must be valid.
func New(p Protocol, c Config) *Env {
	e := &Env{protocol: p, cfg: defaults.Fill(c)}
	if c.Ignore != "" {
		e.replayRule = replay.Ignoring(regexp.MustCompile(c.Ignore))
	}
	if c.Sessions > 0 {
		e.free = make(chan struct{}, c.Sessions)
		for range c.Sessions {
			e.free <- struct{}{}
		}
	}
	return e
}

// Abilities implements [env.Env].
func (e *Env) Abilities() env.Abilities {
	a := e.can
	a.Probe, a.ObservationHash, a.Score, a.Warnings, a.Close = e.probe, e.hash, e.score, e.warnings.Texts, e.close
	a.Notices = e.warnings.All
	if e.protocol.End != nil {
		a.Leases = e.leases
	}
	a.PlayOnce = *e.cfg.PlayOnce
	a.MaxSessions = e.maxSessions
	a.UsePictures = e.usePictures
	return a
}

func (e *Env) close() error {
	if e.dir != "" {
		_ = os.Remove(e.dir) // it stays if a session is still open
	}
	if e.protocol.HTTP != nil {
		e.protocol.HTTP.CloseIdleConnections()
	}
	return nil
}

func (e *Env) probe(ctx context.Context) error {
	var can env.Abilities
	err := e.whenFree(ctx, func(ctx context.Context) (err error) {
		can, err = e.protocol.Probe(ctx)
		return err
	})
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" {
		return fmt.Errorf("%s: the server does not answer: start it first, or correct the address (%w)", e.protocol.Key, dial)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", e.protocol.Key, err)
	}
	// A schema that cannot be read is found here and not in the first rollout.
	if _, err := e.lists.get(e.protocol, can.Tools, e.cfg.Limits); err != nil {
		return err
	}
	e.can = can
	return nil
}

// Reset begins a session. It waits until the server has a free one.
func (e *Env) Reset(ctx context.Context, task rollout.Task) (env.Start, error) {
	if err := ctx.Err(); err != nil {
		return env.Start{}, err
	}
	release, err := e.acquire(ctx)
	if err != nil {
		return env.Start{}, err
	}
	s, err := e.open(ctx, task)
	if err != nil {
		release()
		return env.Start{}, fmt.Errorf("%s: start a session: %w", e.protocol.Name, err)
	}
	ended := e.lease(s)
	h := &held{Session: s, release: func() {
		ended()
		e.sessions.Add(-1)
		release()
	}}
	if h.tools, err = e.lists.get(e.protocol, s.Tools, e.cfg.Limits); err != nil {
		return env.Start{}, errors.Join(err, h.Close())
	}
	first := &rollout.Transition{Observations: slices.Clone(s.Messages)}
	if err := e.showPictures(ctx, first); err != nil {
		return env.Start{}, errors.Join(err, h.Close())
	}
	state := env.Episode[struct{}]{Budget: env.NewRoundBudget(e.cfg.Limits.RoundCalls)}
	return env.Start{Session: env.Session{State: state, Workspace: h}, Messages: first.Observations}, nil
}

// acquire waits until another session may be opened.
func (e *Env) acquire(ctx context.Context) (release func(), err error) {
	if e.free == nil {
		return func() {}, nil
	}
	select {
	case <-e.free:
		return func() { e.free <- struct{}{} }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// open begins a session.
func (e *Env) open(ctx context.Context, task rollout.Task) (s *Session, err error) {
	err = e.whenFree(ctx, func(ctx context.Context) error {
		s, err = e.protocol.Open(ctx, task)
		return err
	})
	if err == nil {
		open := e.sessions.Add(1)
		e.capacity.reached(int(open))
	}
	return s, err
}

// Step applies an action.
func (e *Env) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	return e.apply(ctx, s, a, (*tools).Step)
}

// Finish applies the reply to the final instruction.
func (e *Env) Finish(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	return e.apply(ctx, s, a, (*tools).Finish)
}

type stepper func(*tools, context.Context, env.Session, rollout.Action) (env.Session, *rollout.Transition, error)

func (e *Env) apply(ctx context.Context, s env.Session, a rollout.Action, step stepper) (env.Session, *rollout.Transition, error) {
	h, err := e.held(s)
	if err != nil {
		return s, nil, err
	}
	ctx = withStep(ctx, stepOf{env: e, action: a})
	next, tr, err := step(h.tools, ctx, s, a)
	if err != nil {
		return s, nil, h.lost(ctx, err)
	}
	if err := h.frozen(ctx, tr); err != nil {
		return s, nil, err
	}
	if e.replyTookTooLong(next, tr) {
		detail := e.protocol.Name + ": the step for a reply took longer than env.limits.call_time. Raise it, or set env.exceptions to show if the model can cause this"
		failure := &rollout.Failure{Class: rollout.FailureTask, Cause: "env_time_limit", Detail: detail}
		return next, &rollout.Transition{Action: a, Done: true, Stop: rollout.StopTimeLimit, Failure: failure, Broke: true}, nil
	}
	if err := e.showPictures(ctx, tr); err != nil {
		return s, nil, err
	}
	h.record(tr, content.SampledIn(ctx))
	if tr.Done && tr.Outcome == nil && !tr.Broke {
		if tr.Outcome, err = e.outcome(ctx, h); err != nil {
			return s, nil, err
		}
	}
	return next, tr, nil
}

// replyTookTooLong reports whether the server's step has reached its time limit on a reply without a call. As with
// an exception, nobody knows whether the reply is the cause or a slow service, unless the job says so.
func (e *Env) replyTookTooLong(next env.Session, tr *rollout.Transition) bool {
	ep, _ := next.State.(env.Episode[struct{}])
	limit := e.cfg.Limits.EpisodeTime
	episodeIsOver := limit > 0 && ep.ToolTime >= limit
	return tr.Stop == rollout.StopTimeLimit && tr.ToolCalls == 0 && !episodeIsOver && e.cfg.Exceptions != "show"
}

// score returns the outcome of a rollout that the agent ended.
func (e *Env) score(ctx context.Context, s env.Session) (*float64, error) {
	h, err := e.held(s)
	if err != nil {
		return nil, err
	}
	if ep, ok := s.State.(env.Episode[struct{}]); ok && ep.Over {
		return nil, nil
	}
	return e.outcome(ctx, h)
}

func (e *Env) outcome(ctx context.Context, h *held) (score *float64, err error) {
	if h.Score == nil {
		return nil, nil
	}
	call := timelimit.Call{Tool: "score"}
	for _, m := range h.completion {
		call.Input = append(call.Input, content.Comparable(m)...)
	}
	err = e.request(ctx, call, func(ctx context.Context) error {
		score, err = h.Score(content.WithSampled(ctx, h.sampled), h.completion)
		return err
	})
	return score, h.lost(ctx, err)
}

func (e *Env) held(s env.Session) (*held, error) {
	h, ok := s.Workspace.(*held)
	if !ok {
		return nil, fmt.Errorf("%s: the session's workspace is a %T, which another environment made", e.protocol.Name, s.Workspace)
	}
	return h, nil
}

// hash leaves out the text that may differ between two equal sessions.
func (e *Env) hash(t *rollout.Transition) string {
	return env.HashObservations(e.replayRule.StripObservations(t))
}

// Reward reads a reward as servers send it: a number or a boolean. Null is no reward, and
// so is NaN.
func Reward(raw json.RawMessage) *float64 {
	var v any
	if json.Unmarshal(raw, &v) != nil {
		return nil
	}
	switch v := v.(type) {
	case float64:
		return &v
	case bool:
		var n float64
		if v {
			n = 1
		}
		return &n
	}
	return nil
}

var _ env.Env = (*Env)(nil)
