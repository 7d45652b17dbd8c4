package job

import (
	"cmp"
	"runtime/metrics"
	"slices"
	"strings"
	"sync"
	"time"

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

// load adds up what a run does since this process has started it. It is safe for concurrent use.
type load struct {
	// earlier is the account at that start.
	earlier tally.Account

	mu    sync.Mutex
	spent tally.Spent
}

func (l *load) add(m tally.Moment, d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.spent.Add(m, d)
}

func (l *load) bound(p tally.Parts, now tally.Account) tally.Bound {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.spent.Bound(p, now.Since(l.earlier))
}

// Parts says how each part of the job gets faster.
func (l *Live) Parts(servers []policy.Server) tally.Parts {
	r := l.Plan.registry
	var envs, rewards []config.Section
	for _, s := range l.Sources {
		envs = append(envs, s.Plan.Config.Env)
		rewards = append(rewards, s.Plan.Config.Reward...)
	}
	model := KindOf(&r.Policies, l.Plan.Config.Policy)
	general := tally.Change("make that faster, or raise", "run.concurrency", " if it can do more at once")
	scorers := cmp.Or(remedyOf(&r.Rewards, rewards), general)
	if slices.ContainsFunc(l.Sources, func(s *Source) bool { return s.Plan.Config.Teacher.Given() }) {
		scorers.Advice += "; or give `teacher` more servers"
	}
	methods := tally.Change("make the context manager, search or estimator faster; code in files can use all", "python.workers", "")
	if l.Plan.Config.Value.Given() {
		methods.Advice += "; for a value model in a file, raise `value.workers` or `value.batch`"
	}
	onServers := cmp.Or(model.Faster, general)
	// FocusTrainer serves its own model, and gives the job the key of that server in such a variable.
	if strings.HasPrefix(l.Plan.Config.Policy.Text("api_key_env"), "FOCUS_SAMPLER_") {
		onServers = tally.Change("the trainer's own model samples, so add ranks, or set", "use_vllm", " in its config; on a CPU, try the local engine")
	}
	return tally.Parts{
		Servers:     onServers,
		Environment: cmp.Or(remedyOf(&r.Envs, envs), general),
		Replay:      tally.Change("branch less often, or compare `replay` and `copy` as", "env.branching", ""),
		Methods:     methods,
		Rewards:     scorers,
		Remote:      l.Model.Can.Servers != nil,
		Embedded:    model.Embedded,
		Fixed:       l.Sources.fixedBy(l.Plan),
		SetsCache:   cmp.Or(l.Plan.Config.Policy.Text("cache_tokens"), "0") != "0",
		Recomputed:  tally.Recomputed(servers),
	}
}

// remedyOf says how to raise the limits that these sections have of their own. The key is that of the first.
func remedyOf(kinds config.Kinds, sections []config.Section) (all tally.Remedy) {
	for _, s := range sections {
		one := KindOf(kinds, s).Faster
		if strings.HasPrefix(cmp.Or(s.Text("path"), s.Kind), "object:") {
			one = tally.Change("an object runs in your own process: make it async if it waits, or put it into a file, which uses all", "python.workers", "")
		}
		if all.Key == "" {
			all = one
		} else if !strings.Contains(all.Advice, one.Advice) {
			all.Advice += "; or " + one.Advice
		}
	}
	return all
}
