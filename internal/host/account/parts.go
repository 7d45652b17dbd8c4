package account

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"focus/rollout"
)

// Part is a field of [rollout.Seconds], with its name in JSON.
type Part struct {
	Name    string
	Seconds float64
}

// Parts returns the fields of s in their order.
func Parts(s rollout.Seconds) []Part {
	return []Part{
		{"server", s.Server}, {"queue", s.Queue}, {"environment", s.Environment}, {"replay", s.Replay},
		{"methods", s.Methods}, {"reward", s.Reward}, {"focus", s.Focus},
	}
}

// Add returns a + weight * b.
func Add(a rollout.Seconds, weight float64, b rollout.Seconds) rollout.Seconds {
	a.Server += weight * b.Server
	a.Queue += weight * b.Queue
	a.Environment += weight * b.Environment
	a.Replay += weight * b.Replay
	a.Methods += weight * b.Methods
	a.Reward += weight * b.Reward
	a.Focus += weight * b.Focus
	return a
}

// Describe gives the total, and then each part that has a hundredth of it, the largest first.
func Describe(s rollout.Seconds) string {
	parts := Parts(s)
	slices.SortStableFunc(parts, func(a, b Part) int { return cmp.Compare(b.Seconds, a.Seconds) })
	var texts []string
	for _, p := range parts {
		if p.Seconds >= s.Total()/100 {
			texts = append(texts, fmt.Sprintf("%s %.0f %%", p.Name, 100*p.Seconds/s.Total()))
		}
	}
	return fmt.Sprintf("%.2f s: %s", s.Total(), strings.Join(texts, ", "))
}
