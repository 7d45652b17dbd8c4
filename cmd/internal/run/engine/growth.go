package engine

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"focus/cmd/internal/run/tally"
	"focus/internal/concurrency"
	"focus/internal/sandbox"
	"focus/internal/throttle"
	"focus/policy"
)

const (
	// steerEvery is how often the limit is computed, and growEvery how often it may grow by the servers' load.
	steerEvery = 100 * time.Millisecond
	growEvery  = time.Second
	// The machine is read at most every minReadPause, and at least every maxReadPause. Between these, the
	// readings take a twentieth of the time.
	minReadPause = 200 * time.Millisecond
	maxReadPause = time.Second
)

// Growth lets more than [Config].Concurrency rollouts play at once.
type Growth struct {
	// Environment says that a rollout can have several turns.
	Environment bool
	Weight      Weight
	Meter       Meter
}

// Meter reads the machine, if that is possible. FreeMemory is quick, and can be called during Read.
type Meter interface {
	Read() (u sandbox.Usage, known bool)
	FreeMemory() (bytes int64, known bool)
}

// Demand is what others say about the number of rollouts that an engine should play.
type Demand struct {
	// Groups is the number of groups that a trainer waits for.
	Groups int
	// Workers is the number of engines that share the servers. 0 is like 1.
	Workers int
}

// governor sets the limit of an engine whose concurrency grows. Its own goroutines read the servers and the
// machine, so that the engine does not wait for that.
type governor struct {
	engine  *engine
	servers func() []policy.Server
	rule    concurrency.Rule
	room    room
	tries   tries
	// nextGrowth and nextReading are the earliest times for these.
	nextGrowth, nextReading time.Time
	// lagged is when the environment last lagged, and laggedLimit the limit that followed from it.
	lagged      time.Time
	laggedLimit int

	// ceiling is the result of the last step, and short the resource that has lowered it.
	ceiling atomic.Int64
	short   atomic.Value
	// busiest is the most rollouts that were in flight since the last step.
	busiest atomic.Int64
	// wake tells the engine that the limit may have risen.
	wake chan struct{}
}

// govern starts a governor if the concurrency grows. The function that it returns ends it.
func (e *engine) govern(ctx context.Context) (end func()) {
	servers := e.Policy.Abilities().Servers
	if e.Growth == nil || servers == nil {
		return func() {}
	}
	g := &governor{
		engine: e, servers: servers, wake: make(chan struct{}, 1), nextGrowth: time.Now().Add(growEvery),
		rule: concurrency.Rule{Least: e.Concurrency, Environment: e.Growth.Environment, GroupSize: e.Strategy.Rollouts},
		room: room{weight: e.Growth.Weight, busiest: e.Concurrency},
	}
	g.tries.onSettled = g.ring
	e.governor = g
	g.read(ctx)
	g.steer(ctx)
	ctx, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	reserve := g.room.reserve
	running.Go(func() { repeat(ctx, func() { g.steer(ctx) }) })
	// A reading of all processes is slowest just when they take the memory, so this does not wait for one.
	running.Go(func() { repeat(ctx, func() { g.keepFree(reserve) }) })
	return func() {
		stop()
		running.Wait()
	}
}

// repeat calls f every steerEvery until ctx ends.
func repeat(ctx context.Context, f func()) {
	tick := time.NewTicker(steerEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			f()
		case <-ctx.Done():
			return
		}
	}
}

// keepFree ends some of the rollouts that the growth has added, if less memory than the reserve is free.
func (g *governor) keepFree(reserve int64) {
	if g.tries.startingCount()+g.tries.settledCount() <= g.rule.Least {
		return
	}
	if free, known := g.engine.Growth.Meter.FreeMemory(); known && free < reserve {
		g.tries.shed(g.rule.Least)
	}
}

// limit returns how many rollouts may play now.
func (g *governor) limit() int {
	ceiling := int(g.ceiling.Load())
	if g.room.weight == Light {
		return ceiling
	}
	// To start is the dearest part of many rollouts. No more of them start at once than without growth.
	return min(ceiling, g.rule.Least+g.tries.settledCount())
}

func (g *governor) ring() {
	select {
	case g.wake <- struct{}{}:
	default:
	}
}

// loadsOf returns what the rule of the concurrency reads of each server.
func loadsOf(servers []policy.Server) []concurrency.Server {
	loads := make([]concurrency.Server, len(servers))
	for i, s := range servers {
		loads[i] = concurrency.Server{
			Up: s.State == policy.ServerUp, Ranks: s.Ranks, CacheSize: s.CacheSize, CacheFull: s.CacheFull, Open: s.Open, Limit: s.Limit,
			Waiting: s.Waiting, KVCache: s.KVCache, LoadUnknown: s.LoadUnknown,
		}
	}
	return loads
}

// steer computes the limit.
func (g *governor) steer(ctx context.Context) {
	e := g.engine
	inFlight := e.Count.InFlight.Load()
	s := concurrency.State{
		Servers: loadsOf(g.servers()),
		// A rollout that has ended leaves a gap for a moment, which must not hide that the limit is used up.
		InFlight: int(max(inFlight, g.busiest.Swap(0))),
		Asking:   int(e.gauges.asking.Load()),
	}
	if e.Demand != nil {
		d := e.Demand()
		s.Groups = d.Groups
		s.Workers = d.Workers
	}
	now := time.Now()
	if !now.Before(g.nextGrowth) {
		g.nextGrowth = now.Add(growEvery)
		if g.engineKeepsUp(s.InFlight) {
			g.rule.Next(s)
		}
	}
	wanted := g.rule.Wanted(s)
	if max(wanted, s.InFlight) > g.rule.Least && !now.Before(g.nextReading) {
		g.read(ctx)
	}
	s.Room = g.room.fits - s.InFlight
	limit := int64(g.rule.Limit(s))
	short := g.room.short
	if int(limit) == wanted {
		short = ""
	}
	g.short.Store(short)
	if g.ceiling.Swap(limit) < limit {
		g.ring()
	}
}

// engineKeepsUp reports whether this process has time for more rollouts, and most of those in flight play. The
// others wait for their rewards, for the writer, or for another try.
func (g *governor) engineKeepsUp(inFlight int) bool {
	e := g.engine
	m := e.moment()
	starved := m.Busy || e.Starved != nil && e.Starved()
	playing := max(e.gauges.playing.Load(), e.gauges.asking.Load())
	return !starved && !m.Unwritten && 2*int(playing) >= inFlight
}

// read finds out how many rollouts the machine has room for.
func (g *governor) read(ctx context.Context) {
	e := g.engine
	began := time.Now()
	inFlight := int(e.Count.InFlight.Load())
	usage, known := e.Growth.Meter.Read()
	g.nextReading = time.Now().Add(min(max(20*time.Since(began), minReadPause), maxReadPause))
	if !known {
		g.room.guess()
		return
	}
	g.room.measure(usage, inFlight)
	if g.environmentLags(usage, throttle.Queued(ctx)) {
		g.lagged = began
		g.laggedLimit = inFlight - inFlight/20
	}
	// A queue can be empty for a moment, as when many rollouts end together.
	if began.Sub(g.lagged) <= growEvery {
		g.room.lower(g.laggedLimit, "")
	}
}

// environmentLags reports whether most rollouts are in their environment, and many of them wait there for a core, a
// Python worker or a sandbox. More rollouts would then only make each call slower. Rollouts that are still
// starting do not count, because their number does not grow.
func (g *governor) environmentLags(usage sandbox.Usage, queued int) bool {
	e := g.engine
	starting := g.tries.startingCount()
	settled := int(e.gauges.playing.Load()) - starting
	if 2*int(e.gauges.asking.Load()) >= settled {
		return false
	}
	return usage.Runnable-starting >= usage.Cores || queued-starting > usage.Cores+settled/4
}

// shortOf returns the resource that keeps the limit lower than the servers need it.
func (g *governor) shortOf() tally.Resource {
	short, _ := g.short.Load().(tally.Resource)
	return short
}
