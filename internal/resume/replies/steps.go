package replies

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"

	"github.com/goccy/go-json"

	"focus/internal/fault/secret"
	"focus/rollout"
)

// Steps are the answers of the environment in one expansion, which are one entry of its [Answers]. If the
// expansion ended in an earlier life, they come from the log, and the environment is not asked. One goroutine
// uses them.
type Steps struct {
	answers *Answers
	key     Key
	// old are the answers of an earlier life, and next is the one that comes next.
	old  []answer
	next int
	// fresh are the answers of this life. Some cannot be logged.
	fresh    []answer
	unlogged bool
	// parent names the expansion that this one continues, and after its play.
	parent string
	after  uint64
	// turns is the number of turns before it.
	turns int
	// asking says that a call of the environment is under way.
	asking bool
}

// RecordSteps makes the log keep the steps of an expansion that starts its task. name tells the expansion from
// the others of the task.
func (a *Answers) RecordSteps(name string) *Steps {
	s := &Steps{answers: a, key: stepsKey(name)}
	s.old = a.fromReset(a.loggedSteps(name))
	if s.old == nil || !a.attachAll(s.old) {
		s.old = nil
		a.Drop(s.key) // so that the branches of this one do not take it for their history
	}
	a.steps = s
	return s
}

// RecordStepsAfter is [Answers.RecordSteps] for a branch that continues a checkpoint of the expansion parent. Logged
// answers count only if they continued the very play of the parent that is in the log. Equal prompts
// would prove nothing, because two plays can differ in what the model does not see. They must also follow as many
// turns: a search that decides otherwise in this life can give the name to a branch from another checkpoint.
func (a *Answers) RecordStepsAfter(name, parent string, turns int) *Steps {
	s := a.RecordSteps(name)
	s.parent = parent
	s.turns = turns
	if before := a.loggedSteps(parent); before != nil {
		s.after = before[0].Play
	} else {
		s.unlogged = true // a later life plays the parent again
	}
	if s.unlogged || s.old == nil || s.old[0].After != s.after || cmp.Or(s.old[0].Turns, turns) != turns {
		s.old = nil
		a.Drop(s.key) // so that the branches of this one do not take it for their history
	}
	return s
}

// Steps returns nil unless the log keeps the steps of the expansion.
func (a *Answers) Steps() *Steps {
	if a == nil {
		return nil
	}
	return a.steps
}

// loggedSteps returns the logged answers of an expansion, or nil.
func (a *Answers) loggedSteps(name string) (all []answer) {
	if !a.Get(stepsKey(name), &all) || len(all) == 0 {
		return nil
	}
	return all
}

// fromReset returns the answers of an expansion as if it had replayed: after those of the expansions whose session it
// has taken over. So a later life need not know which sessions were kept. It returns nil if the log lacks one of them.
func (a *Answers) fromReset(own []answer) []answer {
	if own == nil || own[0].Continues == "" {
		return own
	}
	var parts [][]answer
	part := own
	for part[0].Continues != "" {
		parts = append(parts, part[1:])
		parent := a.loggedSteps(part[0].Continues)
		if parent == nil || parent[0].Play != part[0].After {
			return nil
		}
		part = parent
	}
	parts = append(parts, part)
	slices.Reverse(parts)
	all := slices.Concat(parts...)
	all[0].Play, all[0].After, all[0].Turns = own[0].Play, own[0].After, own[0].Turns
	return all
}

// AreLogged reports whether the log answers in place of the environment. s can be nil.
func (s *Steps) AreLogged() bool { return s != nil && s.old != nil }

// ContinueParent says, before the first answer, that the expansion has taken over the session at the end of its
// parent. s can be nil.
func (s *Steps) ContinueParent() {
	if s != nil {
		s.fresh = append(s.fresh, answer{Continues: s.parent})
	}
}

// Finish writes the answers to the log at once. Call it when the expansion has ended well and nobody
// needs its session any more.
func (s *Steps) Finish() {
	if len(s.fresh) == 0 || s.unlogged {
		return
	}
	s.fresh[0].Play, s.fresh[0].After = rand.Uint64(), s.after
	s.fresh[0].Turns = s.turns
	s.answers.Put(s.key, s.fresh)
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

// Answer returns the next logged answer, or calls the environment and keeps its answer. If s is nil, it only calls.
func (s *Steps) Answer(ctx context.Context, what string, a rollout.Action, call func() (Step, error)) (Step, error) {
	// An environment is logged twice if a user's wrapper between the two does not pass its abilities on.
	// Each answer must still be one entry.
	if s == nil || s.asking {
		return call()
	}
	asked, unlogged := json.Marshal([]any{what, a})
	question := short(asked)
	if s.old != nil {
		if s.next >= len(s.old) || s.old[s.next].Question != question {
			s.answers.Drop(s.key)
			return Step{}, errOtherAction{}
		}
		s.next++
		return s.old[s.next-1].read(a), nil
	}
	s.asking = true
	defer func() { s.asking = false }()
	step, err := call()
	if err != nil {
		return step, err
	}
	// The caller needs the session, to close it. The next request fails for the same picture, and says why.
	unstored := s.answers.StorePictures(step.Transition.Observations...)
	s.unlogged = s.unlogged || step.Unlogged || unlogged != nil || unstored != nil
	// The error may pass, as RuntimeError("busy") does. From the log it would come again at each resume.
	if tr := step.Transition; tr.Broke && tr.Outcome == nil {
		s.unlogged = true
	}
	logged := answerOf(question, step)
	logged.Failure = secret.Of(ctx).Failure(logged.Failure)
	s.fresh = append(s.fresh, logged)
	return step, nil
}

// LastMistake returns the turn that the last answer has named as a mistake. It reports false if the caller must
// ask the environment, because there is no answer or because one is just being asked for.
func (s *Steps) LastMistake() (turn *int, known bool) {
	a, known := s.lastAnswer()
	return a.MistakeTurn, known
}

// LastMetrics is like [Steps.LastMistake], for the metrics of the last answer.
func (s *Steps) LastMetrics() (m rollout.Metrics, known bool) {
	a, known := s.lastAnswer()
	return a.Metrics, known
}

// LastFailure is like [Steps.LastMistake], for the failure of the last answer.
func (s *Steps) LastFailure() (f *rollout.Failure, known bool) {
	a, known := s.lastAnswer()
	return a.Failure, known
}

func (s *Steps) lastAnswer() (answer, bool) {
	switch {
	case s == nil || s.asking:
		return answer{}, false
	case s.next > 0:
		return s.old[s.next-1], true
	case len(s.fresh) > 0:
		return s.fresh[len(s.fresh)-1], true
	}
	return answer{}, false
}

// errOtherAction ends an expansion that does not go as it did in an earlier life. It is then played
// from its start with the environment.
type errOtherAction struct{}

func (errOtherAction) Error() string {
	return "the rollout does something else than before the run was resumed, so the log has no answer of the environment"
}

// Innocent says that the expansion is played again, and that this is not one of its retries.
func (errOtherAction) Innocent() bool { return true }
