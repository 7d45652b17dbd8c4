package job

import (
	"cmp"
	"runtime/metrics"
	"strings"

	"focus/cmd/internal/run/tally"
	"focus/internal/config"
	"focus/policy"
)

// starved reports whether goroutines wait while all cores are in use.
func starved() bool {
	s := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}, {Name: "/sched/goroutines/running:goroutines"}, {Name: "/sched/gomaxprocs:threads"}}
	metrics.Read(s)
	return s[0].Value.Uint64()+s[1].Value.Uint64() > s[2].Value.Uint64()
}

// parts says how each part of the job gets faster.
func (l *Live) parts(servers []policy.Server) tally.Parts {
	r := l.Plan.registry
	var envs, rewards []config.Section
	for _, s := range l.Sources {
		envs = append(envs, s.Plan.Config.Env)
		rewards = append(rewards, s.Plan.Config.Reward...)
	}
	model := KindOf(&r.Policies, l.Plan.Config.Policy)
	general := tally.Change("make that faster, or raise", "run.concurrency", " if it can do more at once")
	return tally.Parts{
		Servers:     cmp.Or(model.Faster, general),
		Environment: cmp.Or(remedyOf(&r.Envs, envs), general),
		Rewards:     cmp.Or(remedyOf(&r.Rewards, rewards), general),
		Remote:      l.Can.Servers != nil,
		Embedded:    model.Embedded,
		Fixed:       l.fixedBy(),
		SetsCache:   cmp.Or(l.Plan.Config.Policy.Text("cache_tokens"), "0") != "0",
		Recomputed:  tally.Recomputed(servers),
	}
}

// remedyOf says how to raise the limits that these sections have of their own. The key is that of the first.
func remedyOf(kinds config.Kinds, sections []config.Section) (all tally.Remedy) {
	for _, s := range sections {
		one := KindOf(kinds, s).Faster
		if all.Key == "" {
			all = one
		} else if !strings.Contains(all.Advice, one.Advice) {
			all.Advice += "; or " + one.Advice
		}
	}
	return all
}
