package tally

import (
	"cmp"

	"focus/internal/batch/rewind"
	"focus/rollout"
)

// Rewind counts what `search: rewind` did.
type Rewind struct {
	// Rewound counts the failed rollouts that were branched at a named turn. NoBranch counts those without
	// such a turn, by cause.
	Rewound  int            `json:"rewound"`
	NoBranch map[string]int `json:"no_branch,omitempty"`
	// Judged counts the rollouts that went to the judge, and Shortened those that it read with gaps.
	Judged    int `json:"judged"`
	Shortened int `json:"shortened"`
	// Branches counts the branches with a reward, and Solved those with one above 0. They begin where a
	// rollout has failed, so the rewards of [Tally] leave them out.
	Branches int     `json:"branches"`
	Solved   int     `json:"solved"`
	Reward   float64 `json:"reward_sum"`
	// Successes counts the successes among the rewound branches.
	Successes Successes `json:"successes,omitzero"`
}

// IsZero reports whether nothing was counted.
func (r Rewind) IsZero() bool { return r.Rewound+r.Branches+r.Unused() == 0 }

// Unused returns the number of failed rollouts that were examined and got no branch.
func (r Rewind) Unused() (n int) {
	for _, count := range r.NoBranch {
		n += count
	}
	return n
}

func (r *Rewind) add(o Rewind) {
	r.Rewound += o.Rewound
	r.Judged += o.Judged
	r.Shortened += o.Shortened
	r.Branches += o.Branches
	r.Solved += o.Solved
	r.Reward += o.Reward
	r.Successes.add(o.Successes)
	sum(&r.NoBranch, o.NoBranch)
}

// Finding counts what was found in a failed rollout.
func (c *Counters) Finding(t rollout.Task, f rewind.Finding) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := &c.t.Rewind
	if f.Judged {
		r.Judged++
	}
	if f.Shortened {
		r.Shortened++
	}
	if f.Cause != "" {
		count(&r.NoBranch, f.Cause, 1)
		c.t.First.NoBranch = cmp.Or(c.t.First.NoBranch, exampleOf(t, f))
	}
}

// Rewound counts failed rollouts from which branches begin.
func (c *Counters) Rewound(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.t.Rewind.Rewound += n
}

func (r *Rewind) countBranch(reward, solvedAbove float64) {
	r.Branches++
	r.Reward += reward
	r.Successes.count(reward, solvedAbove)
	if reward > 0 {
		r.Solved++
	}
}
