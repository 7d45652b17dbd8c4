package training

import (
	"cmp"
	"maps"

	"focus/cmd/internal/job/order"
	"focus/internal/batch/tally"
	"focus/rollout"
)

// batchMetrics returns the numbers of a batch and of the groups that were dropped for it. The caller holds the lock.
func (s *Session) batchMetrics(groups []*group, updates int, d dropCounts) metrics {
	sources := s.schedule.order.Sources()
	m := metrics(metricsOf(groups, updates, d))
	for _, source := range sources {
		m.source(source.Name, groups, updates, d)
	}
	m.starts(sources, groups, d)
	if s.run.Algorithm.Strategy.OutcomeAdaptive() {
		m.adaptive(groups, d)
	}
	if s.run.Algorithm.Strategy.Rewinds() {
		m.rewind(groups, d)
	}
	m.mistakes(groups)
	maps.Copy(m, s.backend().UpdateMetrics())
	return m
}

// metricsOf returns the numbers of a batch. A mean of nothing is left out.
func metricsOf(groups []*group, updates int, d dropCounts) map[string]float64 {
	var all tally.Tally
	for _, g := range groups {
		all.Add(&g.result.count)
	}
	return metricsWith(&all, groups, updates, d)
}

// metricsWith is [metricsOf] for groups whose counts are added up.
func metricsWith(all *tally.Tally, groups []*group, updates int, d dropCounts) metrics {
	var lengths, staleness []int
	truncated, zeroSpread := 0, 0
	for _, g := range groups {
		lengths = append(lengths, g.result.lengths...)
		staleness = append(staleness, updates-g.admittedAt)
		truncated += g.result.truncated
		if g.result.zeroSpread {
			zeroSpread++
		}
	}
	m := metrics{
		"groups": float64(len(groups)), "rollouts": float64(len(lengths)), "rollouts_failed": float64(all.Failed),
		"generated_tokens": float64(all.Tokens + d.count.Tokens), "prompt_tokens": float64(all.PromptTokens + d.count.PromptTokens),
		"dropped/stale": float64(d.stale), "dropped/zero_spread": float64(d.zeroSpread), "dropped/failed": float64(d.failed), "dropped/outage": float64(d.outage),
	}
	m.mean("reward/mean", all.Reward, all.Scored)
	m.mean("reward/mean_with_dropped", all.Reward+d.count.Reward, all.Scored+d.count.Scored)
	m.mean("success/mean", all.Successes.Sum(), all.Successes.Scored)
	m.mean("success/mean_with_dropped", all.Successes.Sum()+d.count.Successes.Sum(), all.Successes.Scored+d.count.Successes.Scored)
	m["reward/left_out"] = float64(all.Finished - all.Scored)
	m.mean("success/hinted", float64(all.Hinted.Count), all.Hinted.Scored)
	m.mean("turns/mean", float64(all.TaskTurns), all.Finished)
	m.mean("truncated", float64(truncated), len(lengths))
	m.mean("zero_spread", float64(zeroSpread), len(groups))
	m.meanAndMax("length", lengths)
	m.meanAndMax("staleness", staleness)
	m.meanAndMax("dropped/stale_length", d.lengths)
	m.folds(all.Folds)
	m.unusedSummaries(all.UnusedSummaries, d.count.UnusedSummaries)
	m.mean("tree/effective_rollouts", all.Shapes.Effective, all.Shapes.Trees)
	m.mean("tree/uncompared_tokens", float64(all.Shapes.Uncompared), int(all.Shapes.Tokens))
	if scored := all.ScoredTokens + d.count.ScoredTokens; scored > 0 {
		m["scored_tokens"] = float64(scored)
	}
	m["replayed_calls"] = float64(all.ReplayedCalls + d.count.ReplayedCalls)
	m["row_tokens"] = float64(all.RowTokens.All)
	m["row_tokens/repeated"] = float64(all.RowTokens.Repeated)
	// A group in which all replies loop has no spread, so the dropped groups count too.
	m["loops/replies"] = float64(all.Loops.Replies + d.count.Loops.Replies)
	m["loops/tokens"] = float64(all.Loops.Tokens + d.count.Loops.Tokens)
	// A group in which each rollout hacks has zero variance, so the dropped groups count too.
	m.hacks(all.Hacks, d.count.Hacks)
	m.subAgents(all.SubAgents, d.count.SubAgents)
	// These come first, so that a reward with the name a/b replaces the key b of the reward a.
	for _, mean := range all.Means() {
		m[mean.Name] = mean.Value
	}
	for name, r := range all.Rewards {
		m.mean("rewards/"+name, r.Sum, r.Scored)
	}
	for name, c := range all.Agents {
		m.mean("agents/"+name+"/reward", c.Sum, c.Scored)
	}
	// A wrong main conversation can give a whole group the reward 0, so the dropped groups count too.
	if all.Gateway != nil {
		m["main/uncertain"] = float64(tally.UncertainMain.In(all.Gateway) + tally.UncertainMain.In(d.count.Gateway))
	}
	return m
}

type metrics map[string]float64

// source adds the numbers of one source of a mixture.
func (m metrics) source(name string, groups []*group, updates int, d dropCounts) {
	if name == "" {
		return
	}
	own := metricsOf(ofSource(groups, name), updates, *cmp.Or(d.sources[name], &dropCounts{}))
	delete(own, "dropped/outage")
	m.addSource(name, own)
}

func (m metrics) addSource(name string, own metrics) {
	if mean, ok := own["reward/mean"]; ok {
		own["reward"] = mean
	}
	m.addAll("sources/"+name+"/", own)
}

func (m metrics) addAll(prefix string, others metrics) {
	for name, value := range others {
		m[prefix+name] = value
	}
}

// starts adds where the groups began, for the batch and for each source that has solved conversations.
func (m metrics) starts(sources []order.Source, groups []*group, d dropCounts) {
	for _, s := range sources {
		if !s.Starts {
			continue
		}
		m.startsOf("", groups, &d)
		if s.Name != "" {
			m.startsOf("sources/"+s.Name+"/", ofSource(groups, s.Name), cmp.Or(d.sources[s.Name], &dropCounts{}))
		}
	}
}

func (m metrics) startsOf(prefix string, groups []*group, d *dropCounts) {
	var all tally.Tally
	var given []int
	for _, g := range groups {
		all.Add(&g.result.count)
		given = append(given, g.result.count.Starts.Turns)
	}
	late := all.Starts
	m[prefix+"start/skipped"] = float64(late.Skipped + d.count.Starts.Skipped)
	m.mean(prefix+"start/late", float64(late.Groups), len(groups))
	m.meanAndMax(prefix+"start/given_turns", given)
	m.mean(prefix+"reward/mean_from_late", late.Reward, late.Scored)
	m.mean(prefix+"reward/mean_from_root", all.Reward-late.Reward, all.Scored-late.Scored)
}

// adaptive adds the numbers of a search whose groups grow with their rewards.
func (m metrics) adaptive(groups []*group, d dropCounts) {
	var all tally.Tally
	all.Add(&d.count)
	sum, scored := 0.0, 0
	for _, g := range groups {
		c := &g.result.count
		all.Add(c)
		if c.Scored > 0 {
			sum += c.Reward / float64(c.Scored)
			scored++
		}
	}
	m.mean("reward/mean_of_groups", sum, scored)
	m["pilot/stopped"] = float64(all.PilotStopped)
	m["until_spread/extended"] = float64(all.Extended)
	m["until_spread/found"] = float64(all.ExtendedToSpread)
}

// rewind adds the metrics of `search: rewind`, and includes the groups that were dropped.
func (m metrics) rewind(groups []*group, d dropCounts) {
	var all tally.Tally
	all.Add(&d.count)
	for _, g := range groups {
		all.Add(&g.result.count)
	}
	r := all.Rewind
	m["rewind/rewound"] = float64(r.Rewound)
	m["rewind/branches"] = float64(r.Branches)
	m["rewind/no_branch"] = float64(r.Unused())
	m["rewind/judged"] = float64(r.Judged)
	m["rewind/shortened"] = float64(r.Shortened)
	m.mean("rewind/branch_reward", r.Reward, r.Branches)
	for cause, n := range r.NoBranch {
		m["rewind/no_branch/"+cause] = float64(n)
	}
}

// hacks adds the caught reward hacks. Their sum is also there if it is 0, so that its chart has no gaps.
func (m metrics) hacks(counts ...map[string]int) {
	m["hacks"] = 0
	for _, byName := range counts {
		for name, n := range byName {
			m["hacks"] += float64(n)
			m["hacks/"+name] += float64(n)
		}
	}
}

// subAgents adds the stop reasons of sub-agents, if there are any.
func (m metrics) subAgents(counts ...map[rollout.StopReason]int) {
	for _, stops := range counts {
		for stop, n := range stops {
			m["sub_agents/count"] += float64(n)
			m["sub_agents/"+string(stop)] += float64(n)
		}
	}
}

// folds adds the effect of the folds of a batch, if it has any.
func (m metrics) folds(f tally.Folds) {
	if f.Count == 0 && f.Shortened == 0 {
		return
	}
	m["folds/count"] = float64(f.Count)
	m["folds/cut"] = float64(f.Cut)
	m["folds/shortened_requests"] = float64(f.Shortened)
	m["folds/freed_nothing"] = float64(f.FreedNothing)
	m.mean("folds/tokens_before", float64(f.Before), f.Measured)
	m.mean("folds/tokens_after", float64(f.After), f.Measured)
}

// unusedSummaries adds the background summaries that no rollout has used, if there are any.
func (m metrics) unusedSummaries(counts ...tally.UnusedSummaries) {
	for _, u := range counts {
		if u == (tally.UnusedSummaries{}) {
			continue
		}
		m["unused_summaries/finished"] += float64(u.Finished)
		m["unused_summaries/cancelled"] += float64(u.Cancelled)
		m["unused_summaries/generated_tokens"] += float64(u.Tokens)
		m["unused_summaries/prompt_tokens"] += float64(u.PromptTokens)
	}
}

// mistakes adds the numbers of `credit: mistake`, if the batch has any.
func (m metrics) mistakes(groups []*group) {
	for _, g := range groups {
		known := g.result.count.Mistakes
		if known.IsZero() {
			continue
		}
		unnamed := 0
		for _, n := range known.Unnamed {
			unnamed += n
		}
		m["mistakes/named"] += float64(known.Named)
		m["mistakes/unnamed"] += float64(unnamed)
	}
}

func (m metrics) mean(name string, sum float64, n int) {
	if n > 0 {
		m[name] = sum / float64(n)
	}
}

func (m metrics) meanAndMax(name string, values []int) {
	sum := 0
	for _, v := range values {
		sum += v
		m[name+"/max"] = max(m[name+"/max"], float64(v))
	}
	m.mean(name+"/mean", float64(sum), len(values))
}
