package batch

import (
	"slices"
	"sync/atomic"
	"time"

	"focus/internal/batch/tally"
	"focus/policy"
)

// gauges count the rollouts that are playing, and the requests to the policy that are under way.
type gauges struct{ playing, asking atomic.Int64 }

// sample starts a goroutine that reports what the run is doing to Config.Sample, and returns a function that stops it.
// The time between samples grows with the run up to a second, so that a short run and each batch of a long training
// have enough samples.
func (e *engine) sample() (end func()) {
	if e.Sample == nil {
		return func() {}
	}
	stop := make(chan struct{})
	servers := e.Policy.Abilities().Servers
	go func() {
		began := time.Now()
		for last := began; ; {
			select {
			case <-time.After(min(5*time.Millisecond+last.Sub(began)/200, time.Second)):
			case <-stop:
				return
			}
			now := time.Now()
			if e.Count.InFlight.Load() == 0 {
				// No sample is taken while the job waits for its trainer or for tasks, unless groups wait for the writer.
				if len(e.groups) > 0 {
					e.Sample(tally.Moment{Unwritten: true}, now.Sub(last))
				}
				last = now
				continue
			}
			asking := int(e.gauges.asking.Load())
			m := e.moment()
			m.Busy = m.Busy || e.Starved != nil && e.Starved()
			m.NeedsSplit = e.NeedsSplit != nil && e.NeedsSplit()
			m.AwaitsShared = e.AwaitsShared != nil && e.AwaitsShared()
			if e.governor != nil {
				m.Short = e.governor.shortOf()
			}
			if servers != nil {
				all := servers()
				m.Queued, m.Held = queues(all, asking)
				m.CacheFull = slices.ContainsFunc(all, func(s policy.Server) bool { return s.CacheFull })
				m.Paused = asking > 0 && mostArePaused(all)
			}
			e.Sample(m, now.Sub(last))
			last = now
		}
	}()
	return func() { stop <- struct{}{} }
}

func (e *engine) moment() tally.Moment {
	unwritten := len(e.groups) == cap(e.groups)
	return tally.Moment{
		Full: int(e.Count.InFlight.Load()) >= e.concurrency(), Unwritten: unwritten,
		// Many unread results show that the engine's one goroutine is behind.
		Busy: !unwritten && len(e.results) > e.Concurrency/4,
	}
}

// mostArePaused reports whether more than half of the servers that are up are paused.
func mostArePaused(servers []policy.Server) bool {
	var up, paused int
	for _, s := range servers {
		if s.State != policy.ServerUp {
			continue
		}
		up++
		if s.Paused {
			paused++
		}
	}
	return 2*paused > up
}

// fullCache is the use of a server's KV cache at which more requests do not help.
const fullCache = 0.9

// queues reports where requests wait. queued says that half of the servers are full, or that none is up. held says that
// the limit of connections holds back a tenth of the requests. Requests also wait after a server has turned them away,
// and that server then counts as full.
func queues(servers []policy.Server, asking int) (queued, held bool) {
	var up, full, open int
	for _, s := range servers {
		open += s.Open
	}
	unsent := asking-open > asking/10
	for _, s := range servers {
		if s.State != policy.ServerUp {
			continue
		}
		up++
		if s.CacheFull || s.Waiting > 0 || s.KVCache >= fullCache || unsent && s.Failed > s.Requests/10 {
			full++
		}
		// The key policy.connections limits the open requests of all servers together.
		held = held || unsent && open >= s.Limit
	}
	return asking > 0 && 2*full >= up, held
}
