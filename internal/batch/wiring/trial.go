package wiring

import (
	"context"
	"fmt"

	contexts "focus/context"
	"focus/env"
	"focus/internal/batch/convert"
	"focus/internal/batch/engine"
	"focus/internal/turn/giventext"
	"focus/policy"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// Trial tries a search on a source before anything is sampled.
type Trial struct {
	Strategy search.Strategy
	// IsOneFunction says that a user has written the search as one function, in Python or in Go.
	IsOneFunction bool
	// Source has its player. First is its first task.
	Source *engine.Source
	First  rollout.Task
	// HasValues says that the job has a value model, and ForksOnlyAtRoot is the result of that function.
	HasValues, ForksOnlyAtRoot bool
	// ComparesHints is that of [engine.Estimator].
	ComparesHints bool
}

// RootWeight returns the weight that the root of each tree has in the loss. Any constant gives an unbiased gradient. The
// constant is the planned number of rollouts, with which a rollout has the mean weight 1, as in a group.
func (t Trial) RootWeight(ctx context.Context) engine.RootWeight {
	if planned := t.KnownSize(); planned != 0 {
		return engine.RootWeight{Planned: planned}
	}
	tree := search.NewTree("", t.First)
	// A user's search may need real texts, and stop early on a made-up tree. The tree counts as far as it has grown,
	// and a warning during the run tells if that size is wrong.
	if s, err := t.searchOn(tree); err == nil {
		growInFull(ctx, t.Source.Player, s, t.madeUpStart())
	}
	return engine.RootWeightOf(tree, t.ComparesHints)
}

// KnownSize returns the planned number of rollouts of a tree ([credit.Tree].Planned), if the search strategy tells it.
// The result is 0 if a made-up tree must be grown to find it.
func (t Trial) KnownSize() int {
	switch {
	case t.IsOneFunction && t.Strategy.PlannedRollouts > 0:
		return t.Strategy.PlannedRollouts
	case t.ForksOnlyAtRoot:
		return credit.FirstRollouts
	}
	return convert.RootWeight(t.Strategy)
}

func (t Trial) searchOn(tree *search.Tree) (*search.Search, error) {
	return search.New(tree, t.Strategy, search.Config{Bound: t.Source.Bound, SparesAll: true})
}

// madeUpStart returns the root of the made-up trees.
func (t Trial) madeUpStart() search.Checkpoint {
	start := search.Checkpoint{State: rollout.NewState(t.First, []rollout.Message{rollout.User("This is a made-up task.")}, nil, nil)}
	if t.HasValues {
		start.Estimate = new(0.5)
	}
	return start
}

// ForksOnlyAtRoot reports whether the rollouts that are compared with each other never share a turn. hasOneReply says
// that each rollout is known to end with its first reply.
func ForksOnlyAtRoot(s search.Strategy, m contexts.Manager, hasOneReply bool) bool {
	if !s.Inner() || s.Rewinds() {
		return true
	}
	// Segments and folds give even a single reply places to branch.
	// A wrapper inherits the options, and can add either.
	options, appends := contexts.AbilitiesOf(m).Options.(contexts.AppendOnly)
	cut, cuts := contexts.SegmentationOf(m)
	isWhole := !cuts || options.Continuation && cut.Tokens == 0 && len(cut.Stop) == 0
	return hasOneReply && appends && isWhole && !contexts.Compacts(m)
}

// HasOneReply reports whether each rollout of the agent loop is known to end with its first reply. The player is nil
// until a trainer has passed its first rows.
func HasOneReply(can env.Abilities, player engine.Player) bool {
	if can.OneMove || player == nil {
		return can.OneMove
	}
	turns, _ := player.Bounds(rollout.State{}, 0)
	return turns == 1
}

// CheckBudget refuses a budget that is too small for a single expansion.
func (t Trial) CheckBudget() error {
	s, err := search.New(search.NewTree("", rollout.Task{}), t.Strategy, search.Config{Bound: t.Source.Bound})
	if err != nil {
		return err
	}
	return checkNotStarved(s)
}

func checkNotStarved(s *search.Search) error {
	axis, need := s.Starved()
	if axis == "" {
		return nil
	}
	return fmt.Errorf("budget: %s is too small: one expansion may need %d turns and %d generated tokens (see agent.max_steps and agent.max_tokens)", axis, need.Turns, need.GeneratedTokens)
}

// Rehearse runs the first rounds of a search that is one function, with made-up turns. It returns the state of the task
// that the search has left. judge gets the error of the function, and returns nil if the job may start all the same.
// Rehearse also refuses a search whose budget is too small, or whose tree the policy or the estimator could not take.
func (t Trial) Rehearse(ctx context.Context, can policy.Abilities, estimate func(credit.Tree) (*credit.Credit, error), judge func(error) error) (state string, _ error) {
	s, err := t.searchOn(search.NewTree("", t.First))
	if err != nil {
		return "", err
	}
	state, err = RehearseSearch(ctx, t.Source.Player, s, t.madeUpStart())
	if err := judge(err); err != nil {
		return "", err
	}
	for n := range s.Tree().Nodes() {
		if h := n.Expansion.Hint; h != nil && h.Begin != "" && !can.ExactTokens {
			return "", fmt.Errorf("t.expand: begin: %w", giventext.ErrNoTokenIDs)
		}
	}
	if err := checkLots(s.Tree(), estimate); err != nil {
		return "", err
	}
	return state, checkNotStarved(s)
}

// checkLots returns an error if a search has drawn a lot in a made-up tree, and the job's estimator refuses lots. A
// search that draws them only on real turns gets the same error with its first such group.
func checkLots(madeUp *search.Tree, estimate func(credit.Tree) (*credit.Credit, error)) error {
	for n := range madeUp.Nodes() {
		if n.Chance() != 0 {
			_, err := estimate(credit.Tree{Nodes: []credit.Node{
				{Parent: credit.NoParent}, {Turns: 1}, {Parent: 1, Turns: 1, Chance: n.Chance(), Reward: new(1.0)},
			}})
			return err
		}
	}
	return nil
}
