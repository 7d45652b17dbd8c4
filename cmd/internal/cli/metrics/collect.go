package metrics

import (
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"focus/cmd/internal/cli/metrics/progress"
	"focus/cmd/internal/training"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/host/account"
	"focus/policy"
)

const (
	counter = prometheus.CounterValue
	gauge   = prometheus.GaugeValue
)

// stalenessBounds are the upper bounds of the buckets of focus_group_staleness.
var stalenessBounds = []float64{0, 1, 2, 4, 8, 16, 32}

// Describe implements [prometheus.Collector]. It sends nothing, because the metrics depend on the state of the job.
func (p *Process) Describe(chan<- *prometheus.Desc) {}

// Collect implements [prometheus.Collector].
func (p *Process) Collect(out chan<- prometheus.Metric) {
	// The session warns while it holds its lock, so its totals are read without the lock of the process.
	var totals *training.Totals
	if p.Training != nil {
		totals = new(p.Training())
	}
	for _, m := range p.metrics(totals) {
		out <- m
	}
}

// metrics returns all that a scrape gets. totals is nil unless the job serves a trainer.
func (p *Process) metrics(totals *training.Totals) (all []prometheus.Metric) {
	p.mu.Lock()
	defer p.mu.Unlock()
	set := p.newSet()
	p.sendState(set.add)
	outages(p.progress, set.add)
	progress.Servers(withoutLeftServers(p.progress), set.add)
	if p.before == nil {
		progress.InFlight(p.progress, set.add)
	} else {
		maps.Copy(set.samples, p.sinceStart())
	}
	switch {
	case totals != nil:
		steps(*totals, set.add)
		all = append(all, p.staleness(totals.Staleness))
	case p.before != nil:
		dropped("outage", int(p.progress.Dropped), set.add)
		bound(p.progress.Bound, set.add)
	}
	for key, s := range set.samples {
		all = append(all, p.metric(key, s))
	}
	return all
}

func (p *Process) newSet() seriesSet {
	return seriesSet{secrets: p.secrets, samples: map[seriesKey]sample{}, shown: p.causes}
}

func (p *Process) desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("focus_"+name, help, labels, prometheus.Labels{"command": p.command})
}

func (p *Process) metric(key seriesKey, s sample) prometheus.Metric {
	var names, values []string
	for _, l := range key.labels {
		if l.name != "" {
			names = append(names, l.name)
			values = append(values, l.value)
		}
	}
	if s.kind == counter {
		s.value = p.rising.Value(key.name, s.value, values...)
	}
	desc := p.desc(key.name, s.help, names...)
	m, err := prometheus.NewConstMetric(desc, s.kind, s.value, values...)
	if err != nil {
		return prometheus.NewInvalidMetric(desc, err)
	}
	return m
}

func (p *Process) sendState(send progress.Send) {
	for _, s := range states {
		value := 0.0
		if s == p.state {
			value = 1
		}
		send(gauge, "state", "1 for what the process does now.", value, "state", string(s))
	}
	for code, n := range p.warnings {
		send(gauge, "warnings", "Warnings of this process, by their code.", float64(n), "code", code)
	}
}

// sinceStart returns the counts of the run. Its counters leave out what earlier processes have counted.
func (p *Process) sinceStart() map[seriesKey]sample {
	before := p.newSet()
	ofRun(rundir.Progress{Tally: *p.before}, before.add)
	now := p.newSet()
	ofRun(p.progress, now.add)
	for key, s := range now.samples {
		if s.kind != counter {
			continue
		}
		s.value -= before.samples[key].value
		now.samples[key] = s
	}
	return now.samples
}

func ofRun(p rundir.Progress, send progress.Send) {
	progress.Counts(p, send)
	send(gauge, "rollouts_finished", "Finished rollouts, also from before the run was resumed.", float64(p.Finished))
	for _, part := range account.Parts(p.Seconds.Mean) {
		seconds := part.Seconds * float64(p.Seconds.Rollouts)
		send(counter, "rollout_seconds_total", "Time of the rollouts of finished groups, by what they waited for.", seconds, "part", part.Name)
	}
}

// withoutLeftServers keeps the series from growing in a cluster that replaces its servers.
func withoutLeftServers(p rundir.Progress) rundir.Progress {
	p.Servers = slices.DeleteFunc(slices.Clone(p.Servers), func(s policy.Server) bool { return s.State == policy.ServerLeft })
	return p
}

func outages(p rundir.Progress, send progress.Send) {
	send(gauge, "rollouts_waiting", "Rollouts that wait for a server or service that is gone.", float64(p.Waiting))
	send(gauge, "outage_seconds", "The longest wait for a server or service that is gone. The job stops at run.outage_wait.", p.Waited)
}

func dropped(reason string, groups int, send progress.Send) {
	send(counter, "groups_dropped_total", "Groups that were generated and not used, by the reason.", float64(groups), "reason", reason)
}

func bound(b tally.Bound, send progress.Send) {
	if b.By != "" {
		send(gauge, "bound_ratio", "Share of the time in which this part kept the run, or the last batch, from being faster.", b.Share, "by", b.By)
	}
}

func steps(t training.Totals, send progress.Send) {
	send(counter, "steps_total", "Batches that the trainer has taken.", float64(t.Steps))
	send(gauge, "weight_updates", "Updates of the weights in the whole training. A rollback lowers it.", float64(t.Updates))
	// Only the trainer knows when a loop with record_step waits. A 0 would say that it never does.
	if t.Waited > 0 {
		send(counter, "trainer_wait_seconds_total", "Time that the trainer has waited for its batches. The wait is not measured for batches that the trainer reports with `record_step`.", t.Waited)
	}
	dropped("stale", t.Dropped.Stale, send)
	dropped("zero_spread", t.Dropped.ZeroSpread, send)
	dropped("failed", t.Dropped.Failed, send)
	dropped("outage", t.Dropped.Outage, send)
	bound(t.Bound, send)
}

// staleness returns the histogram of the groups, which are counted by their staleness.
func (p *Process) staleness(groups map[int]int) prometheus.Metric {
	var count uint64
	var sum float64
	for staleness, n := range groups {
		count += uint64(n)
		sum += float64(staleness * n)
	}
	buckets := map[float64]uint64{}
	for _, limit := range stalenessBounds {
		buckets[limit] = 0
		for staleness, n := range groups {
			if float64(staleness) <= limit {
				buckets[limit] += uint64(n)
			}
		}
	}
	desc := p.desc("group_staleness", "Weight updates between the start of a group and the batch in which the trainer took it.")
	return prometheus.MustNewConstHistogram(desc, count, sum, buckets)
}
