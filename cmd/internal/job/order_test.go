package job

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/e2e/seeded"
	"focus/dataset"
	"focus/env"
	"focus/env/calculator"
	"focus/internal/batch/rundir"
	"focus/internal/config"
	"focus/internal/resume/replies"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
)

var chance = seeded.New()

// forgetful is a server that never repeats a reply, and takes up to a second for each.
func forgetful(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	time.Sleep(time.Duration(chance.Int64N(int64(time.Second))))
	c.Sampling.Seed = chance.Int64N(60)
	return clumsy(ctx, c)
}

// forgetfulJob returns a registry with a strategy, the forgetful server and a value model that gives
// other values in each registry. If changes is set, the environment does not repeat itself.
// asked counts the scores and the values that were not in the log.
func forgetfulJob(s search.Strategy, changes bool, asked *atomic.Int64) *Registry {
	hot := rollout.DefaultSampling()
	hot.Temperature = 1.5
	s.Passes = slices.Clone(s.Passes)
	for i := range s.Passes {
		s.Passes[i].Proposal = search.Mixture{Parts: []search.Part{
			{Weight: 1, Sampling: search.Sampling{Name: search.AnchorName}}, {Weight: 1, Sampling: search.Sampling{Name: "hot", Params: &hot}},
		}}
	}
	r := registry(forgetful)
	config.Register(&r.Strategies, "group", "", func(Deps, groupConfig) (search.Strategy, error) { return s, nil })
	config.Register(&r.Envs, "calculator", "", func(_ Deps, c calculator.Config) (env.Env, error) {
		e, err := calculator.New(c)
		return slowEnv{e, changes}, err
	})
	config.Register(&r.Policies, "scripted", "", func(Deps, none) (policy.Policy, error) {
		return processed{scripted.New(forgetful), func() error { asked.Add(1); return nil }}, nil
	})
	weights := fmt.Sprint(chance.Float64())
	config.Register(&r.Values, "stub", "", func(Deps, none) (ValueModel, error) {
		return ValueModel{Values: func(_ context.Context, states []rollout.State) []*float64 {
			asked.Add(1)
			out := make([]*float64, len(states))
			for i := range out {
				seed := rollout.DeriveSeed(weights, string(states[i].Task.ID), fmt.Sprint(states[i].Messages.From(0)))
				if v := float64(uint64(seed)%1000) / 1000; v > 0.1 {
					out[i] = &v
				}
			}
			return out
		}}, nil
	})
	return r
}

// joined returns how many results joined the tree of each task, as far as the log of a run knows.
func joined(t *testing.T, dir string, order search.Order, tasks []rollout.TaskID) map[rollout.TaskID]int {
	log, err := replies.Open(filepath.Join(dir, rundir.RepliesName), replies.Header{})
	require.NoError(t, err)
	defer log.Close()
	out := map[rollout.TaskID]int{}
	for _, task := range tasks {
		h, got := replies.History(0), map[int]bool{}
		for a, ok := log.Next(task, h); ok; a, ok = log.Next(task, h) {
			h, got[a.Ticket] = h.And(a), true
		}
		for out[task] < len(got) && (order == search.Arrival || got[out[task]]) {
			out[task]++
		}
	}
	return out
}

// shape returns the first nodes of a tree without what later nodes change.
func shape(nodes []*dataset.Node, n int) (out []dataset.Node) {
	for _, n := range nodes[:n] {
		out = append(out, dataset.Node{Node: n.Node, Parent: n.Parent, IDs: n.IDs, Proposal: n.Proposal, Allocator: n.Allocator, Pass: n.Pass})
	}
	return out
}

// If the trees of a job depend on time, a resumed job repeats them as far as its log goes.
func TestTreesThatDependOnTimeAreRepeated(t *testing.T) {
	slowtest.Mark(t)
	for kind, change := range map[string]func(*search.Strategy){
		"arrival":   func(s *search.Strategy) { s.Order = search.Arrival },
		"wall time": func(s *search.Strategy) { s.Budget.WallTime = 4 * time.Second },
	} {
		for name, s := range strategies() {
			t.Run(kind+" "+name, func(t *testing.T) {
				change(&s)
				synctest.Test(t, func(t *testing.T) { repeats(t, s) })
			})
		}
	}
}

func repeats(t *testing.T, s search.Strategy) {
	var asked atomic.Int64
	var latest *Registry
	run := func(dir string) Summary {
		latest = forgetfulJob(s, false, &asked)
		l := resumed(t, latest, job+"value: {kind: stub}\n", dir, append(lifeKeys, "tasks.count=3")...)
		sum, err := l.Run(t.Context(), Options{Out: dir, Resume: true})
		require.NoError(t, err)
		return sum
	}
	whole := filepath.Join(t.TempDir(), "run")
	want, trees := run(whole), groves(t, whole)
	playedAgain(t, latest, whole, want) // reuse asks the value model again
	name := filepath.Join(rundir.RepliesName, "000000.log")
	log, err := os.ReadFile(filepath.Join(whole, name))
	require.NoError(t, err)
	about, err := os.ReadFile(filepath.Join(whole, rundir.RunName))
	require.NoError(t, err)
	for _, size := range []int{len(log), chance.IntN(len(log)), chance.IntN(len(log))} {
		dir := t.TempDir()
		require.NoError(t, os.Mkdir(filepath.Join(dir, rundir.RepliesName), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), log[:size], 0o600))
		require.NoError(t, os.WriteFile(filepath.Join(dir, rundir.RunName), about, 0o600))
		known := joined(t, dir, s.Order, slices.Collect(maps.Keys(trees)))
		asked.Store(0)
		sum := run(dir)
		if size == len(log) {
			require.Equal(t, want.Verified.Digest, sum.Verified.Digest)
			require.Zero(t, sum.Replies.Asked+asked.Load())
		}
		for task, now := range groves(t, dir) {
			if trees[task] == nil {
				continue // time ended this tree before it had rows
			}
			n := 1 + known[task] // each result has at least one node
			require.Equal(t, shape(trees[task].nodes, n), shape(now.nodes, n), "task %s, cut at %d of %d bytes", task, size, len(log))
		}
	}
}

// playedAgain plays a finished run again with its own replies, and then one of its rollouts.
func playedAgain(t *testing.T, r *Registry, run string, want Summary) {
	p, err := Parse(r, "job.yaml", []byte(job+"value: {kind: stub}\n"), append(lifeKeys, "tasks.count=3"))
	require.NoError(t, err)
	dir := filepath.Join(t.TempDir(), "run")
	require.NoError(t, p.Reuse(run, dir))
	l, err := p.Open(t.Context())
	require.NoError(t, err)
	require.Empty(t, p.reused.news)
	sum, err := l.Run(t.Context(), Options{Out: dir})
	require.NoError(t, err)
	require.NoError(t, l.Close())
	require.Equal(t, want.Verified.Digest, sum.Verified.Digest)
	require.Zero(t, sum.Replies.Asked)

	p, err = PlanReplay(r, dir)
	require.NoError(t, err)
	l, err = p.Open(t.Context())
	require.NoError(t, err)
	row := samplesOf(t, run)[0]
	end, err := l.Replay(t.Context(), row)
	require.NoError(t, err)
	require.Equal(t, row.StopReason, end.Reason())
	require.NoError(t, l.Close())
}

// slowEnv takes up to a second for each step. If it changes, it never gives the same observation again.
type slowEnv struct {
	env.Env
	changes bool
}

func (e slowEnv) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	time.Sleep(time.Duration(chance.Int64N(int64(time.Second))))
	next, t, err := e.Env.Step(ctx, s, a)
	if e.changes && err == nil && len(t.Observations) > 0 {
		t.Observations[0].Content += string(rune('a' + chance.IntN(26)))
	}
	return next, t, err
}

// killed plays a part of a run and returns its files as a kill leaves them.
func killed(t *testing.T, r *Registry, dir string) string {
	l := resumed(t, r, job, dir, append(lifeKeys, "tasks.count=60")...)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, _ = l.Run(ctx, Options{Out: dir, Resume: true}) // nobody sees how it goes on
	}()
	time.Sleep(2*time.Second + time.Duration(chance.Int64N(int64(4*time.Second))))
	synctest.Wait()
	left := filepath.Join(t.TempDir(), "run")
	require.NoError(t, os.CopyFS(left, os.DirFS(dir)))
	cancel()
	<-done
	return left
}

// Neither the server nor the environment need to repeat themselves: the resumed run is valid, and
// each reply in the log is in its rows or is counted as unused.
func TestEachReplyIsUsedOrCounted(t *testing.T) {
	slowtest.Mark(t)
	for name, change := range map[string]struct {
		world bool
		order search.Order
	}{
		"server":             {false, search.Tickets},
		"world":              {true, search.Tickets},
		"server, by arrival": {false, search.Arrival},
		"world, by arrival":  {true, search.Arrival},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := strategies()["best"]
				s.Order = change.order
				r := forgetfulJob(s, change.world, new(atomic.Int64))
				dir := killed(t, r, filepath.Join(t.TempDir(), "run"))
				l := resumed(t, r, job, dir, append(lifeKeys, "tasks.count=60")...)
				sum, err := l.Run(t.Context(), Options{Out: dir, Resume: true})
				require.NoError(t, err)
				require.True(t, sum.Verified.OK(), "%v", sum.Verified.Problems)
				log, err := replies.Open(filepath.Join(dir, rundir.RepliesName), replies.Header{})
				require.NoError(t, err)
				defer log.Close()
				for task := range l.Schedule.Tasks() {
					log.Finish(task.ID)
				}
				require.Equal(t, log.Counts().Unused, sum.Turns+sum.Replies.Unused, "all replies in the log")
				if !change.world {
					require.Zero(t, sum.Replies.Unused)
				}
			})
		})
	}
}
