package job

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/e2e/backendtest"
	"focus/env"
	"focus/env/calculator"
	"focus/internal/batch/engine"
	"focus/internal/config"
	"focus/internal/fault/throttle"
	"focus/internal/host/hostlimit"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// growing is a job of 64 rollouts of one turn, whose default concurrency starts at 8. It also is the job's machine.
type growing struct {
	servers []policy.Server
	set     []string
	// A rollout takes the times start, reply and tool. It takes bytes of memory from the end of its start on.
	start, reply, tool time.Duration
	bytes, memory      int64
	// inPython, service and queues describe the environment. blind says that the machine cannot be read.
	inPython, service, queues, blind bool

	mu                       sync.Mutex
	starting, mostStarting   int
	open, mostOpen, sessions int
	used                     int64
	// fullSince is when more memory was used than the machine has, and longestFull how long that has lasted.
	fullSince   time.Time
	longestFull time.Duration
}

func (g *growing) change(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.fullSince.IsZero() {
		g.longestFull = max(g.longestFull, time.Since(g.fullSince))
	}
	f()
	g.mostOpen = max(g.mostOpen, g.open)
	g.mostStarting = max(g.mostStarting, g.starting)
	if g.used <= g.memory {
		g.fullSince = time.Time{}
	} else if g.fullSince.IsZero() {
		g.fullSince = time.Now()
	}
}

func (g *growing) FreeMemory() (free int64, known bool) {
	g.change(func() { free = g.memory - g.used })
	return free, !g.blind
}

func (g *growing) Read() (hostlimit.Usage, bool) {
	free, known := g.FreeMemory()
	return hostlimit.Usage{Memory: hostlimit.Amount{Used: g.memory - free, Free: free}, Files: hostlimit.Amount{Free: 1 << 20}, Cores: 1}, known
}

// hold counts a rollout as open for a time, in which it takes some memory.
func (g *growing) hold(ctx context.Context, d time.Duration, bytes int64) error {
	g.change(func() {
		g.open++
		g.used += bytes
	})
	defer g.change(func() {
		g.open--
		g.used -= bytes
	})
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}

type growingEnv struct {
	env.Env
	*growing
}

func (e growingEnv) Abilities() env.Abilities {
	can := e.Env.Abilities()
	can.Immutable = !e.service
	can.PlayOnce = e.inPython
	return can
}

func (e growingEnv) Reset(ctx context.Context, task rollout.Task) (env.Start, error) {
	e.change(func() {
		e.starting++
		e.sessions++
	})
	time.Sleep(e.start)
	e.change(func() { e.starting-- })
	return e.Env.Reset(ctx, task)
}

func (e growingEnv) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	if e.queues {
		defer throttle.Queue(ctx)()
	}
	if e.hold(ctx, e.tool, e.bytes) != nil {
		// Like a program that was killed, it takes the end of its context for a mistake of the model.
		return s, &rollout.Transition{Done: true, Outcome: new(-7.0)}, nil
	}
	return e.Env.Step(ctx, s, a)
}

type growingPolicy struct {
	*scripted.Policy
	*growing
}

func (p growingPolicy) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	backendtest.Override(&can).Servers = func() []policy.Server { return append([]policy.Server{}, p.servers...) }
	return can
}

func (g *growing) run(t *testing.T) (sum Summary) {
	synctest.Test(t, func(t *testing.T) {
		g.memory = cmp.Or(g.memory, 1<<40)
		r := registry(nil)
		Register(&r.Envs, Kind{Name: "calculator", InPython: g.inPython}, func(_ Deps, c calculator.Config) (env.Env, error) {
			e, err := calculator.New(c)
			return growingEnv{e, g}, err
		})
		config.Register(&r.Policies, "scripted", "", func(Deps, none) (policy.Policy, error) {
			return growingPolicy{scripted.New(func(ctx context.Context, _ scripted.Call) ([]rollout.TokenID, error) {
				return append(scripted.Encode(`<tool_call>`+"\n"+`{"name": "submit", "arguments": {"answer": 1}}`+"\n</tool_call>"), scripted.IMEnd), g.hold(ctx, g.reply, 0)
			}), g}, nil
		})
		p, err := Parse(r, "job.yaml", []byte("{tasks: {count: 16}, env: calculator, policy: scripted, search: {size: 4}, run: {retries: -1}}"), g.set)
		require.NoError(t, err)
		p.Config.Run.Concurrency = 8
		l, err := p.Open(t.Context())
		require.NoError(t, err)
		defer func() { require.NoError(t, l.Close()) }()
		l.newMeter = func() engine.Meter { return g }
		l.starved = nil
		sum, err = l.Run(t.Context(), Options{Out: t.TempDir()})
		require.NoError(t, err)
		require.Equal(t, 64, sum.Finished)
		require.Zero(t, sum.Failed)
	})
	return sum
}

// idleServers returns servers that seem to have all requests, and no queue.
func idleServers(n int) []policy.Server {
	return slices.Repeat([]policy.Server{{State: "up", CacheSize: 1 << 20, Open: 64, Limit: 256}}, n)
}

func TestWhenTheDefaultConcurrencyGrows(t *testing.T) {
	slowtest.Mark(t)
	for name, c := range map[string]struct {
		job  *growing
		want int
		says string
	}{
		"with the servers":           {&growing{}, 64, "rollouts waited for replies"},
		"in Python":                  {&growing{inPython: true}, 64, "rollouts waited for replies"},
		"not beyond the key":         {&growing{set: []string{"run.concurrency=8"}}, 8, "no more rollouts could start"},
		"not with a service":         {&growing{service: true}, 8, "sessions of your service"},
		"not with a time limit":      {&growing{set: []string{"agent.generate_timeout=1m"}}, 8, "agent.generate_timeout"},
		"within the memory":          {&growing{memory: 32 << 20}, 16, "free memory"},
		"without a meter":            {&growing{blind: true}, 64, "rollouts waited for replies"},
		"without a meter, in Python": {&growing{blind: true, inPython: true}, 8, "no more rollouts could start"},
	} {
		t.Run(name, func(t *testing.T) {
			g := c.job
			g.servers = idleServers(2)
			g.reply = 3 * time.Second
			sum := g.run(t)
			assert.Equal(t, c.want, g.mostOpen)
			assert.Contains(t, sum.Bound.Reason, c.says)
		})
	}
}

func TestNoMoreRolloutsStartAtOnceThanWithoutGrowth(t *testing.T) {
	g := &growing{servers: idleServers(2), inPython: true, start: time.Second, reply: 10 * time.Second}
	g.run(t)
	assert.Equal(t, 8, g.mostStarting)
	assert.Equal(t, 64, g.mostOpen)
}

func TestTheConcurrencyDoesNotGrowIntoAQueueOfTheEnvironment(t *testing.T) {
	for queues, want := range map[bool]int{false: 64, true: 16} {
		g := &growing{servers: idleServers(2), inPython: true, queues: queues, tool: 2001 * time.Millisecond}
		g.run(t)
		assert.Equal(t, want, g.mostOpen, "with a queue: %v", queues)
	}
}

func TestRolloutsThatTakeTheMemoryLateArePlayedAgain(t *testing.T) {
	want := (&growing{set: []string{"run.concurrency=8"}}).run(t)
	g := &growing{servers: idleServers(2), inPython: true, reply: 2 * time.Second, tool: 2 * time.Second, bytes: 1 << 30, memory: 12 << 30}
	got := g.run(t)
	assert.Greater(t, g.sessions, 64)
	assert.Less(t, g.longestFull, time.Second/2)
	assert.Equal(t, want.Verified.Digest, got.Verified.Digest)
}
