package wholejobs

import (
	"focus/cmd/internal/cli/bench"
	"focus/cmd/internal/cli/bench/harness"
	"focus/cmd/internal/cli/bench/measure"
)

// Report has the results of all jobs.
type Report struct {
	Processor string        `json:"processor,omitempty"`
	Tokenizer string        `json:"tokenizer,omitempty"`
	Scale     float64       `json:"scale"`
	Repeats   int           `json:"repeats"`
	Jobs      []Result      `json:"jobs"`
	Notes     harness.Notes `json:"notes,omitempty"`
}

// Result compares the players of one job. The first is focus.
type Result struct {
	Name    string   `json:"name"`
	Players []Series `json:"players"`
	// PerRollout is the memory of one more rollout in flight, without its ids and logprobs.
	PerRollout bench.Spread `json:"kb_per_rollout_in_flight,omitzero"`
	// PerPicture is the CPU time that the job takes more than without its pictures, over their number.
	PerPicture bench.Spread `json:"cpu_ms_per_picture,omitzero"`
}

// Series has the runs of one player. What was not measured is zero.
type Series struct {
	Name string `json:"name"`
	Work
	CPU  bench.Spread `json:"cpu_s"`
	Wall bench.Spread `json:"wall_s"`
	// TokenRate counts generated tokens.
	TokenRate bench.Spread `json:"tokens_per_cpu_s"`
	TurnRate  bench.Spread `json:"turns_per_cpu_s"`
	Peak      bench.Spread `json:"peak_mb,omitzero"`
	// RowBytes and LogBytes are the sizes of the rows and of the log of replies, over the stored tokens.
	RowBytes bench.Spread `json:"bytes_per_token,omitzero"`
	LogBytes bench.Spread `json:"log_bytes_per_token,omitzero"`
	// Focus has the figures of focus over those of this player.
	Focus Ratios `json:"focus_over_it,omitzero"`
}

// Ratios compare two players, repeat by repeat.
type Ratios struct {
	TokenRate bench.Spread `json:"tokens_per_cpu_s"`
	TurnRate  bench.Spread `json:"turns_per_cpu_s"`
	Peak      bench.Spread `json:"peak_mb,omitzero"`
}

func (r run) tokenRate() float64 { return per(r.Generated, r.CPU) }
func (r run) turnRate() float64  { return per(r.Turns, r.CPU) }

func resultOf(name string, players []*player) Result {
	result := Result{Name: name}
	for i, p := range players {
		spread := func(f func(its, ours run) float64) bench.Spread {
			return bench.SpreadOf(measure.ByRound(p.runs, players[0].runs, f))
		}
		s := Series{
			Name: p.name, Work: p.runs[0].Work,
			CPU:       spread(func(its, _ run) float64 { return its.CPU }),
			Wall:      spread(func(its, _ run) float64 { return its.Wall }),
			TokenRate: spread(func(its, _ run) float64 { return its.tokenRate() }),
			TurnRate:  spread(func(its, _ run) float64 { return its.turnRate() }),
			Peak:      spread(func(its, _ run) float64 { return per(its.Peak, 1e6) }),
			RowBytes:  spread(func(its, _ run) float64 { return per(its.rowBytes, its.Stored) }),
			LogBytes:  spread(func(its, _ run) float64 { return per(its.logBytes, its.Stored) }),
		}
		if i > 0 {
			s.Focus.TokenRate = spread(func(its, ours run) float64 { return per(ours.tokenRate(), its.tokenRate()) })
			s.Focus.TurnRate = spread(func(its, ours run) float64 { return per(ours.turnRate(), its.turnRate()) })
			// Memory is compared only for the same tasks, unless the job is about the number of tasks.
			if s.Tasks == players[0].runs[0].Tasks || name == manyTasks || name == screens {
				s.Focus.Peak = spread(func(its, ours run) float64 { return per(ours.Peak, its.Peak) })
			}
			if name == inFlight {
				result.PerRollout = spread(perRollout)
			}
			if p.name == textOnly {
				result.PerPicture = spread(perPicture)
			}
		}
		result.Players = append(result.Players, s)
	}
	return result
}

// perRollout is in KB. An id and a logprob have four bytes each.
func perRollout(few, many run) float64 {
	if many.InFlight <= few.InFlight || many.Peak == 0 {
		return 0
	}
	return (per(many.Peak-few.Peak, many.InFlight-few.InFlight) - per(4*(many.Stored+many.Generated), many.Rollouts)) / 1e3
}
