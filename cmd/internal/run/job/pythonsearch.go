package job

import (
	"context"
	"fmt"

	"focus/cmd/internal/run/method"
	"focus/internal/giventext"
	"focus/rollout"
	"focus/search"
)

// fitSearchToRewards settles whether a search that is one function gets rewards, if one of them may need its whole group.
func (l *Live) fitSearchToRewards(from *Source) error {
	own, inPython := method.OwnSearchOf(l.Strategy), method.SearchOf(l.Strategy)
	reading, declaration := "it has ReadsRewards", "remove that field"
	if inPython != nil {
		reading, declaration = "it reads node.reward", "write `reads_rewards = False` beside it"
	}
	for i, r := range from.Rewards {
		if own == nil || !r.Compares {
			continue
		}
		if inPython != nil {
			inPython.PreferWholeGroups()
		}
		if !own.ReadsRewards() {
			return nil
		}
		// Each function of a script takes a list, so there that is no sign of a comparison. The engine warns of it.
		if !r.OfScript || from.Plan.Config.Reward[i].Text("compares") != "" {
			return fmt.Errorf("%s, so each rollout is scored alone, but the reward %s may compare the rollouts of a task. "+
				"If it does not, give it the key `compares: false`; otherwise choose by node.value. "+
				"If the search reads no reward, %s", reading, r.Name, declaration)
		}
	}
	return nil
}

// checkOwnSearch refuses a search that is one function, if it does not fit the budget, or fails its rehearsal.
func (l *Live) checkOwnSearch(ctx context.Context, from *Source) error {
	own := method.OwnSearchOf(l.Strategy)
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
