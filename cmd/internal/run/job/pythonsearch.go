package job

import (
	"context"
	"fmt"

	"focus/cmd/internal/run/method"
	"focus/internal/giventext"
	"focus/search"
)

// fitSearchToRewards settles whether a search that is one function gets rewards, if one of them may need its whole group.
func (ck sourceChecker) fitSearchToRewards(from *Source) error {
	own, inPython := method.OwnSearchOf(ck.algorithm.Strategy), method.SearchOf(ck.algorithm.Strategy)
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
func (ck sourceChecker) checkOwnSearch(ctx context.Context, from *Source) error {
	own := method.OwnSearchOf(ck.algorithm.Strategy)
	if own == nil {
		return nil
	}
	s, err := search.New(search.NewTree("", from.first), ck.algorithm.Strategy, search.Config{Bound: from.Bound})
	if err != nil {
		return err
	}
	if err := own.Rehearse(ctx, from.Player, s, ck.algorithm.madeUpStart(from)); err != nil {
		return err
	}
	for n := range s.Tree().Nodes() {
		if h := n.Expansion.Hint; h != nil && h.Begin != "" && !ck.model.Can.ExactTokens {
			return fmt.Errorf("t.expand: begin: %w", giventext.ErrNoTokenIDs)
		}
	}
	return checkNotStarved(s)
}
