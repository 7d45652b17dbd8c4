package engine_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"focus/env"
	"focus/env/remote"
	"focus/internal/fault/blame"
	"focus/search"
)

func TestSingleStepsWithoutAForkReplayNothing(t *testing.T) {
	got := stairs{top: 200, strategy: chains{width: 1}.strategy()}.check(t)
	assert.Equal(t, 200, got.calls)
	assert.Zero(t, got.count.ReplayedCalls)
}

func TestOnlyTheOtherContinuationsReplay(t *testing.T) {
	const top = 5
	puct := search.DefaultPUCT()
	puct.Step = 1
	budgeted := chains{width: 2}.strategy()
	budgeted.Budget.ToolCalls = 8
	beam := search.DefaultBeam().Strategy()
	beam.Passes[0].Gate.InFlight = 3
	for _, s := range []search.Strategy{
		search.DefaultARPO().Strategy(), search.DefaultBeam().Strategy(), beam, search.DefaultBestFirst().Strategy(),
		search.DefaultTreePO().Strategy(), search.SPOTree{Widths: []int{2, 2, 2}, Segment: 1}.Strategy(), puct.Strategy(), budgeted,
	} {
		t.Run(s.Name, func(t *testing.T) {
			var sampled, replayed int
			s.Prune = func(tree *search.Tree, _ *search.View) []search.NodeID {
				sampled, replayed = 0, 0
				for n := range tree.Nodes() {
					turns, _ := tree.Edge(n.ID)
					sampled += len(turns)
					replayed += max(0, len(n.Children())-1) * n.State.Len()
				}
				return nil
			}
			got := stairs{top: top, strategy: s}.check(t)
			assert.Equal(t, sampled+replayed, got.calls)
			assert.EqualValues(t, replayed, got.count.ReplayedCalls)
		})
	}
}

func TestABudgetIsChargedTheReplaysThatWereSaved(t *testing.T) {
	s := chains{width: 1}.strategy()
	s.Budget.ToolCalls = 1 + 2 + 3
	assert.Equal(t, 3, stairs{top: 9, strategy: s}.run(t).calls)
}

func TestABranchFromWithinAnExpansionLeavesTheSessionToItsEnd(t *testing.T) {
	picks := &script{left: tree{{Decisions: 2, Keep: true}, from(1), root(), from(2)}}
	got := stairs{top: 3, strategy: search.Strategy{Name: "script", Passes: []search.Pass{{Allocator: picks}}}}.run(t)
	assert.Equal(t, 2+3+3+1, got.calls)
}

func TestSessionsThatNobodyContinuesAreClosed(t *testing.T) {
	t.Run("by a beam", func(t *testing.T) {
		got := stairs{top: 8, strategy: search.DefaultBeam().Strategy()}.run(t)
		assert.Less(t, got.longestIdle, 30*time.Millisecond)
	})
	t.Run("by a user's search", func(t *testing.T) {
		got := stairs{top: 8, strategy: chains{width: 4, dropsOne: true}.strategy()}.run(t)
		assert.Less(t, got.longestIdle, 30*time.Millisecond)
	})
	t.Run("after a minute", func(t *testing.T) {
		got := stairs{top: 3, strategy: chains{width: 1, thinks: 2 * time.Minute}.strategy()}.check(t)
		assert.Equal(t, 1+2+3, got.calls)
	})
	t.Run("beyond four for each rollout that may play", func(t *testing.T) {
		got := stairs{top: 2, strategy: chains{width: 100}.strategy()}.run(t)
		assert.LessOrEqual(t, got.peak, 5*16)
	})
	t.Run("after a stop", func(t *testing.T) {
		stairs{top: 8, tasks: 3, sessions: 6, stopAt: 15, strategy: chains{width: 4}.strategy()}.run(t)
	})
}

func TestAResumedRolloutReplaysOnce(t *testing.T) {
	s := stairs{top: 20, strategy: chains{width: 1}.strategy(), logDir: t.TempDir()}
	s.alwaysReplays = true // as an earlier release has logged them
	s.stopAt = 1 + 2 + 3 + 1
	s.run(t)
	s.alwaysReplays = false
	s.stopAt = 10
	s.run(t)
	s.stopAt = 0
	got := s.check(t)
	assert.Equal(t, 20, got.calls)
	assert.InDelta(t, 9.5, got.count.ReplayedCalls, 0.5, "the call that has stopped the run may be logged")
	assert.Zero(t, got.count.Retries)
}

func TestIdleSessionsStayWithinALimit(t *testing.T) {
	const top, tasks = 10, 6
	const once, always = top * tasks, top * (top + 1) / 2 * tasks
	pairs, wide := chains{width: 2}.strategy(), chains{width: 5}.strategy()
	for _, c := range []struct {
		name  string
		job   stairs
		calls int
		time  time.Duration
	}{
		{"sessions", stairs{sessions: 3, strategy: pairs}, 2 * once, 2 * time.Second},
		{"concurrency", stairs{concurrency: 3, strategy: pairs}, 2 * once, 2 * time.Second},
		{"a tree is wider than the limit", stairs{sessions: 3, strategy: wide}, 5 * always, 3 * time.Second},
		{"an old tree grows", stairs{sessions: 3, strategy: search.Beam{Keep: 1, Children: 2, Rank: search.ByConfidence, Score: search.MeanSurprise{}}.Strategy()}, 2 * always, 2 * time.Second},
		{"a slow search starves nobody", stairs{sessions: 3, strategy: chains{width: 3, thinks: 30 * time.Second}.strategy()}, 3 * always, 7 * time.Minute},
		{"the server says that it is full", stairs{capacity: 3, whenFull: remote.ErrFull, strategy: pairs}, 3 * once, 3 * time.Second},
		{"a reset waits", stairs{capacity: 3, strategy: wide}, 5 * always, 10 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.job.top, c.job.tasks = top, tasks
			got := c.job.check(t)
			assert.LessOrEqual(t, got.peak, 3)
			assert.LessOrEqual(t, got.calls, c.calls+tasks, "a tree can lose its first step to an older one")
			assert.Less(t, got.took, c.time)
			assert.Zero(t, got.count.Retries)
		})
	}
}

func TestAResetThatFailsBesideIdleSessionsCostsNothing(t *testing.T) {
	s := chains{width: 3}.strategy()
	s.Passes[0].Gate.InFlight = 1
	full := errors.New("the pool is empty")
	got := stairs{top: 4, strategy: s, capacity: 2, whenFull: full}.check(t)
	assert.Zero(t, got.count.Retries)
	stairs{top: 4, strategy: s, capacity: 2, whenFull: blame.Shortage(full)}.check(t)
}

func TestASlowResetIsNoStandstill(t *testing.T) {
	s := chains{width: 2}.strategy()
	s.Passes[0].Gate.InFlight = 1
	assert.Equal(t, 2*4, stairs{top: 4, strategy: s, resetTime: 10 * time.Second}.run(t).calls)
}

func TestASlowSearchOrRolloutIsNoStandstill(t *testing.T) {
	assert.Equal(t, 4, stairs{top: 4, strategy: chains{width: 1, thinks: 30 * time.Second}.strategy()}.run(t).calls)

	s := stairs{top: 4, strategy: chains{width: 2}.strategy()}
	s.strategy.Passes[0].Gate.InFlight = 1
	s.instead = func(height int, _ time.Duration) (*remote.Result, error) {
		if height == 2 {
			time.Sleep(5 * time.Second)
		}
		return nil, nil
	}
	assert.Equal(t, 2*4, s.run(t).calls)
}

func TestAnExpiredSessionIsReplayed(t *testing.T) {
	for _, c := range []struct {
		name   string
		after  time.Duration
		result *remote.Result
		err    error
	}{
		{"an error", time.Second / 2, nil, &remote.Error{Why: remote.Lost, Err: errors.New("closed")}},
		{"a refusal", time.Second / 2, nil, &remote.Error{Why: remote.Refused, Err: errors.New("404")}},
		{"a time limit", time.Second / 2, new(remote.TooLate()), nil},
		{"a result that says so", time.Second / 2, &remote.Result{Result: `{"detail": "Session not initialized"}`}, nil},
		{"an error that the model would read", 2 * time.Second, nil, env.Refuse("KeyError: 7")},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := stairs{top: 4, strategy: chains{width: 1, thinks: c.after}.strategy()}
			s.instead = func(_ int, idle time.Duration) (*remote.Result, error) {
				if idle < c.after {
					return nil, nil
				}
				return c.result, c.err
			}
			got := s.check(t)
			assert.Zero(t, got.count.Retries)
			assert.Empty(t, got.count.Visible)
			assert.EqualValues(t, 1+2+3, got.count.ReplayedCalls)
		})
	}
}

func TestAMistakeOfTheModelCostsNoReplay(t *testing.T) {
	s := stairs{top: 4, strategy: chains{width: 1}.strategy()}
	s.instead = func(height int, _ time.Duration) (*remote.Result, error) {
		if height < 4 {
			return nil, env.Refuse("too far")
		}
		return nil, nil
	}
	assert.Equal(t, 4, s.run(t).calls)
}

func TestARetryGetsANewSession(t *testing.T) {
	s := stairs{top: 6, strategy: chains{width: 2, steps: 2}.strategy()}
	s.strategy.Passes[0].Gate.InFlight = 1
	failed := false
	s.instead = func(height int, _ time.Duration) (*remote.Result, error) {
		if height != 4 || failed {
			return nil, nil
		}
		failed = true
		return nil, errBug
	}
	got := s.check(t)
	assert.Equal(t, 4+2*6, got.calls, "the other rollout keeps its session")
	assert.EqualValues(t, 1, got.count.Retries, "the session had answered since it was taken over")
}
