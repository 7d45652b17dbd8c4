package job

import (
	"runtime/metrics"
	"time"

	"focus/internal/config"
	"focus/internal/tally"
)

// sample counts a moment of the engine.
func (r *running) sample(m tally.Moment, d time.Duration) {
	m.Busy = m.Busy || r.live.Plan.Workers == nil && r.live.starved() // a worker has asked itself
	r.spent.Add(m, d)
}

// starved reports whether goroutines wait while all cores are in use.
func starved() bool {
	s := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}, {Name: "/sched/goroutines/running:goroutines"}, {Name: "/sched/gomaxprocs:threads"}}
	metrics.Read(s)
	return s[0].Value.Uint64()+s[1].Value.Uint64() > s[2].Value.Uint64()
}

// parts says how each part of the job gets faster. Of several environments or rewards, the last
// one with a limit of its own is named.
func (l *Live) parts() tally.Parts {
	more := tally.Change("make that faster, or raise", "run.concurrency", " if it can do more at once")
	p := tally.Parts{Servers: more, Environment: more, Rewards: more, Remote: l.Can.Servers != nil}
	switch l.Plan.Config.Policy.Kind {
	case "server":
		p.Servers = tally.Change("add replicas to", "policy.urls", "")
	case "vllm":
		p.Servers = tally.Change("add replicas with `policy.kind: server` and", "policy.urls", "")
	case "openai":
		p.Servers = tally.Change("raise", "policy.connections", " if the API allows it")
	case "tinylm":
		p.Servers, p.Embedded = tally.Change("the model runs in this process, so give", "policy.engine.workers", " more cores"), true
	}
	limits := map[string]string{"python": "python.workers", "command": "reward.workers", "http": "reward.connections", "judge": "reward.connections"}
	name := func(remedy *tally.Remedy, s config.Section) {
		if key := limits[s.Kind]; key != "" {
			*remedy = tally.Change("raise", key, ", or `run.concurrency` if they are idle")
		}
	}
	for _, s := range l.Sources {
		name(&p.Environment, s.Plan.Config.Env)
		for _, reward := range s.Plan.Config.Reward {
			name(&p.Rewards, reward)
		}
	}
	return p
}
