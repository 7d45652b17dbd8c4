package cluster

import (
	"cmp"
	"math"

	"focus/internal/batch/engine"
	"focus/internal/text/lazyregexp"
)

// share is a worker's part of the servers. Its policy decides what to send within that: see [policy.Abilities].
type share struct {
	Part float64
	// ByURL has the servers that only the workers of its machine use.
	ByURL map[string]float64
	// Workers is the number of workers that are up.
	Workers int
}

// local matches an address that means another server on each machine.
var local = lazyregexp.New(`(^|/|@)(127\.|localhost\b|\[::1\])`)

// shareOf divides the servers by the workers' rollouts in flight, because these hold cache also between their
// requests. A worker gets only what the others have given up.
func shareOf(m *member, live []*member) share {
	if m.State != stateUp {
		m.part = 0
		return share{}
	}
	demand := func(m *member) float64 { return float64(max(1, m.Progress.InFlight)) }
	total := 0.0
	onHost := 0.0
	free := 1.0
	workers := 0
	for _, other := range live {
		if other.State != stateUp {
			continue
		}
		workers++
		total += demand(other)
		if other.Host == m.Host {
			onHost += demand(other)
		}
		if other != m {
			free -= other.part
		}
	}
	// The others hear of a smaller part only at their next report. Until then, the sum must not exceed 1.
	m.part = max(0, min(demand(m)/total, free))
	out := share{m.part, map[string]float64{}, workers}
	for _, s := range m.Progress.Servers {
		if local.MatchString(s.URL) {
			out.ByURL[s.URL] = demand(m) / onHost
		}
	}
	return out
}

// demand implements [engine.Config].Demand.
func (s *session) demand() engine.Demand {
	// Until the owner has said how many workers there are, this one must not take the tasks of all.
	return engine.Demand{Workers: cmp.Or(int(s.workers.Load()), math.MaxInt32)}
}

// useShare tells the policy its share of the servers. A job that runs beside the main job uses the main job's share.
func (s *session) useShare(got share) {
	var j *workerJob
	s.change(func() { j = s.job })
	s.workers.Store(int64(got.Workers))
	if j != nil && s.policy == nil {
		j.Model.Can.Control().Share(got.Part, got.ByURL)
	}
}
