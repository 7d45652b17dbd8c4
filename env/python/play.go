package python

import (
	"context"
	"fmt"
	"slices"

	"focus/env"
	"focus/internal/fault/notice"
	"focus/internal/turn/opening"
	"focus/rollout"
)

// Reset implements [env.Env].
func (w *World) Reset(ctx context.Context, task rollout.Task) (env.Start, error) {
	start, err := w.rules.Reset(ctx, task)
	if err != nil {
		return env.Start{}, err
	}
	episode := start.Session.State.(env.Episode[*session])
	start.Session.State = state{episode}
	// The rules put the row's system message in place of a lone one, which can have the first observation.
	if first := episode.State.first; len(first) > 0 && opening.OnlySystem(task.Messages) {
		start.Messages = slices.Clip(first)
	}
	episode.State.first = nil
	start.Tools = episode.State.namedSince(w.usual)
	return start, nil
}

// open starts a session in a worker.
func (w *World) open(ctx context.Context, task rollout.Task) (*session, []rollout.Message, error) {
	s := &session{world: w, name: w.host.name("s"), task: task, tools: w.usual}
	s.lateReaders = w.host.sessions.lateReaders()
	s.home, s.splittable = w.homeOfNew(s)
	a, err := s.play(ctx, s.frameOf(&event{op: "open"}))
	if err == nil {
		s.first, err = w.firstMessages(task, a)
	}
	if err != nil {
		s.send(frame{Op: "close"}) // the worker may have opened it after the caller gave up
		return nil, nil, err
	}
	w.host.sessions.add(s)
	w.warnOfGuesses(notice.EnvConvention, a.Guesses)
	return s, s.first, nil
}

func (w *World) stateOf(s env.Session) (state, error) {
	st, ok := s.State.(state)
	if !ok {
		return state{}, fmt.Errorf("%s: the session's state is a %T, which another environment made", w.cfg.Path, s.State)
	}
	return st, nil
}

// Step implements [env.Env].
func (w *World) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	return w.apply(ctx, s, a, w.relayed(w.rules.Step))
}

// Finish implements [env.Env].
func (w *World) Finish(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	return w.apply(ctx, s, a, w.relayed(w.rules.Finish))
}

type apply func(context.Context, env.Session, rollout.Action) (env.Session, *rollout.Transition, error)

func (w *World) apply(ctx context.Context, s env.Session, a rollout.Action, f apply) (env.Session, *rollout.Transition, error) {
	st, err := w.stateOf(s)
	if err != nil {
		return s, nil, err
	}
	in := st.Episode.State
	in.note, in.blamed = nil, nil
	if err := in.ready(ctx); err != nil { // here it does not use up limits.episode_time
		return s, nil, err
	}
	tools := in.tools
	next, tr, err := f(ctx, env.Session{State: st.Episode}, a)
	if err != nil {
		return s, nil, err
	}
	tr.Tools = in.namedSince(tools)
	if tr.Failure == nil || in.note != nil && in.note.Class == rollout.FailureTask {
		tr.Failure = in.note
	}
	if tr.Done && !in.over {
		// A limit ended the episode, not the environment.
		tr.Outcome, err = in.outcome(ctx)
		tr.Metrics = tr.Metrics.With(in.outcomeMetrics)
		if e, ok := broken(err); ok {
			tr.Outcome, err = in.broke(ctx, e).Outcome, nil
			tr.Failure = in.note
		}
		if err != nil {
			return s, nil, err
		}
	}
	tr.Session, tr.MistakeTurn = in.name, in.blamed
	tr.Broke = in.broken
	tr.ReplayedCalls = in.replayed
	in.replayed = 0
	return env.Session{State: state{next.State.(env.Episode[*session])}}, tr, nil
}

// score returns the score of an episode that ended without an answer.
func (w *World) score(ctx context.Context, s env.Session) (*float64, error) {
	st, err := w.stateOf(s)
	if err != nil || st.Over {
		return nil, err
	}
	in := st.Episode.State
	in.blamed = nil
	outcome, err := in.outcome(ctx)
	if e, ok := broken(err); ok {
		return in.broke(ctx, e).Outcome, nil
	}
	return outcome, err
}

// scoreFailure returns the error for which the last score of a session is 0 or missing.
func (w *World) scoreFailure(_ context.Context, s env.Session) *rollout.Failure {
	st, err := w.stateOf(s)
	if err != nil || st.Over || !st.Episode.State.broken {
		return nil
	}
	return st.Episode.State.note
}

// mistakeTurn returns the turn that the last score of a session has named.
func (w *World) mistakeTurn(_ context.Context, s env.Session) *int {
	st, err := w.stateOf(s)
	if err != nil || st.Over {
		return nil
	}
	return st.Episode.State.blamed
}

// metrics returns the numbers beside the last score of a session.
func (w *World) metrics(_ context.Context, s env.Session) rollout.Metrics {
	st, err := w.stateOf(s)
	if err != nil || st.Over {
		return nil
	}
	return st.Episode.State.outcomeMetrics
}

var _ env.Env = (*World)(nil)
