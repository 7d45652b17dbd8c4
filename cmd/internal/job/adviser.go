package job

import (
	"cmp"

	"focus/internal/batch/adviser"
	"focus/internal/batch/engine"
	"focus/internal/batch/tally"
	"focus/search/credit"
)

// newAdviser returns the adviser of the job's engine, which adds to count.
func (l *Live) newAdviser(count *tally.Totals) *adviser.Adviser {
	a := &adviser.Adviser{
		Count:      count,
		Warnings:   l.Plan.Warnings,
		Method:     l.Algorithm.Estimate.Method,
		Weighting:  cmp.Or(l.Algorithm.Estimate.Options, &credit.Options{}).Weighting,
		Sampling:   l.Plan.Sampling(),
		Envs:       map[string]adviser.Env{},
		NeedsSplit: l.needsSplit,
	}
	for _, s := range l.Sources {
		a.Envs[s.Plan.Source] = s.envReward
	}
	return a
}

// earlierOf returns, for each source, what the engine needs of the counts of a run that is resumed.
func earlierOf(run tally.Tally) map[string]engine.Earlier {
	all := map[string]engine.Earlier{}
	for source, t := range run.BySource() {
		e := engine.Earlier{Rollouts: t.Finished - t.Failed, RewardBroke: t.RewardBroke}
		for name, r := range t.Rewards {
			if r.Scored > r.AsZero {
				e.Rewards = append(e.Rewards, name)
			}
		}
		all[source] = e
	}
	return all
}
