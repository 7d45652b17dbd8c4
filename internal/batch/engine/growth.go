package engine

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"focus/internal/batch/events"
	"focus/internal/fault/throttle"
	"focus/internal/host/concurrency"
	"focus/internal/host/hostlimit"
	"focus/policy"
)

const (
	// steerEvery is how often the limit of concurrent rollouts is computed. growEvery is how often the
	// servers' load may raise it.
	steerEvery = 100 * time.Millisecond
	growEvery  = time.Second
	// The time between two measurements of the machine's memory, files and processes lies between minReadPause and
	// maxReadPause. Within these bounds, measuring takes a twentieth of the time.
	minReadPause = 200 * time.Millisecond
	maxReadPause = time.Second
)

// Growth lets more than [Config].Concurrency rollouts play at once.
type Growth struct {
	// Environment says that the job has an environment, so that a rollout can have several turns.
	Environment bool
	Weight      Weight
	Meter       Meter
}

// Meter measures how much of the machine's resources is used, and reports false if it cannot. FreeMemory is quick, and
// can be called during Read.
type Meter interface {
	Read() (u hostlimit.Usage, known bool)
	FreeMemory() (bytes int64, known bool)
}

// Demand has the facts from outside the engine that decide how many rollouts it should play at once.
type Demand struct {
	// Groups is the number of groups that a trainer waits for.
	Groups int
	// Workers is the number of engines that share the model's servers. 0 counts as 1.
	Workers int
}

// governor sets how many rollouts may play at once, in an engine whose concurrency grows. Its own goroutines measure
// the load of the servers and the machine, so that the engine does not wait for that.
type governor struct {
	meter Meter
	// demand is [Config].Demand. gauges and load say what the engine is doing.
	demand  func() Demand
	gauges  *gauges
	load    func() events.Load
	servers func() []policy.Server
	rule    concurrency.Rule
	room    room
	tries   tries
	// nextGrowth is the earliest time at which the limit may grow again, and nextReading the earliest time to measure
	// the machine again.
	nextGrowth, nextReading time.Time
	// lagged is the last time at which rollouts queued up in the environment. laggedLimit is the lower limit of
	// rollouts that followed from that.
	lagged      time.Time
	laggedLimit int

	// ceiling is the most recently computed limit of rollouts. short is the [concurrency.Resource] whose
	// shortage has lowered it, if any.
	ceiling atomic.Int64
	short   atomic.Value
	// busiest is the highest number of rollouts in flight since the limit was last computed.
	busiest atomic.Int64
	// wake tells the engine that the limit may have risen.
	wake chan struct{}
}

// govern starts a governor if the concurrency can grow. It returns a function that stops the governor.
func (e *engine) govern(ctx context.Context) (end func()) {
	can := e.Policy.Abilities()
	if e.Growth == nil || !can.HasServers() {
		return func() {}
	}
	g := &governor{
		meter: e.Growth.Meter, demand: e.Demand, gauges: &e.gauges, load: e.load,
		servers: can.ListServers, wake: make(chan struct{}, 1), nextGrowth: time.Now().Add(growEvery),
		rule: concurrency.Rule{Least: e.Concurrency, Environment: e.Growth.Environment, GroupSize: e.Strategy.Rollouts},
		room: room{weight: e.Growth.Weight, busiest: e.Concurrency},
	}
	g.tries.onSettled = g.wakeEngine
	e.governor = g
	g.read(ctx)
	g.steer(ctx)
	ctx, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	reserve := g.room.reserve
	running.Go(func() { repeat(ctx, func() { g.steer(ctx) }) })
	// Free memory is checked on a goroutine of its own. Measuring all processes is slowest just when they
	// use up the memory.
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

// keepFree cancels some of the rollouts beyond the initial concurrency, if less memory than the reserve is free.
func (g *governor) keepFree(reserve int64) {
	if g.tries.startingCount()+g.tries.settledCount() <= g.rule.Least {
		return
	}
	if free, known := g.meter.FreeMemory(); known && free < reserve {
		g.tries.shed(g.rule.Least)
	}
}

// limit returns how many rollouts may play now.
func (g *governor) limit() int {
	ceiling := int(g.ceiling.Load())
	if g.room.weight == Light {
		return ceiling
	}
	// Starting is the most expensive part of many rollouts, such as a sandbox. So no more rollouts may be starting at
	// once than the initial concurrency allows.
	return min(ceiling, g.rule.Least+g.tries.settledCount())
}

func (g *governor) wakeEngine() {
	select {
	case g.wake <- struct{}{}:
	default:
	}
}

// loadsOf converts the state of each server into the input of the rule that sets the concurrency.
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

// steer computes how many rollouts may play at once, from the load of the servers and the room on the machine.
func (g *governor) steer(ctx context.Context) {
	inFlight := g.gauges.inFlight.Load()
	s := concurrency.State{
		Servers: loadsOf(g.servers()),
		// The peak since the last computation counts. A rollout that has just ended frees its slot for a moment, which
		// must not hide that the limit is used up.
		InFlight: int(max(inFlight, g.busiest.Swap(0))),
		Asking:   int(g.gauges.asking.Load()),
	}
	if g.demand != nil {
		d := g.demand()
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
		g.wakeEngine()
	}
}

// engineKeepsUp reports whether this process has time for more rollouts, and at least half of the rollouts in flight
// are playing. The others wait for their rewards, for the writer, or for another try.
func (g *governor) engineKeepsUp(inFlight int) bool {
	load := g.load()
	playing := max(g.gauges.playing.Load(), g.gauges.asking.Load())
	return !load.Busy && !load.WriterFull && 2*int(playing) >= inFlight
}

// read finds out how many rollouts the machine has room for.
func (g *governor) read(ctx context.Context) {
	began := time.Now()
	inFlight := int(g.gauges.inFlight.Load())
	usage, known := g.meter.Read()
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
	// The lower limit stays for a while after the environment has lagged. Its queue can be empty for a moment, as when
	// many rollouts end together.
	if began.Sub(g.lagged) <= growEvery {
		g.room.lower(g.laggedLimit, "")
	}
}

// environmentLags reports whether most rollouts are in their environment, and many of them wait there for a core, a
// Python worker or a sandbox. More rollouts would then only make each call slower. Rollouts that are still
// starting do not count, because their number does not grow.
func (g *governor) environmentLags(usage hostlimit.Usage, queued int) bool {
	starting := g.tries.startingCount()
	settled := int(g.gauges.playing.Load()) - starting
	if 2*int(g.gauges.asking.Load()) >= settled {
		return false
	}
	return usage.Runnable-starting >= usage.Cores || queued-starting > usage.Cores+settled/4
}

// shortOf returns the resource of the machine whose shortage keeps the concurrency lower than the servers could take.
func (g *governor) shortOf() concurrency.Resource {
	short, _ := g.short.Load().(concurrency.Resource)
	return short
}
