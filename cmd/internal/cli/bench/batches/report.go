package batches

import (
	"fmt"
	"math"
	"strings"

	"focus/cmd/internal/cli/bench/harness"
	"focus/cmd/internal/cli/bench/measure"
)

// Report has the results of all jobs.
type Report struct {
	Scale float64       `json:"scale"`
	Speed float64       `json:"speed"`
	Jobs  []Result      `json:"jobs"`
	Notes harness.Notes `json:"notes,omitempty"`
}

// Result compares the players of one job. The first is focus.
type Result struct {
	Name  string `json:"name"`
	Tasks int    `json:"tasks"`
	GPUs  int    `json:"gpus"`
	// Cache is the KV cache of each GPU, in tokens.
	Cache   int    `json:"cache_tokens"`
	Players []Time `json:"players"`
}

// Time is the batch of one player, in simulated seconds.
type Time struct {
	Name    string  `json:"name"`
	Ratio   float64 `json:"over_bound"`
	Seconds float64 `json:"seconds"`
	Bound   float64 `json:"bound_s"`
	Sampled int     `json:"sampled_ids"`
	// Computed counts the prompt tokens that the servers computed, and Needed those that they had to.
	Computed    int `json:"computed_ids"`
	Needed      int `json:"needed_ids"`
	Preemptions int `json:"preemptions"`
	// Limit is the fastest of LimitsTried, in conversations for each GPU. Only the loop with a limit has them.
	Limit       int   `json:"limit,omitempty"`
	LimitsTried []int `json:"limits_tried,omitempty"`
}

// sameWork compares the peers with focus. Lengths are random, so they are nearer with more tasks.
func (r Result) sameWork() error {
	ours := r.Players[0]
	tolerance := 0.05 + 1/math.Sqrt(float64(r.Tasks))
	far := func(a, b int) bool { return math.Abs(math.Log(float64(a)/float64(b))) > tolerance }
	for _, p := range r.Players[1:] {
		if far(p.Sampled, ours.Sampled) || far(p.Sampled+p.Needed, ours.Sampled+ours.Needed) {
			return fmt.Errorf("%s did not do the work of focus: it sampled %d tokens and had %d new ones in its prompts, and focus %d and %d",
				p.Name, p.Sampled, p.Needed, ours.Sampled, ours.Needed)
		}
	}
	return nil
}

// Text returns the report for a person.
func (r Report) Text() string {
	var b strings.Builder
	if len(r.Jobs) > 0 {
		fmt.Fprintf(&b, "The time of a batch over a bound that no client can beat, at scale %g.\n", r.Scale)
		fmt.Fprintf(&b, "The GPUs are simulated: vLLM with an 8B model on H100s, %g times as fast. A busy machine adds time.\n\n", r.Speed)
	}
	for _, job := range r.Jobs {
		fmt.Fprintf(&b, "%s: %d tasks, %d GPUs with a cache of %d tokens each\n", job.Name, job.Tasks, job.GPUs, job.Cache)
		var table measure.Table
		table.Add("", "time/bound", "seconds", "prompt tokens computed/needed", "preemptions")
		for _, p := range job.Players {
			computed := float64(p.Computed) / float64(p.Needed)
			table.Add(p.Name, fmt.Sprintf("%.2f", p.Ratio), fmt.Sprintf("%.0f", p.Seconds), fmt.Sprintf("%.1f", computed), fmt.Sprint(p.Preemptions))
		}
		b.WriteString(table.String())
		for _, p := range job.Players {
			if p.Limit > 0 {
				fmt.Fprintf(&b, "The best limit is %d conversations for each GPU, of %v.\n", p.Limit, p.LimitsTried)
			}
		}
		b.WriteString("\n")
	}
	return b.String() + r.Notes.Text()
}
