package search

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Rewind plays independent rollouts. If they fail, it goes back to just before the mistake of a failed one, and
// branches there (SPROUT, arXiv 2610.14405). The caller names the turn: see [Search.Failed].
//
// The branches are [Pick.Apart]: the failed rollout was chosen for its outcome, so it must not be in their baseline.
type Rewind struct {
	// Size is the number of independent rollouts of each task, at least 1. Default 8.
	Size int `yaml:"size"`
	// When says which groups are rewound. all_fail: those without a reward above `solved_above`.
	// any_fails: also those in which only some rollouts have failed. Default all_fail.
	When string `yaml:"when"`
	// Rewinds is the most failed rollouts of a task that are rewound. Default 1.
	Rewinds int `yaml:"rewinds"`
	// Branches is the number of new rollouts from before each mistake. It is at least 2, or 1 with
	// `until_solved`. Default 8.
	Branches int `yaml:"branches"`
	// UntilSolved rewinds again from the branch that got furthest, until one succeeds or `budget` is
	// spent. Default false.
	UntilSolved bool `yaml:"until_solved,omitempty"`
}

// These are the values of [Rewind.When].
const (
	allFail  = "all_fail"
	anyFails = "any_fails"
)

const rewindName = "rewind"

// DefaultRewind returns the default options: if all 8 rollouts of a group fail, one of them is rewound,
// and gets 8 branches.
func DefaultRewind() Rewind { return Rewind{Size: 8, When: allFail, Rewinds: 1, Branches: 8} }

// Validate reports every field out of range.
func (c Rewind) Validate() error {
	errs := []error{
		Group{c.Size}.Validate(), atLeast(map[string]bound{"rewinds": {c.Rewinds, 1}}),
		limited("rewinds × branches", c.Rewinds, c.Branches),
	}
	if c.UntilSolved {
		errs = append(errs, c.checkUntilSolved())
	} else if c.Branches < 2 {
		errs = append(errs, fmt.Errorf("branches is %d, must be at least 2, because branches are compared only with each other; with until_solved it may be 1", c.Branches))
	}
	if c.When != allFail && c.When != anyFails {
		errs = append(errs, fmt.Errorf("when is %q, must be %s or %s", c.When, allFail, anyFails))
	}
	return errors.Join(errs...)
}

func (c Rewind) checkUntilSolved() error {
	errs := []error{atLeast(map[string]bound{"branches": {c.Branches, 1}})}
	if c.Rewinds > 1 {
		errs = append(errs, fmt.Errorf("rewinds is %d, but until_solved goes on from one rollout at a time: remove rewinds", c.Rewinds))
	}
	if c.When == anyFails {
		errs = append(errs, fmt.Errorf("when is %s, but until_solved ends at the first success: remove one of them", anyFails))
	}
	return errors.Join(errs...)
}

// Strategy returns the search as two passes: the independent rollouts, and then the branches from before
// their mistakes.
func (c Rewind) Strategy() Strategy {
	return Strategy{Name: rewindName, UsualRollouts: c.Size, PlaysToEnd: true, Passes: []Pass{
		{Allocator: Roots{Count: c.Size, Keep: true}},
		{Allocator: rewinder{c, defaultSolvedAbove}},
	}}
}

// Rewinds reports whether the strategy branches before mistakes, so that the caller must name their turns; see
// [Search.Failed].
func (s Strategy) Rewinds() bool { return slices.ContainsFunc(s.Passes, Pass.rewinds) }

// RewindsUntilSolved reports whether the strategy has [Rewind.UntilSolved]. Each call of [Search.Rewind] then
// follows one of its mistakes.
func (s Strategy) RewindsUntilSolved() bool {
	return slices.ContainsFunc(s.Passes, func(p Pass) bool {
		return p.rewinds() && p.Allocator.Traits().rewind.UntilSolved
	})
}

func (p Pass) rewinds() bool { return p.Allocator != nil && p.Allocator.Traits().rewind != nil }

// rewinder is the pass of a [Rewind] that branches just before the mistakes of failed rollouts.
type rewinder struct {
	Rewind
	solvedAbove float64
}

func (rewinder) Name() string { return rewindName }

func (r rewinder) Traits() Traits { return Traits{OutcomeAdaptive: true, Inner: true, rewind: &r} }

func (r rewinder) Open(v *View) Selector {
	failed, solved := r.failed(slices.Collect(v.Tree().Leaves()))
	switch {
	case len(failed) == 0:
		return &queue{}
	case solved && r.When == allFail:
		// One rollout has solved the task, as in the rewards 0 0 1 0, so no rollout is rewound.
		return &queue{}
	case !r.UntilSolved:
		v.WaitFor(&awaitingMistakes{view: v, failed: failed, most: r.Rewinds, branches: r.Branches})
		return v.waiter
	case len(failed[0].State.Given) > 0:
		// The group has started after a prefix of a solved conversation, so a success is known already,
		// and nothing is rewound.
		return &queue{}
	}
	// The failed independent rollouts take the place of a previous round, so their mistakes decide the
	// first round of branches.
	v.rounds = &rounds{view: v, rule: r, ends: failed}
	return v.rounds
}

// failed returns the rollouts that have not solved their task, and whether another one has. They are in the order in
// which they were started, so that short ones are not preferred.
func (r rewinder) failed(ends []*Node) (failed []*Node, solved bool) {
	for _, n := range ends {
		reward, scored := n.State.Reward()
		switch {
		case !scored || n.Failure != nil || !n.State.Done():
			// A rollout without a reward is not rewound. The model has not failed if, for example, its
			// server went down.
		case reward <= r.solvedAbove:
			failed = append(failed, n)
		default:
			solved = true
		}
	}
	slices.SortFunc(failed, func(a, b *Node) int { return cmp.Compare(a.Expansion.Ticket, b.Expansion.Ticket) })
	return failed, solved
}

// awaitingMistakes is the selector of a search that waits until [Search.Rewind] names the mistakes. It picks nothing.
// After [Search.Rewind], the picks come from the selector in its field rounds, or without one from its queue.
type awaitingMistakes struct {
	queue
	failed         []*Node
	most, branches int
	rounds         *rounds
}

func (*awaitingMistakes) Waits() bool { return true }

// Failed returns the failed rollouts of a search that waits for [Search.Rewind], and the most mistakes
// that the search will use. It returns none if the search does not wait. With [Rewind.UntilSolved] it
// waits after each round of branches.
func (s *Search) Failed() (ends []*Node, most int) {
	if w, ok := s.waiter.(*awaitingMistakes); ok {
		return w.failed, w.most
	}
	return nil, 0
}

// Mistake is the turn at which a failed rollout went wrong.
type Mistake struct {
	// End is the last node of the failed rollout, as [Search.Failed] has returned it.
	End NodeID
	// Turn is the index of the reply with the mistake, from 0; see [rollout.Transition].MistakeTurn.
	Turn int
	// Note explains to a person why this turn counts as the mistake.
	Note string
}

// Rewind branches at the last branch point before each mistake. Without mistakes, the pass ends. It does
// nothing if the search does not wait.
//
// With [Rewind.UntilSolved] it follows only the latest mistake, unless most lie in turns that their rollouts
// share. While no branch gets further, every second round begins ever further before that mistake. A round
// without mistakes has got no further.
func (s *Search) Rewind(mistakes []Mistake) {
	w, ok := s.waiter.(*awaitingMistakes)
	if !ok {
		return
	}
	if r := w.rounds; r != nil {
		r.next(mistakes, s.branchesLeft(r))
	} else {
		for _, m := range mistakes {
			w.add(Pick{From: s.tree.branchPointBefore(m.End, m.Turn), Apart: true, Note: m.Note}, w.branches)
		}
	}
	s.waiter = nil
	if s.selector == Selector(w) {
		s.selector = &w.queue // for [Search.Exhausted]; a user's wrapper stays, so that it sees the picks
	}
	s.fill()
}

// branchPointBefore returns the last branch point on a rollout's path from which the given turn is sampled anew. For
// turn 3, counted from 0, that is the last branch point with at most 3 replies.
func (t *Tree) branchPointBefore(end NodeID, turn int) NodeID {
	for n := range t.Path(end) {
		if n.Branchable && n.State.Replies() <= turn {
			return n.ID
		}
	}
	return Root
}
