package replies

import (
	"context"
	"math/rand/v2"

	"github.com/goccy/go-json"

	"focus/internal/secret"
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
	// after names the play of the parent that this expansion continues.
	after uint64
}

type stepsKey struct{}

// Steps returns the answers of the expansion that plays a branch from the start of its task.
// [Answer] uses them when it gets the returned context.
func (l *Log) Steps(ctx context.Context, task rollout.TaskID, branch string) (context.Context, *Steps) {
	s := &Steps{log: l, name: stepsName(task, branch)}
	s.old = l.answers(s.name)
	return context.WithValue(ctx, stepsKey{}, s), s
}

// StepsAfter is [Log.Steps] for a branch that continues a checkpoint of the branch parent. Logged
// answers count only if they continued the very play of the parent that is in the log. Equal prompts
// would prove nothing, because two plays can differ in what the model does not see.
func (l *Log) StepsAfter(ctx context.Context, task rollout.TaskID, branch, parent string) (context.Context, *Steps) {
	ctx, s := l.Steps(ctx, task, branch)
	if before := l.answers(stepsName(task, parent)); before != nil {
		s.after = before[0].Play
	} else {
		s.unlogged = true // a later life plays the parent again
	}
	if s.unlogged || s.old == nil || s.old[0].After != s.after {
		s.old = nil
		l.drop(s.name) // so that the branches of this one do not take it for their history
	}
	return ctx, s
}

func stepsName(task rollout.TaskID, branch string) name {
	return name{taskHash(string(task)), short([]byte("e" + branch))}
}

// answers returns the logged answers of an expansion, or nil.
func (l *Log) answers(n name) (all []answer) {
	if _, payload, ok := l.get(n, kindSteps); !ok || json.Unmarshal(payload, &all) != nil || len(all) == 0 {
		return nil
	}
	return all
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
	s.fresh[0].Play, s.fresh[0].After = rand.Uint64(), s.after
	payload, err := json.Marshal(s.fresh)
	if err != nil {
		return // only a broken environment gives what JSON does not have, and it is then played again
	}
	s.log.add(kindSteps, s.name, payload)
	s.log.mu.Lock()
	defer s.log.mu.Unlock()
	s.log.flush()
}

// Step is what an environment has answered. Unlogged says that it has a state which the log cannot keep.
type Step struct {
	Transition *rollout.Transition
	Budget     Budget
	Unlogged   bool
}

// Budget has the counters of a session.
type Budget struct {
	Remaining int `json:"calls_remaining"`
	Max       int `json:"calls_max"`
}

// Answer returns the next answer of the [Steps] of ctx, or calls the environment and keeps its answer.
func Answer(ctx context.Context, what string, a rollout.Action, call func() (Step, error)) (Step, error) {
	s, ok := ctx.Value(stepsKey{}).(*Steps)
	if !ok {
		return call()
	}
	asked, unlogged := json.Marshal([]any{what, a})
	question := short(asked)
	if s.old != nil {
		if s.next >= len(s.old) || s.old[s.next].Question != question {
			s.log.drop(s.name)
			return Step{}, errOtherAction{}
		}
		s.next++
		return s.old[s.next-1].read(a), nil
	}
	step, err := call()
	if err != nil {
		return step, err
	}
	s.unlogged = s.unlogged || step.Unlogged || unlogged != nil
	logged := answerOf(question, step)
	logged.Failure = secret.Of(ctx).Failure(logged.Failure)
	s.fresh = append(s.fresh, logged)
	return step, nil
}

// errOtherAction ends an expansion that does not go as it did in an earlier life. It is then played
// from its start with the environment.
type errOtherAction struct{}

func (errOtherAction) Error() string {
	return "the rollout does something else than before the run was resumed, so the log has no answer of the environment"
}

// Innocent says that the expansion is played again, and that this is not one of its retries.
func (errOtherAction) Innocent() bool { return true }
