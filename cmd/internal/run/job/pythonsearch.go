package job

import (
	"context"
	"fmt"

	"focus/cmd/internal/run/method"
	"focus/internal/giventext"
	"focus/rollout"
	"focus/search"
)

// fitSearchToRewards settles whether a search in Python gets rewards, if one of them may need its whole group.
func (l *Live) fitSearchToRewards(from *Source) error {
	own := method.SearchOf(l.Strategy)
	for i, r := range from.Rewards {
		if own == nil || !r.Compares {
			continue
		}
		own.PreferWholeGroups()
		if !own.ReadsRewards() {
			return nil
		}
		// Each function of a script takes a list, so there that is no sign of a comparison. The engine warns of it.
		if !r.OfScript || from.Plan.Config.Reward[i].Text("compares") != "" {
			return fmt.Errorf("it reads node.reward, so each rollout is scored alone, but the reward %s may compare the rollouts of a task. "+
				"If it does not, give it the key `compares: false`; otherwise choose by node.value. "+
				"If the search reads no reward, write `reads_rewards = False` beside it", r.Name)
		}
	}
	return nil
}

// checkPythonSearch refuses a search in Python that does not fit the budget, or fails its rehearsal.
func (l *Live) checkPythonSearch(ctx context.Context, from *Source) error {
	own := method.SearchOf(l.Strategy)
	if own == nil {
		return nil
	}
	s, err := search.New(search.NewTree("", from.first), l.Strategy, search.Config{Bound: from.Bound})
	if err != nil {
		return err
	}
	if err := own.Rehearse(ctx, from.Player, s, l.madeUpStart(from)); err != nil {
		return err
	}
	for n := range s.Tree().Nodes() {
		if h := n.Expansion.Hint; h != nil && h.Begin != "" && !l.Can.ExactTokens {
			return fmt.Errorf("t.expand: begin: %w", giventext.ErrNoTokenIDs)
		}
	}
	return checkNotStarved(s)
}

// madeUpStart returns the checkpoint from which the check at the start grows its trees.
func (l *Live) madeUpStart(from *Source) search.Checkpoint {
	start := search.Checkpoint{State: rollout.NewState(from.first, []rollout.Message{rollout.User("This is a made-up task.")}, nil, nil)}
	if l.Values.exists() {
		start.Estimate = new(0.5)
	}
	return start
}
