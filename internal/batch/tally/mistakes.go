package tally

import (
	"cmp"
	"fmt"

	"focus/internal/batch/facts"
	"focus/internal/batch/rewind"
	"focus/rollout"
)

// Mistakes counts the failed rollouts of a job with `credit: mistake`.
type Mistakes struct {
	// Named counts those with the turn of their mistake. Unnamed counts the others, by cause.
	Named   int            `json:"named"`
	Unnamed map[string]int `json:"unnamed,omitempty"`
}

// IsZero reports whether nothing was counted.
func (m Mistakes) IsZero() bool { return m.Named == 0 && len(m.Unnamed) == 0 }

func (m *Mistakes) add(o Mistakes) {
	m.Named += o.Named
	sum(&m.Unnamed, o.Unnamed)
}

// Mistake counts what the credit knows of a failed rollout.
func (c *Counters) Mistake(t rollout.Task, f rewind.Finding) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if f.Cause == "" {
		c.t.Mistakes.Named++
		return
	}
	count(&c.t.Mistakes.Unnamed, f.Cause, 1)
	c.t.First.NoMistake = cmp.Or(c.t.First.NoMistake, exampleOf(t, f))
}

// exampleOf describes a turn that cannot be used. It is empty for the two causes that are normal results.
func exampleOf(t rollout.Task, f rewind.Finding) string {
	if f.Cause == rewind.Unnamed || f.Cause == rewind.NoMistake {
		return ""
	}
	return fmt.Sprintf("%s: %.300s", facts.DescribeTask(t), f.Note)
}
