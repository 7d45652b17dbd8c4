package adviser

import (
	"slices"
	"time"

	"focus/internal/batch/events"
	"focus/internal/batch/tally"
	"focus/policy"
)

// startSamples starts a goroutine that reports what the run is doing to [Adviser].Sample, and returns a function that
// stops it. The time between samples grows with the run up to a second, so that a short run and each batch of a long
// training have enough samples.
func (a *Adviser) startSamples(run events.Started) (end func()) {
	if a.Sample == nil {
		return func() {}
	}
	stop := make(chan struct{})
	go func() {
		began := time.Now()
		for last := began; ; {
			select {
			case <-time.After(min(5*time.Millisecond+last.Sub(began)/200, time.Second)):
			case <-stop:
				return
			}
			now := time.Now()
			if m, works := a.momentOf(run); works {
				a.Sample(m, now.Sub(last))
			}
			last = now
		}
	}()
	return func() { stop <- struct{}{} }
}

// momentOf returns what a run is doing. It reports false while the job only waits for its trainer or for tasks.
func (a *Adviser) momentOf(run events.Started) (m tally.Moment, works bool) {
	load := run.Load()
	if load.InFlight == 0 {
		return tally.Moment{Unwritten: true}, load.Unwritten > 0
	}
	m = tally.Moment{Full: load.Full, Short: load.Short, Busy: load.Busy, Unwritten: load.WriterFull}
	m.NeedsSplit = a.NeedsSplit != nil && a.NeedsSplit()
	m.AwaitsShared = a.AwaitsShared != nil && a.AwaitsShared()
	if run.Servers != nil {
		all := run.Servers()
		m.Queued, m.Held = queues(all, load.Asking)
		m.CacheFull = slices.ContainsFunc(all, func(s policy.Server) bool { return s.CacheFull })
		m.Paused = load.Asking > 0 && mostArePaused(all)
	}
	return m, true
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
