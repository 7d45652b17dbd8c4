package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func seedsAndRows(s rollout.State) string {
	_, seeds := askedIn(s)
	return fmt.Sprint(seeds, rowsOf(s), s.Generated())
}

func TestAQuestionIsTheSameInAnyGoroutine(t *testing.T) {
	play := func(order contexts.Order, run func(func())) string {
		return seedsAndRows(playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
			run(func() {
				q := contexts.Question{Order: order}
				for _, text := range []string{"a", "b", "c"} {
					q.Messages = append(q.Messages, rollout.User("Say "+text))
					_, err := c.AskOne(ctx, q)
					assert.NoError(t, err)
					q.Messages = append(q.Messages, rollout.Assistant(text))
				}
			})
			return contexts.Result{Unchanged: true}, nil
		}))
	}
	directly := func(f func()) { f() }
	inOrder, unordered := play(0, directly), play(contexts.Parallel, directly)
	assert.Contains(t, inOrder, "[2 task 3 fold]")
	assert.NotEqual(t, inOrder, unordered)
	for _, run := range []func(func()){directly, inGoroutine} {
		assert.Equal(t, inOrder, play(contexts.InOrder, run))
		assert.Equal(t, unordered, play(contexts.Parallel, run))
	}
}

func TestASubAgentInOrderActsFromAnyGoroutine(t *testing.T) {
	s := playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (res contexts.Result, err error) {
		inGoroutine(func() {
			q := say(add(10))
			q.Acts = true
			turn, _ := c.AskOne(ctx, q)
			_, err = c.Act(ctx, turn)
		})
		return contexts.Result{Unchanged: true}, err
	})
	assert.Equal(t, 11.0, reward(t, s))
}

// slowly answers as echoing does, a second later, and counts what the server has seen.
type slowly struct{ running, mostRunning, ids atomic.Int64 }

func (m *slowly) reply(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	now := m.running.Add(1)
	for most := m.mostRunning.Load(); now > most && !m.mostRunning.CompareAndSwap(most, now); {
		most = m.mostRunning.Load()
	}
	defer m.running.Add(-1)
	time.Sleep(time.Second)
	ids, err := echoing(ctx, c)
	m.ids.Add(int64(min(len(ids), c.Sampling.MaxTokens)))
	return ids, err
}

func TestParallelQuestionsShareTheBudget(t *testing.T) {
	const questions, most = 6, 50
	for _, c := range []struct{ limit, length, atOnce, whole int }{
		{0, 40, 6, 6}, {2000, 40, 6, 6},
		// The first reply has 43 ids, and 31 are kept for the last one. So 176 are left.
		{250, 40, 3, 4}, {250, 9, 3, 6},
		// Here 150 are left, which is just enough for three.
		{220, 40, 3, 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := once{contexts.Base{Trigger: eachTurn{}}, func(ctx context.Context, in *contexts.Compaction) (contexts.Result, error) {
				var all sync.WaitGroup
				for i := range questions {
					q := say(strings.Repeat(fmt.Sprint(i), c.length))
					q.MaxTokens = most
					q.Order = contexts.Parallel
					all.Go(func() { _, _ = in.AskOne(ctx, q) })
				}
				all.Wait()
				return contexts.Result{Unchanged: true}, nil
			}}
			var server slowly
			s := playTask(t, newAgent(t, Config{Policy: scripted.New(server.reply), Env: counting{tools: true}, Context: m, MaxRolloutTokens: c.limit}))
			assert.EqualValues(t, server.ids.Load(), s.Generated(), c)
			assert.True(t, c.limit == 0 || s.Generated() <= c.limit, "%v: %d ids", c, s.Generated())
			assert.EqualValues(t, c.atOnce, server.mostRunning.Load(), c)
			texts, _ := askedIn(s)
			assert.Len(t, slices.DeleteFunc(texts, func(text string) bool { return len(text) < c.length }), c.whole, c)
			assert.Equal(t, 1.0, reward(t, s), "the last reply has its tokens")
		})
	}
}

func parallel(text string) contexts.Question {
	q := say(text)
	q.Order = contexts.Parallel
	return q
}

func TestQuestionsInOrderThatOverlapAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := once{contexts.Base{Trigger: eachTurn{}}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
			var all sync.WaitGroup
			defer all.Wait()
			all.Go(func() { _, _ = c.AskOne(ctx, say("first")) })
			synctest.Wait()
			_, errOfOne := c.AskOne(ctx, say("second"))
			_, err := c.Ask(ctx, nil, say("third"))
			assert.Equal(t, errOfOne, err)
			return contexts.Result{}, err
		}}
		a := newAgent(t, Config{Policy: scripted.New(new(slowly).reply), Env: counting{tools: true}, Context: m})
		_, err := a.Play(t.Context(), Expansion{Task: rollout.Task{ID: "t"}, Branch: "0"})
		assert.ErrorContains(t, err, "Order: contexts.Parallel")
		assert.Equal(t, blame.Job, blame.Of(err), "another try must not hide it")
	})
}

func TestAQuestionThatWaitsForTheBudgetEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := once{contexts.Base{Trigger: eachTurn{}}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
			var all sync.WaitGroup
			all.Go(func() { _, _ = c.AskOne(ctx, say("first")) })
			synctest.Wait()
			short, cancel := context.WithTimeout(ctx, time.Millisecond)
			defer cancel()
			_, err := c.AskOne(short, parallel("second"))
			assert.ErrorIs(t, err, context.DeadlineExceeded)
			all.Wait()
			return contexts.Result{Unchanged: true}, nil
		}}
		s := playTask(t, newAgent(t, Config{Policy: scripted.New(new(slowly).reply), Env: counting{tools: true}, Context: m, MaxRolloutTokens: 200}))
		texts, _ := askedIn(s)
		assert.Equal(t, []string{"first"}, texts)
	})
}

// noting calls add(1), then gives the notes in order, and then says "done". It keeps the seed of each request.
type noting struct {
	notes []string
	seeds []int64
}

func (m *noting) reply(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	m.seeds = append(m.seeds, c.Sampling.Seed)
	replies := slices.Concat([]string{add(1)}, m.notes, []string{"done"})
	return scripted.Encode(replies[min(int(c.N), len(replies)-1)] + "<|im_end|>"), nil
}

func TestEachReplyOfAWrappedManagerIsRecordedOnce(t *testing.T) {
	type compact = func(context.Context, contexts.Compaction) (contexts.Result, error)
	onlyMessages := func(res contexts.Result, err error) (contexts.Result, error) {
		return contexts.Result{Messages: res.Messages}, err
	}
	summarize, err := contexts.NewSummarize(contexts.SummarizeConfig{MaxInteractions: 1})
	require.NoError(t, err)
	prefix, err := contexts.NewPrefixSummary(contexts.PrefixSummaryConfig{})
	require.NoError(t, err)
	derived := func(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
		runner, _ := c.Agent.Derive(counting{}, contexts.Derivation{MaxSteps: 1})
		start := rollout.NewState(c.Rollout.Task, []rollout.Message{rollout.User("Notes?")}, c.State, nil)
		start.Branch = fmt.Sprint("own", len(c.Asked.Others), len(c.Asked.Turns))
		end, err := runner.Run(ctx, start)
		turns := slices.Collect(end.Turns())
		if turns[0].Reply.Content == "" {
			return contexts.Result{}, &contexts.IncompleteError{Turns: turns}
		}
		return contexts.Result{Messages: append(c.Seed, rollout.User(turns[0].Reply.Content)), Turns: turns}, err
	}
	for name, c := range map[string]struct {
		notes []string
		wrap  func(context.Context, *contexts.Compaction, compact) (contexts.Result, error)
	}{
		"passed on": {[]string{"good"}, func(ctx context.Context, c *contexts.Compaction, inner compact) (contexts.Result, error) {
			return inner(ctx, *c)
		}},
		"a new result": {[]string{"good"}, func(ctx context.Context, c *contexts.Compaction, inner compact) (contexts.Result, error) {
			return onlyMessages(inner(ctx, *c))
		}},
		"in a goroutine": {[]string{"good"}, func(ctx context.Context, c *contexts.Compaction, inner compact) (res contexts.Result, err error) {
			inGoroutine(func() { res, err = onlyMessages(inner(ctx, *c)) })
			return res, err
		}},
		"declined": {[]string{"good"}, func(ctx context.Context, c *contexts.Compaction, inner compact) (contexts.Result, error) {
			_, _ = inner(ctx, *c)
			return contexts.Result{}, contexts.ErrDeclined
		}},
		"a fallback": {[]string{""}, func(ctx context.Context, c *contexts.Compaction, inner compact) (contexts.Result, error) {
			_, err := inner(ctx, *c)
			assert.ErrorAs(t, err, new(*contexts.IncompleteError))
			return contexts.Result{Messages: c.Seed}, nil
		}},
		"retries": {[]string{"", "", "good"}, func(ctx context.Context, c *contexts.Compaction, inner compact) (contexts.Result, error) {
			for {
				res, err := inner(ctx, *c)
				if !errors.As(err, new(*contexts.IncompleteError)) {
					return res, err
				}
			}
		}},
		"a question first": {[]string{"why", "good"}, func(ctx context.Context, c *contexts.Compaction, inner compact) (contexts.Result, error) {
			_, _ = c.AskOne(ctx, say(""))
			return onlyMessages(inner(ctx, *c))
		}},
		"a question after": {[]string{"good", "why"}, func(ctx context.Context, c *contexts.Compaction, inner compact) (contexts.Result, error) {
			defer func() { _, _ = c.AskOne(ctx, say("")) }()
			return inner(ctx, *c)
		}},
	} {
		for kind, inner := range map[string]compact{"summarize": summarize.Compact, "prefix": prefix.Compact, "derived": derived} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				m := once{contexts.Base{Trigger: eachTurn{}}, func(ctx context.Context, in *contexts.Compaction) (contexts.Result, error) {
					in.Forced = true
					return c.wrap(ctx, in, inner)
				}}
				server := &noting{notes: c.notes}
				s := playTask(t, newAgent(t, Config{Policy: scripted.New(server.reply), Env: counting{tools: true}, Context: m}))
				var logged []int64
				for turn := range s.Turns() {
					logged = append(logged, turn.Sampling.Seed)
					if turn.Reply.Content == "" && turn.Tag == rollout.TagFold && kind == "prefix" {
						assert.Equal(t, "no_text", turn.Issue, "bad notes keep their issue")
					}
				}
				assert.ElementsMatch(t, server.seeds, logged)
				assert.Len(t, slices.Compact(slices.Sorted(slices.Values(logged))), len(server.seeds), "each request has its own seed")
				assert.GreaterOrEqual(t, len(logged), len(c.notes)+2)
				if kind != "derived" {
					assert.Equal(t, releasedSeed(s, "0"), server.seeds[1], "the first request keeps its seed")
				}
				if name == "retries" {
					assert.Equal(t, server.seeds, logged, "the notes that are used come last")
				}
			})
		}
	}
}

func TestTurnsOfADerivedAgentCanStayUnrecorded(t *testing.T) {
	s := playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		runner, _ := c.Agent.Derive(counting{}, contexts.Derivation{MaxSteps: 1, Unrecorded: true})
		end, err := runner.Run(ctx, rollout.NewState(c.Rollout.Task, say("a").Messages, c.State, nil))
		assert.Positive(t, end.Len())
		return contexts.Result{Unchanged: true}, err
	})
	assert.Zero(t, s.Tagged(rollout.TagFold))
}

func TestRetriesShareTheBudgetAndTheCapOfPenalties(t *testing.T) {
	notes, err := contexts.NewSummarize(contexts.SummarizeConfig{StructuredSummary: true, PenaltyCap: new(0.25)})
	require.NoError(t, err)
	m := once{contexts.Base{Trigger: eachTurn{}}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		for range 20 {
			_, _ = notes.Compact(ctx, *c)
		}
		return contexts.Result{Messages: c.Seed}, nil
	}}
	server := &noting{notes: slices.Repeat([]string{"no JSON at all"}, 40)}
	s := playTask(t, newAgent(t, Config{Policy: scripted.New(server.reply), Env: counting{tools: true}, Context: m, MaxRolloutTokens: 300}))
	assert.LessOrEqual(t, s.Generated(), 300)
	assert.Greater(t, s.Tagged(rollout.TagFold), 10)
	assert.InDelta(t, -0.25, s.Scores().Penalty, 1e-9)
}

func TestAResultWithoutMessagesIsRefused(t *testing.T) {
	for _, res := range []contexts.Result{{}, {Data: map[string]any{"seen": 1}}, {Again: true}} {
		m := once{contexts.Base{Trigger: eachTurn{}}, func(_ context.Context, c *contexts.Compaction) (contexts.Result, error) {
			_, err := CheckResult(c, res)
			assert.ErrorIs(t, err, ErrBadResult)
			return res, nil
		}}
		a := newAgent(t, Config{Policy: scripted.New(echoing), Env: counting{tools: true}, Context: m})
		s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
		require.NoError(t, err)
		s, err = a.Run(t.Context(), s)
		assert.ErrorIs(t, err, ErrBadResult)
		assert.ErrorContains(t, err, "Unchanged")
		assert.Equal(t, 1, s.Len(), "the model has not read it")
	}
}

// layer notes its name when one of its functions is called.
type layer struct {
	contexts.Manager
	name  string
	calls map[string]string
}

func (m layer) note(method string) {
	if m.calls[method] == "" {
		m.calls[method] = m.name
	}
}

type decidingLayer struct{ layer }

func (m decidingLayer) ShouldCompact(s rollout.State, _ policy.Prompt, _ contexts.Agent) bool {
	m.note("ShouldCompact")
	return s.Len() == 1 && s.Compactions == 0
}

type compactingLayer struct{ layer }

func (m compactingLayer) Compact(_ context.Context, c contexts.Compaction) (contexts.Result, error) {
	m.note("Compact")
	return contexts.Result{Messages: c.Seed}, nil
}

type optionalLayer struct{ layer }

func (m optionalLayer) Abilities() contexts.Abilities {
	can := m.Manager.Abilities()
	can.CheckPolicy = func(policy.Policy) error {
		m.note("CheckPolicy")
		return nil
	}
	can.Initialize = func(_ context.Context, s rollout.State, _ contexts.Agent) (rollout.State, error) {
		m.note("Initialize")
		return s, nil
	}
	can.Relieve = func(state any) (any, error) {
		m.note("Relieve")
		return state, nil
	}
	return can
}

type hiddenManager interface{ contexts.Manager }

func TestTheOutermostMethodWins(t *testing.T) {
	for name, between := range map[string]func(contexts.Manager) contexts.Manager{
		"nothing":             func(m contexts.Manager) contexts.Manager { return m },
		"a pointer":           func(m contexts.Manager) contexts.Manager { return &struct{ contexts.Manager }{m} },
		"a private interface": func(m contexts.Manager) contexts.Manager { return struct{ hiddenManager }{m} },
	} {
		for _, inList := range []bool{false, true} {
			calls := map[string]string{}
			var m contexts.Manager = contexts.Base{}
			for _, depth := range []string{"inner", "outer"} {
				m = decidingLayer{layer{between(m), depth, calls}}
				m = optionalLayer{layer{between(m), depth, calls}}
				m = compactingLayer{layer{between(m), depth, calls}}
			}
			m = between(m)
			if inList {
				m, _ = contexts.Combine(m)
			}
			s := playTask(t, newAgent(t, Config{Policy: scripted.New(echoing), Env: counting{tools: true}, Context: m}))
			assert.Equal(t, 1, s.Compactions, name)
			assert.Len(t, calls, 5, name)
			for method, caller := range calls {
				assert.Equal(t, "outer", caller, "%s: %s", name, method)
			}
		}
	}
}

// Each of these has a method in place of an ability.
type (
	unwrapping   struct{ contexts.Base }
	initializing struct{ contexts.Base }
	overflowing  struct{ contexts.KeepRecent }
	relieving    struct{ contexts.StateCounter }
)

func (unwrapping) Unwrap() contexts.Manager { return contexts.AppendOnly{} }

func (initializing) Initialize(_ context.Context, s rollout.State, _ contexts.Agent) (rollout.State, error) {
	return s, nil
}

func (overflowing) CompactsOnOverflow() bool { return false }

func (relieving) Relieve(state any) (any, error) { return state, nil }

// halfPlanner does not say how long its notes are.
type halfPlanner struct{ planning }

func (m halfPlanner) Abilities() contexts.Abilities {
	can := m.planning.Abilities()
	can.MaxNotesTokens = nil
	return can
}

func TestAWrapperThatCannotWorkIsRefused(t *testing.T) {
	recent := contexts.KeepRecent{Trigger: contexts.Turns{}}
	var missing *contexts.Summarize
	for want, m := range map[string]contexts.Manager{
		"returns those of the manager inside": unwrapping{},
		"sets the field Initialize":           contexts.WithoutStep(initializing{}),
		"sets WhenFull and WhenTight":         overflowing{recent},
		"has a method Check or Relieve":       contexts.KeepRecent{Trigger: contexts.NewAnyOf(relieving{})},
		"set ShouldPlan, MaxNotesTokens and":  halfPlanner{},
		"wrap the managers of that list":      struct{ contexts.Manager }{contexts.WithoutStep(recent)},
		"embeds a list":                       struct{ *contexts.List }{contexts.WithoutStep(recent)},
		"no Compact method":                   contexts.AppendOnly{Base: recent.Base},
		"is a nil *contexts.Summarize":        missing,
		"nil *contexts.Summarize: check":      struct{ contexts.Manager }{missing},
	} {
		_, err := New(Config{Policy: scripted.New(echoing), Env: counting{tools: true}, Context: m})
		assert.ErrorContains(t, err, want)
	}
}

// alsoDeciding asks the manager that it wraps, and has a rule of its own.
type alsoDeciding struct{ contexts.Manager }

func (m alsoDeciding) ShouldCompact(s rollout.State, p policy.Prompt, a contexts.Agent) bool {
	return m.Manager.ShouldCompact(s, p, a) || s.Len() == 1
}

func TestACompactionThatAManagerCannotMakeStopsTheJob(t *testing.T) {
	for want, m := range map[string]contexts.Manager{
		"no Compact method": struct{ contexts.Base }{contexts.Base{Trigger: contexts.Turns{}}},
		"set Compacts":      alsoDeciding{contexts.AppendOnly{}},
	} {
		a := newAgent(t, Config{Policy: scripted.New(echoing), Env: counting{tools: true}, Context: m})
		_, err := a.Play(t.Context(), Expansion{Task: rollout.Task{ID: "t"}, Branch: "0"})
		assert.ErrorContains(t, err, want)
		assert.Equal(t, blame.Job, blame.Of(err), want)
	}
}

func TestAFollowUpOfBuiltInNotesKeepsItsSeedAndPaysForThemOnce(t *testing.T) {
	notes, err := contexts.NewSummarize(contexts.SummarizeConfig{})
	require.NoError(t, err)
	s := playOnce(t, Config{MaxRolloutTokens: 400}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		res, err := notes.Compact(ctx, *c)
		require.NoError(t, err)
		_, err = c.Ask(ctx, res.Turns, say("123456789"))
		require.NoError(t, err)
		_, err = c.Ask(ctx, res.Turns, say("x"))
		return res, err
	})
	sampled := map[string]rollout.SamplingParams{}
	for turn := range s.Turns() {
		if turn.Tag == rollout.TagFold {
			sampled[turn.Reply.Content] = turn.Sampling
		}
	}
	assert.Equal(t, releasedSeed(s, "1"), sampled["123456789"].Seed)
	assert.Equal(t, sampled["done"].MaxTokens-5, sampled["123456789"].MaxTokens)
	assert.Equal(t, sampled["done"].MaxTokens-15, sampled["x"].MaxTokens)
}

func TestBuiltInNotesAtTheSameTimeHaveTheirOwnSeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		notes, err := contexts.NewSummarize(contexts.SummarizeConfig{})
		require.NoError(t, err)
		m := once{contexts.Base{Trigger: eachTurn{}}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
			var all sync.WaitGroup
			for range 2 {
				all.Go(func() { _, _ = notes.Compact(ctx, *c) })
			}
			all.Wait()
			return contexts.Result{Unchanged: true}, nil
		}}
		_, seeds := askedIn(playTask(t, newAgent(t, Config{Policy: scripted.New(new(slowly).reply), Env: counting{tools: true}, Context: m})))
		require.Len(t, seeds, 2)
		assert.NotEqual(t, seeds[0], seeds[1])
	})
}

type scheduled struct{ contexts.Manager }

func (m scheduled) Abilities() contexts.Abilities {
	can := m.Manager.Abilities()
	can.StepOnlyIfAsked, can.NoMessages = true, true
	return can
}

func TestTheAgentFindsTheRulesOfAWrappedManager(t *testing.T) {
	of := func(m contexts.Manager) (*abilities, compactor) {
		can := abilitiesOf(struct{ contexts.Manager }{m})
		require.NoError(t, errors.Join(can.faults...))
		require.Len(t, can.compactors, 1)
		return can, can.compactors[0]
	}
	prefix, err := contexts.NewPrefixSummary(contexts.PrefixSummaryConfig{BackgroundTokens: 100})
	require.NoError(t, err)
	can, c := of(prefix)
	assert.True(t, can.plans)
	assert.True(t, c.whenTight)
	assert.NotNil(t, c.can.TokenLimit)

	can, c = of(scheduled{&contexts.Summarize{}})
	assert.False(t, can.plans)
	assert.NotNil(t, c.can.MaxNotesTokens)
	assert.NotNil(t, c.can.MustRelieve)
	assert.True(t, c.can.NoMessages)
	assert.Equal(t, stepIfAsked, c.cost)

	_, c = of(once{Trigger: eachTurn{}})
	assert.True(t, c.whenFull)
	_, c = of(once{})
	assert.False(t, c.whenFull, "it has no trigger")

	list, err := contexts.Combine(contexts.Segments{Tokens: 7})
	require.NoError(t, err)
	assert.NoError(t, managerFault(struct{ contexts.Manager }{list}), "it hides no compaction")
	assert.Equal(t, 7, abilitiesOf(struct{ contexts.Manager }{contexts.Segments{Tokens: 7}}).defaults.MaxTokens)
}
