package engine_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/env"
	"focus/env/remote"
	"focus/internal/batch/adviser"
	"focus/internal/batch/engine"
	"focus/internal/batch/tally"
	"focus/internal/fault/blame"
	"focus/internal/resume/replies"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// This file lets the real agent play against a service that counts its own sessions and calls.

// stairs is a job whose rollouts call a tool until they reach the top.
type stairs struct {
	top, tasks int
	strategy   search.Strategy
	// sessions and concurrency are the keys of those names.
	sessions, concurrency int
	// The service holds capacity sessions. Beyond that it returns whenFull, or waits if that is nil.
	capacity  int
	whenFull  error
	resetTime time.Duration
	// instead can replace the result of a call. idle is how long its session was not used.
	instead func(height int, idle time.Duration) (*remote.Result, error)
	// alwaysReplays plays without the handover. stopAt cancels the run in that call. logDir can have an earlier log.
	alwaysReplays bool
	stopAt        int
	logDir        string
}

// climbed is what the service, the feed and the sink have seen.
type climbed struct {
	stairs
	t    *testing.T
	stop func()

	mu                     sync.Mutex
	calls, open, peak, fed int
	longestIdle, took      time.Duration
	rows                   map[string]string
	count                  tally.Tally
}

var climbTools = []rollout.ToolSchema{{Name: "climb", Parameters: json.RawMessage(`{"type":"object"}`)}}

func (c *climbed) enter() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.capacity > 0 && c.open == c.capacity {
		return false
	}
	c.open++
	c.peak = max(c.peak, c.open)
	return true
}

func (c *climbed) openSession(ctx context.Context, _ rollout.Task) (*remote.Session, error) {
	for !c.enter() {
		if err := cmp.Or(c.whenFull, ctx.Err()); err != nil {
			return nil, err
		}
		time.Sleep(10 * time.Millisecond)
	}
	time.Sleep(c.resetTime)
	height, sum := 0, 0.0
	closed := false
	used := time.Now()
	s := &remote.Session{Messages: []rollout.Message{rollout.User("Climb.")}, Tools: climbTools}
	s.Call = func(_ context.Context, _ string, arguments json.RawMessage) (remote.Result, error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		assert.False(c.t, closed, "a call after Close")
		c.calls++
		if c.calls == c.stopAt {
			c.stop()
		}
		height++
		sum += float64(arguments[len(arguments)-2])
		idle := time.Since(used)
		used = time.Now()
		if c.instead != nil {
			if r, err := c.instead(height, idle); r != nil || err != nil {
				return *cmp.Or(r, &remote.Result{}), err
			}
		}
		return remote.Result{Result: fmt.Sprint(sum), Reward: new(sum), Done: height == c.top}, nil
	}
	s.Close = func() error {
		time.Sleep(time.Millisecond)
		c.mu.Lock()
		defer c.mu.Unlock()
		assert.False(c.t, closed, "a second Close")
		closed = true
		c.open--
		c.longestIdle = max(c.longestIdle, time.Since(used))
		return nil
	}
	return s, nil
}

func (c *climbed) Next(context.Context) (rollout.Task, error) {
	if c.fed == max(1, c.tasks) {
		return rollout.Task{}, io.EOF
	}
	c.fed++
	return rollout.Task{ID: rollout.TaskID(fmt.Sprint(c.fed))}, nil
}

func (*climbed) Done(rollout.TaskID, error) {}
func (*climbed) Flush() error               { return nil }

func (c *climbed) Write(g engine.Group) error {
	c.count.Add(&adviser.ReportOf(g.Report).Count)
	for _, s := range g.Rows.Samples {
		c.rows[string(s.SampleID)] = fmt.Sprint(s.Branch, rollout.NewTokens(s.TokenIDs...).Hash(), *cmp.Or(s.Reward, new(-1.0)), s.Valid)
	}
	return nil
}

type climber struct {
	*agent.Agent
	can           env.Abilities
	alwaysReplays bool
}

func (p climber) Abilities() engine.Abilities {
	return engine.Abilities{Branching: p.can.Branching(), PlayOnce: p.can.PlayOnce, MaxSessions: p.can.MaxSessions}
}

func (p climber) Play(ctx context.Context, x agent.Expansion) ([]agent.Checkpoint, error) {
	if p.alwaysReplays {
		x.Handover = nil
	}
	return p.Agent.Play(ctx, x)
}

// climbBySeed takes from 10 to 19 ms for a reply.
func climbBySeed(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	n := uint64(c.Sampling.Seed) % 10
	time.Sleep(time.Duration(10+n) * time.Millisecond)
	text := fmt.Sprintf("<tool_call>\n{\"name\": \"climb\", \"arguments\": {\"by\": %d}}\n</tool_call>", n)
	return append(scripted.Encode(text), scripted.IMEnd), nil
}

func (s stairs) run(t *testing.T) *climbed {
	t.Helper()
	c := &climbed{stairs: s, t: t, rows: map[string]string{}}
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithTimeout(t.Context(), time.Hour)
		defer stop()
		c.stop = stop
		probe := func(context.Context) (env.Abilities, error) { return env.Abilities{Tools: climbTools}, nil }
		service := remote.New(remote.Protocol{Name: "stairs", Probe: probe, Open: c.openSession}, remote.Config{Sessions: s.sessions})
		require.NoError(t, service.Abilities().Probe(ctx))
		model := scripted.NewWindow(climbBySeed, 1<<16)
		a, err := agent.New(agent.Config{Env: service, Policy: model, MaxSteps: s.top + 1, BranchPoints: rollout.EveryDecision{}})
		require.NoError(t, err)
		log, err := replies.Open(cmp.Or(s.logDir, t.TempDir()), engine.HeaderOf(model))
		require.NoError(t, err)
		plain := credit.Estimator{Method: credit.Chain{Base: credit.BaseDrGRPO}, Options: credit.DefaultOptions()}
		began := time.Now()
		require.NoError(t, engine.Run(ctx, engine.Config{
			Sources:  map[string]*engine.Source{"": {Player: climber{a, service.Abilities(), s.alwaysReplays}}},
			Strategy: s.strategy, Policy: model, Log: log, Estimator: engine.EstimatorOf(plain, nil), Observer: &adviser.Adviser{Count: tally.TotalsFrom(tally.Tally{})},
			Concurrency: cmp.Or(s.concurrency, 16), LimitsSessions: s.concurrency > 0, Retries: 1, Worker: true,
			OutageWait: &blame.OutageWait{Limit: time.Minute},
		}, c, c))
		c.took = time.Since(began)
		assert.Zero(t, c.open, "sessions are open after the run")
		require.NoError(t, log.Close())
	})
	return c
}

// check runs the job, and compares its rows with those of a sound service that is replayed for each expansion.
func (s stairs) check(t *testing.T) *climbed {
	t.Helper()
	want := stairs{top: s.top, tasks: s.tasks, strategy: s.strategy, alwaysReplays: true}.run(t)
	got := s.run(t)
	require.NotZero(t, want.count.Turns)
	assert.Equal(t, want.rows, got.rows)
	assert.Equal(t, want.count.Turns, got.count.Turns)
	return got
}

// chains is a user's search that takes some rollouts on in rounds, and thinks before each.
type chains struct {
	width, steps int
	thinks       time.Duration
	// dropsOne gives up a rollout in each round, except the last one.
	dropsOne bool

	picks         []search.NodeID
	ends, dropped []*search.Node
	ended         bool
}

func (c chains) strategy() search.Strategy {
	return search.Strategy{Name: "chains", Passes: []search.Pass{{Allocator: &c}}}
}

func (c *chains) Open(v *search.View) search.Selector {
	own := *c
	for range c.width {
		own.ends = append(own.ends, v.Tree().Node(search.Root))
	}
	return &own
}

func (c *chains) Plan(context.Context, engine.Access, int) (int, error) {
	time.Sleep(c.thinks)
	c.dropped = nil
	if c.dropsOne && len(c.ends) > 1 {
		c.dropped, c.ends = c.ends[:1], c.ends[1:]
	}
	for _, n := range c.ends {
		c.picks = append(c.picks, n.ID)
	}
	c.ends = nil
	c.ended = len(c.picks) == 0
	return len(c.picks), nil
}

func (c *chains) Next() (search.Pick, bool) {
	if len(c.picks) == 0 {
		return search.Pick{}, false
	}
	from := c.picks[0]
	c.picks = c.picks[1:]
	return search.Pick{From: from, Decisions: max(1, c.steps), Keep: true}, true
}

func (c *chains) Applied(_ search.Expansion, nodes []*search.Node) {
	if end := nodes[len(nodes)-1]; end.Branchable {
		c.ends = append(c.ends, end)
	}
}

func (*chains) Name() string                 { return "chains" }
func (*chains) Traits() search.Traits        { return search.Traits{Inner: true} }
func (c *chains) Waits() bool                { return !c.ended }
func (c *chains) LeftBehind() []*search.Node { return c.dropped }
func (*chains) Diverged() bool               { return false }
func (*chains) ReadOutcomes() bool           { return false }
func (*chains) Hindsight() bool              { return false }
func (*chains) Finish()                      {}
func (*chains) Close()                       {}

func (*chains) Written() (engine.Written, error) { return engine.Written{}, nil }
