package contexts_test

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/internal/host/account"
	"focus/internal/host/kvslot"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// early returns options with which a summary is asked for above 2,000 tokens, and placed above 3,000.
func early() contexts.PrefixSummaryConfig {
	return contexts.PrefixSummaryConfig{ReserveTokens: 1000, BackgroundTokens: 1000, KeepRecentTokens: 300, MaxReplyTokens: 100}
}

var pageMark = regexp.MustCompile(`\(p(\d+) `)

// pagesIn returns the numbers of the pages that a text shows.
func pagesIn(text string) (numbers []int) {
	for _, match := range pageMark.FindAllStringSubmatch(text, -1) {
		n, _ := strconv.Atoi(match[1])
		numbers = append(numbers, n)
	}
	return numbers
}

// pager is a model that reads pages in order, and then answers. Its reply depends only on the request. A reply to the
// task takes a second, and a summary names its seed.
type pager struct {
	pages int
	// long has the tokens of the pages that do not have 200.
	long map[int]int
	// onSummary is called for each request for a summary, which it can delay or fail. It may be nil.
	onSummary func(ctx context.Context, number int) error
	// onReply is the same for the task.
	onReply func(ctx context.Context)
	// unusable leaves the summaries empty.
	unusable bool

	mu sync.Mutex
	// summaries counts the requests for one, open those that have not ended, and sampled the ids of all replies.
	summaries, open, sampled int
}

func (r *pager) count(n *int, by int) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	*n += by
	return *n
}

func (r *pager) say(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	reply := "42"
	if strings.Contains(c.Text(), "Write exactly these parts") {
		r.count(&r.open, 1)
		defer r.count(&r.open, -1)
		number := r.count(&r.summaries, 1)
		if r.onSummary != nil {
			if err := r.onSummary(ctx, number); err != nil {
				return nil, err
			}
		}
		reply = fmt.Sprintf("notes %080d", uint64(c.Sampling.Seed))
		if r.unusable {
			reply = ""
		}
	} else {
		if r.onReply != nil {
			r.onReply(ctx)
		}
		time.Sleep(time.Second)
		if last := slices.Max(append(pagesIn(c.Text()), 0)); last < r.pages {
			reply = look(strconv.Itoa(last + 1))
		}
	}
	r.count(&r.sampled, min(len(scripted.Encode(reply))+1, c.Sampling.MaxTokens))
	return append(scripted.Encode(reply), scripted.IMEnd), nil
}

func (r *pager) agent(t *testing.T, c agent.Config, managers ...contexts.Manager) *agent.Agent {
	t.Helper()
	texts := map[string]string{}
	for n := 1; n <= r.pages; n++ {
		texts[strconv.Itoa(n)] = fmt.Sprintf("(p%d %s)", n, strings.Repeat("x", cmp.Or(r.long[n], 200)))
	}
	c.Policy = scripted.NewWindow(r.say, 4000)
	c.Env = environment(t, envConfig{Want: "42", Pages: texts, ResultBytes: 1 << 20})
	c.Context = combine(t, managers...)
	c.MaxSteps = cmp.Or(c.MaxSteps, 100)
	c.MaxTokens = 100
	a, err := agent.New(c)
	require.NoError(t, err)
	return a
}

func taking(d time.Duration) func(context.Context, int) error {
	return func(ctx context.Context, _ int) error {
		select {
		case <-time.After(d):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// playLate plays step by step. Nobody owns a goroutine then, so each summary is asked for when it is placed.
func playLate(t *testing.T, a *agent.Agent) rollout.State {
	t.Helper()
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	return advance(t, a, s, func(s rollout.State) bool { return s.Done() })
}

func advance(t *testing.T, a *agent.Agent, s rollout.State, until func(rollout.State) bool) rollout.State {
	t.Helper()
	for !until(s) {
		var err error
		s, err = a.Advance(t.Context(), s)
		require.NoError(t, err)
	}
	return s
}

func textOf(ids rollout.Tokens) string { return string(scripted.Bytes{}.AppendBytes(nil, ids.Slice())) }

func turnsOf(s rollout.State) (all []string) {
	for t := range s.Turns() {
		all = append(all, fmt.Sprint(t.Tag, t.ContextVersion, t.Accepted, t.Replaced, t.Sampling.Seed, t.Sampling.MaxTokens, t.PrefixLen, t.Context.Sum()))
	}
	return append(all, fmt.Sprint(s.Reason(), s.Steps()))
}

func TestTheCutIsChosenEarlyAndTheSummaryIsPlacedLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := play(t, (&pager{pages: 30}).agent(t, agent.Config{}, prefix(t, early())))
		require.Equal(t, rollout.StopAnswered, s.Reason())
		require.Greater(t, s.Folds(), 3)
		turns := slices.Collect(s.Turns())
		// atCut has the pages of the first prompt above 2,000 tokens since the last fold.
		var atCut []int
		for i, turn := range turns {
			if turn.Tag == rollout.TagTask {
				require.LessOrEqual(t, turn.PrefixLen, 3000)
				if atCut == nil && turn.PrefixLen > 2000 {
					atCut = pagesIn(textOf(turn.Prefix()))
				}
				continue
			}
			before := pagesIn(textOf(turns[i-1].Prefix()))
			summarised := pagesIn(textOf(turn.Prefix()))
			after := pagesIn(textOf(turns[i+1].Prefix()))
			require.Equal(t, atCut[:len(atCut)-1], summarised, "300 tokens are one page with its call")
			require.Equal(t, append(before, slices.Max(before)+1), slices.Concat(summarised, after), "each page is summarised or stays")
			require.Contains(t, textOf(turns[i+1].Prefix()), turn.Reply.Content)
			require.Equal(t, rollout.Span{Start: 2, End: 2 + min(turn.ContextVersion, 1) + 2*len(summarised)}, turn.Replaced)
			atCut = nil
		}
		for _, r := range s.Rewrites.All() {
			require.Greater(t, r.Before, 3000)
			require.Equal(t, 3000, r.TokenLimit)
		}
	})
}

func TestTimingChangesNoTurnOfAPlannedSummary(t *testing.T) {
	for name, onSummary := range map[string]func(context.Context, int) error{
		"at once": nil,
		"slow":    taking(time.Minute),
		"random":  func(ctx context.Context, n int) error { return taking(rand.N(8*time.Second))(ctx, n) },
		"each early request fails": func(_ context.Context, n int) error {
			return []error{nil, down{}}[n%2]
		},
		"each early request panics": func(_ context.Context, n int) error {
			if n%2 == 1 {
				panic("bug")
			}
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				want := playLate(t, (&pager{pages: 20}).agent(t, agent.Config{}, prefix(t, early())))
				r := &pager{pages: 20, onSummary: onSummary}
				got := play(t, r.agent(t, agent.Config{}, prefix(t, early())))
				require.Equal(t, turnsOf(want), turnsOf(got))
				require.Zero(t, r.open)
			})
		})
	}
}

func TestARolloutWaitsOnlyForTheRestOfItsSummary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &pager{pages: 12, onSummary: taking(10 * time.Second)}
		a := r.agent(t, agent.Config{}, prefix(t, early()))
		var clock account.Clock
		began := time.Now()
		path, err := a.Play(account.With(t.Context(), &clock), agent.Expansion{Task: rollout.Task{ID: "t"}, Branch: "0"})
		require.NoError(t, err)
		s := path[0].State
		require.Equal(t, 1, s.Folds())
		meanwhile := 0
		for turn := range s.Turns() {
			if turn.Tag == rollout.TagTask && turn.ContextVersion == 0 && turn.PrefixLen > 2000 {
				meanwhile++
			}
		}
		require.Equal(t, time.Duration(s.TurnsTaken()+10-meanwhile)*time.Second, time.Since(began))
		require.InDelta(t, 10-meanwhile, clock.Seconds().Server, 1e-9, "only the engine counts the other requests")
	})
}

func TestAnUnusedSummaryLeavesNoTrace(t *testing.T) {
	for name, onSummary := range map[string]func(context.Context, int) error{
		"finished": nil,
		"running":  taking(time.Hour),
		"failed":   func(context.Context, int) error { return down{} },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				want := play(t, (&pager{pages: 8}).agent(t, agent.Config{}, contexts.AppendOnly{}))
				r := &pager{pages: 8, onSummary: onSummary}
				began := time.Now()
				got := play(t, r.agent(t, agent.Config{}, prefix(t, early())))
				require.Equal(t, turnsOf(want), turnsOf(got))
				require.Equal(t, []int{1, 0}, []int{r.summaries, r.open})
				require.Equal(t, 9*time.Second, time.Since(began))
			})
		})
	}
}

func TestARolloutThatIsCancelledWaitsForItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &pager{pages: 20, onSummary: taking(time.Hour)}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := r.agent(t, agent.Config{}, prefix(t, early())).Play(ctx, agent.Expansion{Task: rollout.Task{ID: "t"}})
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, []int{1, 0}, []int{r.summaries, r.open})
	})
}

func TestASummaryOfARewrittenContextIsCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &pager{pages: 12, onSummary: taking(time.Hour)}
		open := 0
		r.onReply = func(context.Context) {
			synctest.Wait()
			open = r.count(&r.open, 0)
		}
		s := play(t, r.agent(t, agent.Config{}, recent(t, 2, contexts.PromptTokens{Max: 2600}), prefix(t, early())))
		require.Equal(t, []string{"dropped"}, effects(s))
		require.Equal(t, 1, r.summaries)
		require.Zero(t, open, "at the last reply")
		require.Empty(t, foldTurns(s))
	})
}

// editing changes the first result when it has read the eighth, without a new context version.
type editing struct{ contexts.Base }

func (m editing) RecordReply(rs rollout.State, p policy.Prompt, reply rollout.Message, a contexts.Agent) rollout.State {
	if rs.Len() == 8 {
		messages := rs.Messages.AppendTo(nil)
		messages[3].Content = strings.Replace(messages[3].Content, "xxx", "new", 1)
		rs.Messages = rollout.List[rollout.Message]{}.Append(messages...)
	}
	return m.Base.RecordReply(rs, p, reply, a)
}

func TestAPlanThatNoLongerServesIsReplaced(t *testing.T) {
	for name, c := range map[string]struct {
		long    map[int]int
		reserve int
		other   contexts.Manager
		quoted  string
	}{
		"the kept messages would be above the trigger":  {long: map[int]int{8: 2500}, reserve: 1000, other: contexts.AppendOnly{}, quoted: "(p7 "},
		"the kept messages leave no room for a summary": {long: map[int]int{11: 3230}, reserve: 130, other: contexts.AppendOnly{}, quoted: "(p10 "},
		"a message was edited":                          {reserve: 1000, other: editing{}, quoted: "(p1 new"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				keys := early()
				keys.ReserveTokens = c.reserve
				r := &pager{pages: 12, long: c.long}
				s := play(t, r.agent(t, agent.Config{}, c.other, prefix(t, keys)))
				require.Equal(t, rollout.StopAnswered, s.Reason())
				require.Contains(t, textOf(foldTurns(s)[0].Prefix()), c.quoted)
				require.Greater(t, r.summaries, s.Folds())
			})
		})
	}
}

func TestAManualCompactionDoesNotUseThePlan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := (&pager{pages: 12}).agent(t, agent.Config{}, prefix(t, early()))
		s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
		require.NoError(t, err)
		s = advance(t, a, s, func(s rollout.State) bool { return s.Len() == 9 })
		s, err = a.Compact(t.Context(), s, "Keep the page numbers.")
		require.NoError(t, err)
		require.Contains(t, textOf(s.Last().Prefix()), "Keep the page numbers.")
	})
}

func TestEachBranchSamplesItsOwnSummary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &pager{pages: 12}
		a := r.agent(t, agent.Config{BranchPoints: rollout.EveryDecision{}}, prefix(t, early()))
		task := rollout.Task{ID: "t"}
		path, err := a.Play(t.Context(), agent.Expansion{Task: task, Branch: "0", Decisions: 9})
		require.NoError(t, err)
		require.Zero(t, r.summaries, "an expansion that pauses soon sends no request early")
		parent := path[0].State
		require.Greater(t, parent.Last().PrefixLen, 2000)

		var notes, prompts []string
		for _, branch := range []string{"1", "2"} {
			path, err := a.Play(t.Context(), agent.Expansion{Task: task, From: &parent, Branch: branch, Sampling: &rollout.SamplingParams{Temperature: 0.5, TopP: 1}})
			require.NoError(t, err)
			edge, err := path[0].State.Edge(parent)
			require.NoError(t, err)
			fold := foldTurns(path[0].State)[0]
			require.Contains(t, edge, fold, "it is credited with what follows in this branch")
			require.InDelta(t, 0.5, fold.Sampling.Temperature, 0)
			notes = append(notes, fold.Reply.Content)
			prompts = append(prompts, textOf(fold.Prefix()))
		}
		require.NotEqual(t, notes[0], notes[1])
		unbranched := foldTurns(play(t, a))[0]
		require.Equal(t, slices.Repeat([]string{textOf(unbranched.Prefix())}, 2), prompts, "a fork does not move the cut")
	})
}

func TestThePlannedSummaryHasTokensReserved(t *testing.T) {
	placedEarly := 0
	for limit := 500; limit <= 1000; limit += 50 {
		synctest.Test(t, func(t *testing.T) {
			r := &pager{pages: 30}
			s := play(t, r.agent(t, agent.Config{MaxRolloutTokens: limit}, prefix(t, early())))
			require.Equal(t, rollout.StopMaxTokens, s.Reason())
			require.LessOrEqual(t, r.sampled, limit, "the server has sampled too much")
			require.Equal(t, rollout.TagTask, s.Last().Tag)
			late := playLate(t, (&pager{pages: 30}).agent(t, agent.Config{MaxRolloutTokens: limit}, prefix(t, early())))
			require.Equal(t, turnsOf(late), turnsOf(s))
			if s.Rewrites.Len() > 0 && s.Rewrites.At(0).Before <= 3000 {
				placedEarly++
			}
		})
	}
	require.Positive(t, placedEarly)
}

func TestUnusablePlannedNotesFailWhereTheyAreNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &pager{pages: 20, unusable: true}
		s := play(t, r.agent(t, agent.Config{MaxFoldFailures: 1}, prefix(t, early())))
		plain := early()
		plain.BackgroundTokens = 0
		want := play(t, (&pager{pages: 20, unusable: true}).agent(t, agent.Config{MaxFoldFailures: 1}, prefix(t, plain)))
		require.Equal(t, rollout.StopFoldFailed, s.Reason())
		require.Equal(t, want.Len(), s.Len())
		require.Equal(t, 1, r.summaries)
	})
}

func TestDiscardedPlannedNotesJoinTheRolloutOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keys := agent.Config{MaxFoldFailures: 3}
		r := &pager{pages: 20, unusable: true}
		s := play(t, r.agent(t, keys, prefix(t, early())))
		late := playLate(t, (&pager{pages: 20, unusable: true}).agent(t, keys, prefix(t, early())))
		require.Equal(t, turnsOf(late), turnsOf(s))
		seeds := map[int64]bool{}
		for _, turn := range foldTurns(s) {
			seeds[turn.Sampling.Seed] = true
		}
		require.Equal(t, []int{3, 3, 3}, []int{r.summaries, len(foldTurns(s)), len(seeds)})
	})
}

// room is the place of a conversation in a cache that holds only one.
type room chan struct{}

func (r room) End() { <-r }

func TestASummaryGetsTheRoomOfItsConversation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cache := make(room, 1)
		enter := func(ctx context.Context, _ int) error {
			if kvslot.Take(ctx) == nil {
				select {
				case cache <- struct{}{}:
				case <-ctx.Done():
					return ctx.Err()
				}
			}
			kvslot.Keep(ctx, cache)
			return nil
		}
		r := &pager{pages: 12, onReply: func(ctx context.Context) { _ = enter(ctx, 0) }}
		began := time.Now()
		var entered time.Duration
		r.onSummary = func(ctx context.Context, n int) error {
			err := enter(ctx, n)
			entered = cmp.Or(entered, time.Since(began))
			return err
		}
		s := play(t, r.agent(t, agent.Config{}, prefix(t, early())))
		require.Equal(t, rollout.StopAnswered, s.Reason())
		require.Equal(t, time.Duration(s.Rewrites.At(0).At-1)*time.Second, entered, "it has a place of its own, so it waits until the fold")
		require.Empty(t, cache)
	})
}

func TestHooksAreCalledWhenTheCutIsChosen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keys := early()
		var kept [][]int
		keys.BeforeCompact = []contexts.BeforeCompact{func(_ context.Context, c contexts.PrefixCompaction) (contexts.PrefixDecision, error) {
			kept = append(kept, pagesIn(c.Kept[len(c.Kept)-1].Content))
			return contexts.PrefixDecision{Decline: len(kept) == 1, Summary: new("by the hook")}, nil
		}}
		r := &pager{pages: 12}
		s := play(t, r.agent(t, agent.Config{}, prefix(t, keys)))
		require.Equal(t, [][]int{{7}, {8}}, kept)
		require.Zero(t, r.summaries)
		require.Contains(t, textOf(s.Last().Prefix()), "by the hook")
		require.Equal(t, []int{8, 9, 10, 11, 12}, pagesIn(textOf(s.Last().Prefix())))
		require.Contains(t, fmt.Sprint(s.Env), "{12}", "the environment has kept its state")
	})
}

func TestBackgroundTokensAreChecked(t *testing.T) {
	for want, keys := range map[string]contexts.PrefixSummaryConfig{
		"background_tokens: -1":                {BackgroundTokens: -1},
		"remove in_place or background_tokens": {BackgroundTokens: 1, InPlace: true},
		"less than the 3000 tokens":            {BackgroundTokens: 2000, KeepRecentTokens: 1000, Window: 4000},
	} {
		_, err := contexts.NewPrefixSummary(keys)
		require.ErrorContains(t, err, want)
	}
	m := prefix(t, contexts.PrefixSummaryConfig{BackgroundTokens: 32768})
	require.ErrorContains(t, m.Abilities().CheckPolicy(scripted.NewWindow(scripted.Say("x"), 4000)), "background_tokens: 32768")
	require.Equal(t, 750, prefix(t, contexts.PrefixSummaryConfig{BackgroundTokens: 1200, Window: 4000}).Config().KeepRecentTokens)
}

// The model's own count is the oracle.
func TestEachSampledTokenIsInTheRolloutOrReportedAsUnused(t *testing.T) {
	for name, c := range map[string]struct {
		model               *pager
		drops               bool
		finished, cancelled bool
	}{
		"the rollout ends first":   {model: &pager{pages: 8}, finished: true},
		"unusable notes":           {model: &pager{pages: 8, unusable: true}, finished: true},
		"some are used":            {model: &pager{pages: 17}, finished: true},
		"a rewrite ends the plan":  {model: &pager{pages: 12}, drops: true, finished: true},
		"the request is cancelled": {model: &pager{pages: 8, onSummary: taking(time.Hour)}, cancelled: true},
		"none is asked for":        {model: &pager{pages: 2}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				managers := []contexts.Manager{prefix(t, early())}
				if c.drops {
					managers = append(managers, recent(t, 2, contexts.PromptTokens{Max: 2600}))
				}
				var finished, cancelled, tokens int
				count := func(turns []*rollout.Turn) {
					if len(turns) == 0 {
						cancelled++
						return
					}
					finished++
					tokens += len(turns[0].Sampled())
				}
				path, err := c.model.agent(t, agent.Config{}, managers...).Play(t.Context(), agent.Expansion{Branch: "0", Unused: count})
				require.NoError(t, err)
				end := path[len(path)-1].State
				require.Equal(t, c.model.sampled, end.Generated()+tokens)
				require.Equal(t, c.finished, finished > 0)
				require.Equal(t, c.cancelled, cancelled > 0)
			})
		})
	}
}

// retrying asks up to three times for usable notes, and then keeps only the task. It returns no turn.
type retrying struct{ contexts.Manager }

func (m retrying) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	for range 3 {
		if res, err := m.Manager.Compact(ctx, c); err == nil {
			return contexts.Result{Messages: res.Messages}, nil
		}
	}
	return contexts.Result{Messages: c.Seed}, nil
}

func TestAWrapperOfPlannedNotesLosesNoneAndRetriesWithNewSeeds(t *testing.T) {
	for _, unusable := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := &pager{pages: 20, unusable: unusable}
			a := r.agent(t, agent.Config{}, retrying{prefix(t, early())})
			s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
			require.NoError(t, err)
			s = advance(t, a, s, func(s rollout.State) bool { return s.Compactions > 0 })
			seeds := map[int64]bool{}
			for _, turn := range foldTurns(s) {
				seeds[turn.Sampling.Seed] = true
			}
			want := map[bool]int{false: 1, true: 3}[unusable]
			require.Equal(t, []int{want, want, want}, []int{r.summaries, len(foldTurns(s)), len(seeds)})
		})
	}
}

// replanning changes what its manager's plan asks.
type replanning struct {
	*contexts.PrefixSummary
	ask func(context.Context, contexts.Compaction, contexts.Plan) (contexts.Result, error)
}

func (m replanning) Abilities() contexts.Abilities {
	can := m.PrefixSummary.Abilities()
	can.Plan = m.plan
	return can
}

func (m replanning) plan(ctx context.Context, c contexts.Compaction) (contexts.Plan, error) {
	inner, err := m.PrefixSummary.Abilities().Plan(ctx, c)
	ask := func(ctx context.Context, c contexts.Compaction) (contexts.Result, error) { return m.ask(ctx, c, inner) }
	return contexts.Plan{Ask: ask, Fits: inner.Fits}, err
}

func TestAWrapperOfAPlanLosesNoReply(t *testing.T) {
	aside := []rollout.Message{rollout.User("Write exactly these parts")}
	for name, before := range map[string]func(context.Context, contexts.Compaction, contexts.Plan){
		"a first try": func(ctx context.Context, c contexts.Compaction, inner contexts.Plan) { _, _ = inner.Ask(ctx, c) },
		"a question": func(ctx context.Context, c contexts.Compaction, _ contexts.Plan) {
			_, _ = c.AskOne(ctx, contexts.Question{Messages: aside, Number: 2})
		},
		"a derived agent": func(ctx context.Context, c contexts.Compaction, _ contexts.Plan) {
			runner, _ := c.Agent.Derive(c.Agent.Env(), contexts.Derivation{MaxSteps: 1})
			start, _ := c.Agent.Env().Reset(ctx, c.Rollout.Task)
			own := rollout.NewState(c.Rollout.Task, aside, start.Session.State, nil)
			own.Branch = fmt.Sprint("after ", c.Rollout.Len())
			_, _ = runner.Run(ctx, own)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := replanning{prefix(t, early()), func(ctx context.Context, c contexts.Compaction, inner contexts.Plan) (contexts.Result, error) {
				before(ctx, c, inner)
				res, err := inner.Ask(ctx, c)
				return contexts.Result{Messages: res.Messages}, err
			}}
			r := &pager{pages: 20}
			a := r.agent(t, agent.Config{}, m)
			late := playLate(t, a)
			require.Positive(t, late.Compactions, name)
			require.Equal(t, r.sampled, late.Generated(), name)
			seeds := map[int64]bool{}
			for _, turn := range foldTurns(late) {
				seeds[turn.Sampling.Seed] = true
			}
			require.Len(t, seeds, r.summaries, name)

			s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
			require.NoError(t, err)
			s, err = a.Run(t.Context(), s)
			require.NoError(t, err)
			require.Equal(t, turnsOf(late), turnsOf(s), name)
		})
	}
}
