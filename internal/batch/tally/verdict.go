package tally

import "fmt"

const (
	// enoughTwins is the number of pairs, in trees with different rewards, from which a verdict is given.
	enoughTwins = 200
	// usualGroup is the size of the groups with which a tree is compared.
	usualGroup = 8
	// leastSaving is the difference between two costs that is worth a change of the job.
	leastSaving = 0.05
	// From this share of the variance after the fork, the turns before it decide next to nothing.
	nearlyAll = 0.9
)

// Verdict says whether the fork of `search: pairs` has paid.
type Verdict struct {
	// Share is the part of the rewards' variance within a task that arises after the fork, from 0 to 1.
	Share float64 `json:"share_after_fork"`
	// Cost estimates the sampled tokens that an equally precise gradient needs, as a multiple of those of groups of 8
	// with rloo. It is 0 if the estimator is not pairs.
	Cost float64 `json:"cost_against_groups,omitempty"`
	// Text has both figures for people, and the advice that follows from them.
	Text string `json:"text"`
}

// Verdict returns nil if there are too few twins to tell.
func (t Twins) Verdict() *Verdict {
	if t.Telling < enoughTwins {
		return nil
	}
	// A rollout that ends before the fork has no variance after it.
	afterFork := t.AfterFork / float64(t.Scored) * float64(t.Forked) / float64(t.Trunks)
	v := &Verdict{Share: min(1, afterFork/(t.Variance/float64(t.Trees)))}
	v.Text = fmt.Sprintf("%.0f %% of the rewards' variance arises after the fork", 100*v.Share)
	if t.Steps == 0 {
		return v
	}
	f := fork{
		roots: float64(t.Trunks) / float64(t.Trees), steps: t.Steps,
		turnsAfter:    float64(t.BranchTurns) / float64(2*t.Forked),
		tokensAfter:   float64(t.BranchTokens) / float64(max(1, 2*t.TrunkTokens+t.BranchTokens)),
		varianceAfter: v.Share,
	}
	v.Cost = f.cost()
	v.Text += fmt.Sprintf(", so pairs needs about %.2f times the tokens of groups of %d. %s", v.Cost, usualGroup, f.advice())
	return v
}

// fork is a place at which each of so many roots is doubled.
type fork struct {
	roots float64
	steps int
	// turnsAfter is the mean length of a branch.
	turnsAfter float64
	// These are the shares of a rollout's tokens, and of its reward's variance, that come after the fork.
	tokensAfter, varianceAfter float64
}

// cost returns noise × sampled tokens of the estimator pairs, divided by that of a usual group with rloo. The noise is
// the sum of (weight × advantage)² over all tokens, which BenchmarkNoiseTimesCost measures as "wording".
func (f fork) cost() float64 {
	after, before := f.varianceAfter, 1-f.varianceAfter
	tail, head := f.tokensAfter, 1-f.tokensAfter
	// These are variances: of the mean reward of a pair, and of m, the mean of the other pairs.
	pair := before + after/2
	others := pair / (f.roots - 1)
	// A trunk has the advantage pair − m. Each of two branches has half of the weight, and R − (twin + m)/2.
	trunk := pair + others
	branch := after + (after+before+others)/4
	noise := head*trunk + tail*branch/2
	return noise * (head + 2*tail) / (1 + 1.0/(usualGroup-1))
}

// movedTo returns the fork at another number of steps. Only one place was measured, so it takes the turns on each side
// of that place as alike.
func (f fork) movedTo(steps int) fork {
	if steps < f.steps {
		kept := float64(steps) / float64(f.steps)
		f.tokensAfter = 1 - kept*(1-f.tokensAfter)
		f.varianceAfter = 1 - kept*(1-f.varianceAfter)
	} else {
		kept := 1 - float64(steps-f.steps)/f.turnsAfter
		f.tokensAfter *= kept
		f.varianceAfter *= kept
	}
	f.turnsAfter -= float64(steps - f.steps)
	f.steps = steps
	return f
}

func (f fork) advice() string {
	best := f
	last := f.steps + int(f.turnsAfter) - 1
	for steps := 1; steps <= last; steps++ {
		if moved := f.movedTo(steps); moved.cost() < best.cost() {
			best = moved
		}
	}
	switch {
	case best.cost() <= min(1, f.cost())-leastSaving:
		return fmt.Sprintf("Try search.steps: %d, for about %.2f", best.steps, best.cost())
	case f.cost() > 1-leastSaving:
		return "Use groups with `credit: rloo`"
	case f.varianceAfter >= nearlyAll && last > f.steps:
		// movedTo expects the next turn to decide its part. But the turns so far have decided nothing.
		return "A higher search.steps saves more, as long as this share stays high"
	}
	return "Keep search.steps"
}
