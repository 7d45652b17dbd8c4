package job

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"focus/agent"
	"focus/internal/base/secret"
	"focus/internal/rundir"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

const (
	// enoughEnds is how many rollouts must have ended for a warning while the job
	// runs. At its end any number is enough.
	enoughEnds = 20
	// The run warns if more than one in unscoredShare of them has no reward.
	unscoredShare = 10
	// It also warns if more than one in cutShare has a cut reply.
	cutShare = 10
)

// failureWarning describes the first failed try of a rollout. It is empty if none failed.
func (r *running) failureWarning(p rundir.Progress) string {
	if p.First.Failure == "" {
		return ""
	}
	return "a rollout failed; see docs/failures.md. The first error: " + p.First.Failure
}

// unscoredWarning warns if many rollouts have no reward. It is empty if only a few have none.
func (r *running) unscoredWarning(p rundir.Progress) string {
	missing := p.WithoutScore() - p.RewardBroke // rewardWarning is about these
	ended := p.Scored + missing
	if missing*unscoredShare <= ended || ended < enoughEnds && p.InFlight > 0 {
		return ""
	}
	var why []string
	for _, stop := range slices.Sorted(maps.Keys(p.Unscored)) {
		why = append(why, fmt.Sprintf("%s %d", stop, p.Unscored[stop]))
	}
	return fmt.Sprintf("%d of %d rollouts ended without a reward (%s). A trainer cannot learn from them. Let the environment give a reward for such an end, or change the limit that causes it; see \"Rollouts without a reward\" in docs/trainers.md",
		missing, ended, strings.Join(why, ", "))
}

// Warnings returns problems that a user should know before the run starts.
func (l *Live) Warnings() []string {
	out := l.Notes()
	if s := l.Strategy; s.Budget.WallTime > 0 && s.Order != search.Arrival {
		out = append(out, "search.budget.wall_time makes the run irreproducible: the same job will give other trees next time")
	}
	if sp := l.Plan.Config.Sampling.params(); sp.Truncates() {
		out = append(out, fmt.Sprintf("top_p %v, top_k %d, min_p %v leave out tokens. Your trainer computes its logprobs with all tokens, so its importance ratios will be biased; see docs/trainers.md", sp.TopP, sp.TopK, sp.MinP))
	}
	if text := l.leftOver(); text != "" {
		out = append(out, text)
	}
	if keys := l.Plan.secrets.Keys; len(keys) > 0 {
		out = append(out, fmt.Sprintf("the run has %s in the place of what looks like a password or a key in %s; see docs/secrets.md", secret.Mask, strings.Join(keys, ", ")))
	}
	if why := l.cannotTeach(); why != "" {
		out = append(out, why)
	}
	return out
}

// warnings gives each warning once, when there is a reason for it.
func (r *running) warnings(p rundir.Progress) {
	if r.Warn == nil {
		return
	}
	for _, note := range r.live.Notes() {
		if !slices.Contains(r.early, note) && !slices.Contains(r.noted, note) {
			r.noted = append(r.noted, note)
			r.Warn(note)
		}
	}
	for _, text := range r.live.python.Warnings() {
		r.Warn(text)
	}
	r.alarms = slices.DeleteFunc(r.alarms, func(alarm func(rundir.Progress) string) bool {
		text := alarm(p)
		if text != "" {
			r.Warn(text)
		}
		return text != ""
	})
}

// cannotTeach says why a trainer cannot learn anything from this job. It is empty if a trainer
// can.
func (l *Live) cannotTeach() string {
	size := l.Strategy.Rollouts
	if size != 1 && !l.Strategy.OffAnchor() {
		const same = ", so all rollouts of a task are the same and their advantages are 0: a trainer learns nothing from this run. "
		switch sampling := l.Plan.Config.Sampling.params(); {
		case sampling.Temperature == 0:
			return "sampling.temperature is 0" + same + "Use temperature 1"
		case sampling.TopK == 1:
			return "sampling.top_k is 1" + same + "Remove it"
		}
	}
	if size == 1 && l.comparesRollouts() {
		return fmt.Sprintf("each task has one rollout, and credit %q compares the rollouts of a task: every advantage is 0, and a trainer learns nothing from this run. Set search.size to 2 or more, or credit.singleton to raw", l.Plan.Config.Credit.Kind)
	}
	return ""
}

// comparesRollouts reports whether the advantage is always 0 if a task has only one rollout.
func (l *Live) comparesRollouts() bool {
	if l.Estimate.Fold != nil {
		return false // turns have rewards of their own
	}
	reward := 1.0
	c, err := l.Estimate.Estimate(credit.Tree{Nodes: []credit.Node{{Parent: credit.NoParent}, {Turns: 1, Reward: &reward}}})
	if err != nil || len(c.Nodes) != 2 {
		return false
	}
	advantage := c.Nodes[1].Advantage
	return advantage == nil || *advantage == 0
}

// unreadWarning says what to do if many calls cannot be read. It is empty if nearly all can.
func (r *running) unreadWarning(p rundir.Progress) string {
	if !p.PoorlyRead() {
		return ""
	}
	ours, other := "", "the dialect of the model"
	if name := r.live.Parser; name != "" {
		ours = " by the parser " + name
	}
	if name := p.First.Dialect; name != "" {
		other += ", perhaps " + name
	}
	return fmt.Sprintf("%d of %d replies with a tool call could not be read%s. Set `parser` in the job file to %s; `focus doctor MODEL` shows which one fits. One such reply: %s",
		p.Unread, p.Calls, ours, other, p.First.Unread)
}

// rewardWarning describes the first error of a reward. It is empty if there was none.
func (r *running) rewardWarning(p rundir.Progress) string {
	if p.First.Broken == "" {
		return ""
	}
	return "a reward broke, so a rollout has none; see \"When a reward breaks\" in docs/rewards.md. The first error: " + p.First.Broken
}

// zeroWarning describes the first error of a reward that was scored 0. It is empty if there was none.
func (r *running) zeroWarning(p rundir.Progress) string {
	if p.First.Zeroed == "" {
		return ""
	}
	return "a reward broke, and the rollout is scored 0 because of `on_error: zero`. The first error: " + p.First.Zeroed
}

// goneWarning says which server the job waits for. It is empty if it does not wait.
func (r *running) goneWarning(rundir.Progress) string {
	n, longest := r.patience.Waiting()
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("a server is gone or overloaded; the job waits for it up to %s (run.outage_wait): %v", r.patience.Limit, longest.Err)
}

// skipWarning names the first task that was left out. It is empty if none was.
func (r *running) skipWarning(rundir.Progress) string {
	n, first := r.files.Skipped.Count()
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("rows are skipped; %s lists them. The first: %s", filepath.Join(r.Out, rundir.SkippedName), first)
}

// cutWarning warns if many rollouts of a source have a cut reply. It is empty if only a few have one.
func (r *running) cutWarning(p rundir.Progress) string {
	for _, s := range r.live.Sources {
		t, of := &p.Tally, ""
		if name := s.Plan.Source; name != "" {
			t, of = p.Sources[name], " of "+name
		}
		if t == nil || t.Cut*cutShare <= t.Finished || t.Finished < enoughEnds && p.InFlight > 0 {
			continue
		}
		limits := s.Plan.Config.Agent
		advice := fmt.Sprintf("Raise agent.max_tokens (now %d)", cmp.Or(limits.MaxTokens, agent.DefaultMaxTokens))
		if limits.MaxRolloutTokens > 0 {
			advice += fmt.Sprintf(" or agent.max_rollout_tokens (now %d)", limits.MaxRolloutTokens)
		}
		advice += ": a model that reasons needs thousands"
		if 2*t.Stops[rollout.StopContextFull] > t.Cut {
			advice = "They fill the model's window, so a larger agent.max_tokens does not help"
		}
		return fmt.Sprintf("%d of %d rollouts%s have a reply that was cut. %s. The rows are marked as truncated, and credit.overlong says how they are trained", t.Cut, t.Finished, of, advice)
	}
	return ""
}

// Notes returns the warnings about the policy, the rows and the environments, which also matter if nothing is trained.
func (l *Live) Notes() []string {
	notes := slices.Concat(l.Plan.ambiguous, l.Can.Warnings, l.taskNotes())
	for _, s := range l.Sources {
		if warnings := s.Env.Abilities().Warnings; warnings != nil {
			notes = append(notes, warnings()...)
		}
	}
	return notes
}
