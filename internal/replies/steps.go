package replies

import (
	"context"
	"slices"

	"github.com/goccy/go-json"

	"focus/env"
	"focus/internal/base/secret"
	"focus/rollout"
)

// Steps are the answers of the environment in one expansion. If the expansion ended in an earlier
// life, they come from the log, and the environment is not asked. One goroutine uses them.
type Steps struct {
	log  *Log
	name name
	// old are the answers of an earlier life, and next is the one that comes next.
	old  []answer
	next int
	// fresh are the answers of this life. Some cannot be logged.
	fresh    []answer
	unlogged bool
}

type stepsKey struct{}

// Steps returns the answers of the expansion that plays a branch. An environment of [PlayOnce] uses
// them when it gets the returned context.
func (l *Log) Steps(ctx context.Context, task rollout.TaskID, branch string) (context.Context, *Steps) {
	s := &Steps{log: l, name: name{taskHash(string(task)), short([]byte("e" + branch))}}
	if _, payload, ok := l.get(s.name, kindSteps); ok && json.Unmarshal(payload, &s.old) != nil {
		s.old = nil
	}
	return context.WithValue(ctx, stepsKey{}, s), s
}

// drop removes an entry, so that it answers nothing.
func (l *Log) drop(n name) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.index[n.task], n.request)
}

// Finish writes the answers to the log at once. Call it when the expansion has ended well and nobody
// needs its session any more.
func (s *Steps) Finish() {
	if len(s.fresh) == 0 || s.unlogged {
		return
	}
	payload, err := json.Marshal(s.fresh)
	if err != nil {
		return // only a broken environment gives what JSON does not have, and it is then played again
	}
	s.log.add(kindSteps, s.name, payload)
	s.log.mu.Lock()
	defer s.log.mu.Unlock()
	s.log.flush()
}

// PlayOnce returns e with the log of replies: see [env.Abilities].PlayOnce.
func PlayOnce(e env.Env) env.Env { return playOnce{e} }

type playOnce struct{ env.Env }

func (e playOnce) Reset(ctx context.Context, task rollout.Task) (env.Start, error) {
	s, tr, err := answered(ctx, "reset", nil, env.Session{}, func() (env.Session, *rollout.Transition, error) {
		start, err := e.Env.Reset(ctx, task)
		return start.Session, &rollout.Transition{Observations: start.Messages}, err
	})
	if err != nil {
		return env.Start{}, err
	}
	return env.Start{Session: s, Messages: tr.Observations}, nil
}

func (e playOnce) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	return answered(ctx, "step", a, s, func() (env.Session, *rollout.Transition, error) { return e.Env.Step(ctx, s, a) })
}

func (e playOnce) Finish(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	return answered(ctx, "finish", a, s, func() (env.Session, *rollout.Transition, error) { return e.Env.Finish(ctx, s, a) })
}

func (e playOnce) Abilities() env.Abilities {
	can := e.Env.Abilities()
	if fork := can.Fork; fork != nil {
		can.Fork = func(ctx context.Context, s env.Session) (env.Session, error) {
			forked, _, err := answered(ctx, "fork", nil, env.Session{}, func() (env.Session, *rollout.Transition, error) {
				forked, err := fork(ctx, s)
				return forked, &rollout.Transition{}, err
			})
			return forked, err
		}
	}
	if score := can.Score; score != nil {
		can.Score = func(ctx context.Context, s env.Session) (*float64, error) {
			_, tr, err := answered(ctx, "score", nil, s, func() (env.Session, *rollout.Transition, error) {
				outcome, err := score(ctx, s)
				return s, &rollout.Transition{Outcome: outcome}, err
			})
			if err != nil {
				return nil, err
			}
			return tr.Outcome, nil
		}
	}
	return can
}

// answered returns the next answer from the log, or calls the environment and keeps its answer.
func answered(ctx context.Context, what string, a rollout.Action, at env.Session, call func() (env.Session, *rollout.Transition, error)) (env.Session, *rollout.Transition, error) {
	s, ok := ctx.Value(stepsKey{}).(*Steps)
	if !ok {
		return call()
	}
	asked, unlogged := json.Marshal([]any{what, a})
	question := short(asked)
	if s.old != nil {
		if s.next >= len(s.old) || s.old[s.next].Question != question {
			s.log.drop(s.name)
			return at, nil, errOtherAction{}
		}
		s.next++
		next, tr := s.old[s.next-1].read(a, at.Workspace)
		return next, tr, nil
	}
	next, tr, err := call()
	if err != nil {
		return next, tr, err
	}
	// A fold can write to a store, and the log does not have its content.
	_, store := next.Workspace.(env.Store)
	s.unlogged = s.unlogged || store || unlogged != nil
	logged := answerOf(question, next, tr)
	logged.Failure = secret.Of(ctx).Failure(logged.Failure)
	s.fresh = append(s.fresh, logged)
	return next, tr, nil
}

// errOtherAction ends an expansion that does not go as it did in an earlier life. It is then played
// from its start with the environment.
type errOtherAction struct{}

func (errOtherAction) Error() string {
	return "the rollout does something else than before the run was resumed, so the log has no answer of the environment"
}

// Innocent says that the expansion is played again, and that this is not one of its retries.
func (errOtherAction) Innocent() bool { return true }

// answer is one answer of the environment. The first messages of a session are observations too.
type answer struct {
	// Question is the hash of what was asked.
	Question     uint64             `json:"question"`
	Observations []message          `json:"observations,omitempty"`
	Reward       *float64           `json:"reward,omitempty"`
	Outcome      *float64           `json:"outcome,omitempty"`
	Done         bool               `json:"done,omitempty"`
	Stop         rollout.StopReason `json:"stop,omitempty"`
	ToolCalls    int                `json:"tool_calls,omitempty"`
	Failure      *rollout.Failure   `json:"failure,omitempty"`
	Budget       env.RoundBudget    `json:"budget,omitzero"`
}

// message is a message with the exact bytes of its arguments, because JSON changes their spaces.
type message struct {
	rollout.Message
	Arguments [][]byte `json:"arguments,omitempty"`
}

func answerOf(question uint64, next env.Session, tr *rollout.Transition) answer {
	out := answer{
		Question: question, Reward: tr.Reward, Outcome: tr.Outcome, Done: tr.Done, Stop: tr.Stop, ToolCalls: tr.ToolCalls, Failure: tr.Failure,
	}
	for _, m := range tr.Observations {
		logged := message{Message: m}
		for _, c := range m.ToolCalls {
			logged.Arguments = append(logged.Arguments, c.Arguments)
		}
		out.Observations = append(out.Observations, logged)
	}
	if c, ok := next.State.(env.Counters); ok {
		out.Budget.Remaining, _ = c.Counter(env.CallsRemaining)
		out.Budget.Max, _ = c.Counter(env.CallsMax)
	}
	return out
}

// read returns the answer as the environment gave it, with a session that has only counters.
func (a answer) read(action rollout.Action, ws rollout.Workspace) (env.Session, *rollout.Transition) {
	tr := &rollout.Transition{
		Action: action, Reward: a.Reward, Outcome: a.Outcome, Done: a.Done, Stop: a.Stop, ToolCalls: a.ToolCalls, Failure: a.Failure,
	}
	for _, m := range a.Observations {
		out := m.Message
		out.ToolCalls = slices.Clone(out.ToolCalls)
		for i := range out.ToolCalls {
			out.ToolCalls[i].Arguments = m.Arguments[i]
		}
		tr.Observations = append(tr.Observations, out)
	}
	return env.Session{State: env.Episode[struct{}]{Budget: a.Budget, Over: a.Done}, Workspace: ws}, tr
}
