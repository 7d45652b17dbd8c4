package fake

import (
	"maps"
	"sync"
	"sync/atomic"
)

// Stats has the counters of a server.
type Stats struct {
	// Requests counts all completion requests, also those with faults.
	Requests int64 `json:"requests"`
	// Answered counts the requests that got a completion, correct or not.
	Answered int64 `json:"answered"`
	// Active is the number of requests in flight, and Peak its highest value.
	Active int64 `json:"active"`
	Peak   int64 `json:"peak"`
	// Gone counts the requests whose client disconnected before the reply.
	Gone int64 `json:"gone"`
	// Refused counts the requests that the server refused as invalid.
	Refused int64 `json:"refused"`
	// PromptIDs and SampledIDs count the ids of answered completions.
	PromptIDs  int64 `json:"prompt_ids"`
	SampledIDs int64 `json:"sampled_ids"`
	// CachedIDs is the part of PromptIDs that was in the prefix cache.
	CachedIDs int64 `json:"cached_ids,omitempty"`
	// ExpertRows counts the positions whose routed experts were sent.
	ExpertRows int64 `json:"expert_rows,omitempty"`
	// Aborts counts calls of an abort route.
	Aborts int64 `json:"aborts"`
	// Faults counts the applied faults.
	Faults map[Fault]int64 `json:"faults"`
}

// counters has the current values of Stats.
type counters struct {
	arrived, answered, active, peak, gone    atomic.Int64
	refused, prompt, cached, sampled, aborts atomic.Int64
	expertRows                               atomic.Int64

	mu       sync.Mutex
	faults   map[Fault]int64
	recorded []Request
}

// enter counts a new request. It returns its number and how many are active.
func (c *counters) enter() (number, active int64) {
	number = c.arrived.Add(1) - 1
	active = c.active.Add(1)
	for peak := c.peak.Load(); active > peak; peak = c.peak.Load() {
		if c.peak.CompareAndSwap(peak, active) {
			break
		}
	}
	return number, active
}

func (c *counters) fault(f Fault) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.faults == nil {
		c.faults = map[Fault]int64{}
	}
	c.faults[f]++
}

func (c *counters) record(r *Request, most int) {
	if most == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.recorded) < most {
		c.recorded = append(c.recorded, r.clone())
	}
}

// Stats returns the current counters.
func (s *Server) Stats() Stats {
	c := &s.counters
	c.mu.Lock()
	defer c.mu.Unlock()
	return Stats{
		Requests: c.arrived.Load(), Answered: c.answered.Load(), Active: c.active.Load(), Peak: c.peak.Load(),
		Gone: c.gone.Load(), Refused: c.refused.Load(), PromptIDs: c.prompt.Load(), SampledIDs: c.sampled.Load(),
		CachedIDs: c.cached.Load(), ExpertRows: c.expertRows.Load(), Aborts: c.aborts.Load(), Faults: maps.Clone(c.faults),
	}
}

// Recorded returns the first Config.Record requests that could be read.
func (s *Server) Recorded() []Request {
	s.counters.mu.Lock()
	defer s.counters.mu.Unlock()
	return append([]Request(nil), s.counters.recorded...)
}
