package job

import (
	"cmp"
	"runtime/metrics"
	"slices"
	"strings"
	"sync"
	"time"

	"focus/internal/batch/tally"
	"focus/internal/config"
	"focus/policy"
)

// starved reports whether goroutines wait while all cores are in use.
func starved() bool {
	s := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}, {Name: "/sched/goroutines/running:goroutines"}, {Name: "/sched/gomaxprocs:threads"}}
	metrics.Read(s)
	return s[0].Value.Uint64()+s[1].Value.Uint64() > s[2].Value.Uint64()
}

// timeAccount adds up where the time of a run has gone since this process started it, to name the slowest part. It is
// safe for concurrent use.
type timeAccount struct {
	// earlier has the seconds that the run had spent before this process started.
	earlier tally.Account
	// disk is the result of [Live.WatchDisk].
	disk func() tally.Disk

	mu      sync.Mutex
	spent   tally.Spent
	trainer tally.Trainer
}

func (t *timeAccount) setTrainer(trainer tally.Trainer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.trainer = trainer
}

func (t *timeAccount) add(m tally.Moment, d time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.spent.Add(m, d)
}

func (t *timeAccount) bound(p tally.Parts, now tally.Account) tally.Bound {
	t.mu.Lock()
	defer t.mu.Unlock()
	// The moments cover only the time in which the job worked, so they cannot show the trainer.
	if b := t.trainer.Bound(); b.By != "" {
		return b
	}
	if t.disk != nil {
		p.Disk = t.disk()
	}
	return t.spent.Bound(p, now.Since(t.earlier))
}

// Parts returns, for each part of the job, the advice to give if that part is the slowest.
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
	// A plug-in that serves the policy passes the API key of that server in a variable whose name says which one it is.
	switch variable := l.Plan.Config.Policy.Text("api_key_env"); {
	case strings.HasPrefix(variable, "FOCUS_SAMPLER_"):
		onServers = tally.Change("the trainer's own model samples, so add ranks, or set", "use_vllm", " in its config; on a CPU, try the local engine")
	case strings.HasPrefix(variable, "FOCUS_TINKER_"):
		onServers = tally.Change("Tinker's service samples, so only more requests at once can help: raise", "run.concurrency", "")
	}
	return tally.Parts{
		Servers:     onServers,
		Environment: cmp.Or(remedyOf(&r.Envs, envs), general),
		Replay:      tally.Change("branch less often, or compare `replay` and `copy` as", "env.branching", ""),
		Methods:     methods,
		Rewards:     scorers,
		Remote:      l.Model.Can.HasServers(),
		Embedded:    model.Embedded,
		Fixed:       l.Sources.fixedBy(l.Plan),
		SetsCache:   cmp.Or(l.Plan.Config.Policy.Text("cache_tokens"), "0") != "0",
		Recomputed:  tally.Recomputed(servers),
	}
}

// remedyOf joins the advice on how to make the kinds of these sections faster. The result names the job key of the
// first section that has one.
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
