package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"focus/internal/batch/tally"
	"focus/internal/client/downloads"
	"focus/internal/text/figures"
	"focus/policy"
)

// This file describes the parts of which a summary can have several: hosts, metrics, sources, servers and rewards.

// downloadsText names the hosts that sandboxes have asked, the busiest first.
func downloadsText(counts downloads.Counts) string {
	const most = 20
	requests := func(host string) int64 {
		c := counts[host]
		return c.Fetched + c.Cached + c.Failed + c.Refused
	}
	hosts := slices.Sorted(maps.Keys(counts))
	slices.SortStableFunc(hosts, func(a, b string) int { return cmp.Compare(requests(b), requests(a)) })
	var parts []string
	for _, host := range hosts[:min(len(hosts), most)] {
		c := counts[host]
		text := fmt.Sprintf("%s: %d fetched, %d from the cache", host, c.Fetched, c.Cached)
		if c.Failed > 0 {
			text += fmt.Sprintf(", %d failed", c.Failed)
		}
		if c.Refused > 0 {
			text += fmt.Sprintf(", %d refused", c.Refused)
		}
		parts = append(parts, text)
	}
	if len(hosts) > most {
		parts = append(parts, fmt.Sprintf("metrics.jsonl has %d more", len(hosts)-most))
	}
	return strings.Join(parts, "; ")
}

// metricTexts describes the metrics that most rollouts have, each in a line.
func metricTexts(t tally.Tally) (lines []string) {
	const most = 12
	means := t.Means()
	slices.SortStableFunc(means, func(a, b tally.Mean) int { return b.Rollouts - a.Rollouts })
	for _, m := range means[:min(most, len(means))] {
		lines = append(lines, fmt.Sprintf("%s: mean %.6g in %s", m.Name, m.Value, counted(m.Rollouts, "rollout")))
	}
	if len(means) > most {
		lines = append(lines, fmt.Sprintf("focus view shows %d more", len(means)-most))
	}
	if t.MoreMetrics {
		lines = append(lines, fmt.Sprintf("the job has over %d names, and the rarest are left out: use the same keys in all rollouts", tally.MaxMetrics))
	}
	return lines
}

// sourceText describes one source of a mixture.
func sourceText(t *tally.Tally) string {
	reward := "no reward"
	if t.Scored > 0 {
		won := t.Successes.OrAboveZero(t.Solved, t.Scored)
		reward = fmt.Sprintf("mean reward %s, above %g in %s", figures.Mean(mean(t.Reward, t.Scored)), won.Above, percent(won.Count, t.Scored))
	}
	return fmt.Sprintf("%s, %s; %d truncated, %d failed", counted(t.Finished, "rollout"), reward, t.TruncatedRollouts(), t.Failed)
}

// replicaText describes one server of the policy.
func replicaText(s policy.Server) string {
	text := fmt.Sprintf("%s: %s, %d failed; %d tokens generated", s.URL, counted(s.Requests, "request"), s.Failed, s.GeneratedTokens)
	if s.CachedTokens > 0 {
		text += fmt.Sprintf("; %s of prompt tokens cached", percent(int(s.CachedTokens), int(s.PromptTokens)))
	}
	if s.Ejections > 0 {
		text += "; ejected " + counted(s.Ejections, "time")
	}
	if s.Reason != "" {
		return text + "; " + s.State + ": " + s.Reason
	}
	return text + fmt.Sprintf("; weights %q", s.Version)
}

// rewardText describes one reward of the job.
func rewardText(r tally.RewardCount) string {
	text := "no values"
	if r.Scored > 0 {
		text = fmt.Sprintf("mean %s of %d rollouts", figures.Mean(r.Sum/float64(r.Scored)), r.Scored)
	}
	if r.Weight != 1 {
		text += fmt.Sprintf(", weight %g", r.Weight)
	}
	if r.Skipped > 0 {
		text += fmt.Sprintf("; does not apply to %d", r.Skipped)
	}
	if r.Shortened > 0 {
		text += fmt.Sprintf("; %d shortened to fit the judge's context", r.Shortened)
	}
	if r.Weight == 0 && r.Failed > 0 {
		return text + fmt.Sprintf("; broke for %d", r.Failed) // the rollouts keep their other rewards
	}
	if n := r.Failed - r.AsZero; n > 0 {
		text += fmt.Sprintf("; broke for %d, which have no score", n)
	}
	if r.AsZero > 0 {
		text += fmt.Sprintf("; broke for %d, which are scored 0", r.AsZero)
	}
	return text
}
