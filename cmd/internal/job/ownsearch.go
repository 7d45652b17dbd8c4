package job

import (
	"context"
	"fmt"

	"focus/cmd/internal/job/method"
)

// fitSearchToRewards handles a search that the user has written as one function, together with a reward that may
// compare the rollouts of a group. If the search reads no rewards, the reward gets whole groups. A search that reads
// rewards needs each rollout scored alone, so the job is refused, unless the reward is a function of a reward script
// and the job does not say that it compares.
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
		// In a reward script, every function takes a list of rollouts, so a list does not show that the reward compares
		// them. The engine warns of that case.
		if !r.OfScript || from.Plan.Config.Reward[i].Text("compares") != "" {
			return fmt.Errorf("%s, so each rollout is scored alone, but the reward %s may compare the rollouts of a task. "+
				"If it does not, give it the key `compares: false`; otherwise choose by node.value. "+
				"If the search reads no reward, %s", reading, r.Name, declaration)
		}
	}
	return nil
}

// checkOwnSearch tries a search that the user has written as one function on a made-up tree. It refuses the search if
// the function fails there, or if search.budget is too small for it. It returns the state that the search has left.
func (ck sourceChecker) checkOwnSearch(ctx context.Context, from *Source) (state string, _ error) {
	own := method.OwnSearchOf(ck.algorithm.Strategy)
	if own == nil {
		return "", nil
	}
	return ck.algorithm.trial(from).Rehearse(ctx, ck.model.Can, ck.algorithm.Estimate.Estimate, own.JudgeRehearsal)
}
