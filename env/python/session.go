package python

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"sync/atomic"
	"time"

	"focus/env"
	"focus/env/internal/timelimit"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/internal/turn/content"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// session is the session of a rollout in a worker.
type session struct {
	world *World
	name  string
	task  rollout.Task
	// home is the worker that has it. The session is lost when the life of home changes.
	home *slot
	// splittable says that env.split_groups could have given it another home.
	splittable bool
	// life is 0 while no worker has an object for the session.
	life atomic.Int64
	// named says that a frame has had its name. A branch point that only holds a history needs no frame to close it.
	named atomic.Bool
	// first has the opening until [World.Reset] takes it.
	first []rollout.Message
	// tools are those that it offers now.
	tools *toolList
	// past is the last event of its history.
	past *event
	// replayed counts the steps that it has repeated since its last transition.
	replayed int
	// over says that the episode has ended, so rewards may read the session.
	over bool
	// note is a mistake of the model in the present step, or a tool that raised.
	note *rollout.Failure
	// results are the messages of the last step, if that has answered all calls of a reply.
	results []rollout.Message
	// broken says that the user's step or get_reward has failed, as note describes. No reward reads such a session.
	broken bool
	// blamed is the turn that the environment has named in the present step.
	blamed *int
	// outcomeMetrics are the numbers beside the last result of [session.outcome].
	outcomeMetrics rollout.Metrics

	// timing describes its last step for the ledger.
	timing blame.Call

	// lateReaders are the late readers that were known when it was opened, or its original if it is a copy.
	lateReaders []*scorer
	// closed and reads belong to [sessions].
	closed bool
	reads  int
}

// state is the State of an [env.Session].
type state struct{ env.Episode[*session] }

// WithCounter implements [env.Counters].
func (s state) WithCounter(name string, value int) any {
	return state{s.Episode.WithCounter(name, value).(env.Episode[*session])}
}

// SessionName returns the name by which a reward reads the session.
func (s state) SessionName() string { return s.State.name }

// Close ends the session in the worker. It does not wait for that.
func (s state) Close() error {
	s.State.world.host.sessions.close(s.State)
	return nil
}

// ask sends a frame about the session to its worker. It decodes the answer into out.
func (s *session) ask(ctx context.Context, f frame, out any) error {
	w := s.world
	if f.Session == "" {
		f.Session = s.name
	}
	s.named.Store(true)
	c, err := w.call(f, w.limit, rowOf(s.task))
	if err != nil {
		return err
	}
	c.home, c.life = s.home, int(s.life.Load())
	c.splittable = s.splittable
	c.model = func() blame.Model { return s.model(f) }
	c.repeat = func() []frame { return append(s.frames(), f) }
	input := w.fn + " " + string(s.task.ID) + " " + f.Op + " " + text(f.Text) + " " + called(f.Call)
	if f.Op == "open" || f.Op == "step" {
		c.deadly = input
	}
	timed := timelimit.Call{Tool: f.Op}
	if f.Call != nil {
		timed.Tool += " " + f.Call.Name
	}
	if c.together {
		timed.Input = []byte(input)
	}
	sent := time.Now()
	err = w.do(ctx, c, timed, out)
	if f.Op == "step" {
		s.timing = blame.Call{Tool: timed.Tool, Services: c.services, Began: sent, Ended: time.Now()}
		// A call that runs alone has waited behind the other calls of its worker.
		if !c.together && ctx.Err() == nil && !c.ended.IsZero() {
			s.timing.Began, s.timing.Ended = c.began, c.ended
		}
	}
	if err != nil {
		return err
	}
	s.life.CompareAndSwap(0, int64(c.life))
	return nil
}

// frames returns the frames that bring a new session to the state of s.
func (s *session) frames() (all []frame) {
	for _, e := range s.past.events() {
		f := s.frameOf(e)
		f.Session = s.name
		all = append(all, f)
	}
	return all
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func called(c *toolCall) string {
	if c == nil {
		return ""
	}
	return c.Name + string(c.Arguments)
}

// stepped is the answer to a step.
type stepped struct {
	// Written are the messages as the worker wrote them. [session.answer] makes Messages of them.
	Written  []message         `json:"messages"`
	Messages []rollout.Message `json:"-"`
	// badPicture says why a picture that the model has asked for cannot be shown.
	badPicture      string
	Done            bool
	Reward, Outcome *float64
	Refused         bool
	Broke           *workerError
	// LateScore says that get_reward reached the time limit after a tool had ended the episode.
	LateScore bool `json:"late_score"`
	// ReturnedNone says that get_reward was called, and has returned None.
	ReturnedNone bool            `json:"returned_none"`
	MistakeTurn  json.RawMessage `json:"mistake_turn"`
	Metrics      rollout.Metrics
	// Tools is nil unless the session has other tools from now on. Unchecked names those of them that check their
	// arguments themselves.
	Tools     *[]rollout.ToolSchema
	Unchecked []string
	// Guesses are new warnings about what the class leaves undeclared.
	Guesses []string
	// Replay says why the session cannot go on as a copy, or with one. Then nothing else is set.
	Replay string
}

// step plays an action and returns its effect.
func (s *session) step(ctx context.Context, f frame) (env.Effect[*session], error) {
	f.Op = "step"
	a, err := s.play(ctx, f)
	if err != nil {
		return env.Effect[*session]{}, err
	}
	if a.LateScore {
		return s.broke(ctx, &Error{part: "env", kind: kindLimit, line: s.world.cfg.Path, text: "get_reward took over " + s.world.limit.String()}), nil
	}
	s.world.noteRewards(a)
	s.world.warnOfGuesses(notice.EnvConvention, a.Guesses)
	if s.world.loaded.RelaysReply && f.Call != nil {
		s.results, a.Messages = a.Messages, nil
	}
	said := content.Join(a.Messages, "\n\n")
	if a.Broke != nil { // the error of an HTTP library can have a URL with the key of the tool
		said = content.MapText(said, secret.Of(ctx).Hide)
	}
	switch {
	case a.Broke != nil:
		s.note = &rollout.Failure{Class: rollout.FailureVisible, Cause: causeToolRaised, Detail: secret.Of(ctx).Scrub(a.Broke.read().Error())}
		// An exception that names a mistake was raised on purpose, and needs no warning.
		if a.MistakeTurn == nil {
			s.world.warn(notice.ToolError, "raised "+a.Broke.Type, "a tool raised an error, which the model reads as its own mistake. If it means that a service is down, name its type in outages.add. The first error of this type: %s", a.Broke.read().brief(ctx))
		}
	case a.Refused:
		s.note = &rollout.Failure{Class: rollout.FailureVisible, Cause: env.CauseRefused, Detail: said.Content}
	case a.badPicture != "":
		s.note = &rollout.Failure{Class: rollout.FailureVisible, Cause: env.CauseBadPicture, Detail: a.badPicture}
		s.world.warn(notice.ToolError, "picture", "a tool returned an image that cannot be shown, which the model reads as its own mistake. The first one: %s", a.badPicture)
	}
	s.over, s.blamed = s.over || a.Done, cmp.Or(s.blamed, scoring.MistakeTurn(a.MistakeTurn))
	return env.Effect[*session]{State: s, Reward: a.Reward, Outcome: a.Outcome, Done: a.Done}.WithContentOf(said).WithMetrics(a.Metrics), nil
}

// broke ends an episode whose environment raised an error on the model's reply. To play the
// rollout again would not help, because the reply can be the cause.
func (s *session) broke(ctx context.Context, e *Error) env.Effect[*session] {
	s.broken = true
	return s.endWithoutScore(ctx, e)
}

// endWithoutScore ends an episode that the environment cannot score after an error.
func (s *session) endWithoutScore(ctx context.Context, e *Error) env.Effect[*session] {
	s.note = &rollout.Failure{Class: rollout.FailureTask, Cause: "env_" + e.kind, Detail: secret.Of(ctx).Scrub(e.Error())}
	s.over = true
	out := env.Effect[*session]{State: s, Done: true}
	if s.world.cfg.OnError == scoring.OnErrorZero {
		out.Outcome = s.world.zero(ctx, e)
	}
	return out
}

// zero returns the score that `on_error: zero` gives for an error, and tells the user of it.
func (w *World) zero(ctx context.Context, e *Error) *float64 {
	w.warn(notice.ErrorScoredZero, "zero "+e.exception, "a rollout is scored 0 because of `on_error: zero`. The first error of this type: %s", secret.Of(ctx).Scrub(e.Error()))
	return new(float64)
}

// outcome returns the score of an episode that ends without being done.
func (s *session) outcome(ctx context.Context) (*float64, error) {
	a, err := s.play(ctx, frame{Op: "outcome"})
	s.over, s.blamed = s.over || err == nil, cmp.Or(s.blamed, scoring.MistakeTurn(a.MistakeTurn))
	s.world.noteRewards(a)
	s.outcomeMetrics = secret.Of(ctx).HideInMetrics(a.Metrics)
	return a.Outcome, ofOwnCode(err)
}

// send sends a frame that closes the session, and does not wait for it. If the worker has ended, so has the session.
func (s *session) send(f frame) {
	if !s.named.Load() {
		return
	}
	f.Session = s.name
	w := s.world
	c, err := w.call(f, w.limit, w.cfg.Path)
	if err != nil {
		return
	}
	c.home, c.life = s.home, int(s.life.Load())
	w.host.post(c, func(err error) {
		if e, ok := errors.AsType[*Error](err); ok && e.kind != kindLost {
			w.warn(notice.EnvClose, "close", "a rollout could not release what it holds: %s in %s", cmp.Or(e.exception, e.kind), cmp.Or(e.line, "close"))
		}
	})
}
