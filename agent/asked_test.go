package agent

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

type compactFunc func(context.Context, *contexts.Compaction) (contexts.Result, error)

// once is a manager that compacts after the first reply.
type once struct {
	contexts.Base
	compact compactFunc
}

func (once) ShouldCompact(s rollout.State, _ policy.Prompt, _ contexts.Agent) bool {
	return s.Len() == 1 && s.Compactions == 0
}

func (m once) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	return m.compact(ctx, &c)
}

// echoing calls add(1) in its first reply, and then says "done". It says what follows the last "Say " of a question.
func echoing(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	text := "done"
	if at := strings.LastIndex(c.Text(), "Say "); at >= 0 {
		text, _, _ = strings.Cut(c.Text()[at+len("Say "):], "<|im_end|>")
	} else if c.N == 0 {
		text = add(1)
	}
	return scripted.Encode(text + "<|im_end|>"), nil
}

func say(text string) contexts.Question {
	return contexts.Question{Messages: []rollout.Message{rollout.User("Say " + text)}}
}

func playOnce(t *testing.T, c Config, compact compactFunc) rollout.State {
	c.Policy = scripted.New(echoing)
	c.Env = counting{tools: true}
	c.Context = once{contexts.Base{Trigger: eachTurn{}}, compact}
	return playTask(t, newAgent(t, c))
}

func askedIn(s rollout.State) (texts []string, seeds []int64) {
	for turn := range s.Turns() {
		if turn.Tag == rollout.TagFold {
			texts = append(texts, turn.Reply.Content+turn.Issue+turn.Unused())
			seeds = append(seeds, turn.Sampling.Seed)
		}
	}
	return texts, seeds
}

func TestEachTurnOfAskJoinsTheRolloutOnce(t *testing.T) {
	type turns = []*rollout.Turn
	marked := func(t *rollout.Turn) *rollout.Turn {
		t = new(*t)
		t.Issue = "!"
		return t
	}
	withoutFold := func(t *rollout.Turn) *rollout.Turn {
		t = new(*t)
		t.Fold = nil
		return t
	}
	for name, c := range map[string]struct {
		returned func(a, b *rollout.Turn) turns
		err      error
		want     string
		steps    int
	}{
		"none is returned":      {want: "a b", steps: 3},
		"both":                  {returned: func(a, b *rollout.Turn) turns { return turns{a, b} }, want: "a b", steps: 3},
		"in another order":      {returned: func(a, b *rollout.Turn) turns { return turns{b, a} }, want: "b a", steps: 3},
		"one twice":             {returned: func(a, b *rollout.Turn) turns { return turns{a, a, b} }, want: "a b", steps: 3},
		"a marked copy of one":  {returned: func(a, _ *rollout.Turn) turns { return turns{marked(a)} }, want: "a! b", steps: 3},
		"a copy without a fold": {returned: func(_, b *rollout.Turn) turns { return turns{withoutFold(b)} }, want: "a b", steps: 3},
		"declined":              {err: contexts.ErrDeclined, want: "a b", steps: 2},
		"unusable notes":        {err: &contexts.IncompleteError{}, want: "a b", steps: 2},
	} {
		t.Run(name, func(t *testing.T) {
			s := playOnce(t, Config{MaxFoldFailures: 1}, func(ctx context.Context, in *contexts.Compaction) (contexts.Result, error) {
				a, err := in.Ask(ctx, nil, say("a"))
				require.NoError(t, err)
				b, err := in.Ask(ctx, nil, say("b"))
				require.NoError(t, err)
				res := contexts.Result{Messages: in.Seed}
				if c.returned != nil {
					res.Turns = c.returned(a[0], b[0])
				}
				return res, c.err
			})
			texts, _ := askedIn(s)
			assert.Equal(t, c.want, strings.Join(texts, " "))
			assert.Equal(t, c.steps, s.Steps())
			assert.Equal(t, 1.0, reward(t, s), "the state of the environment stays without Result.State")
		})
	}
}

// releasedSeed is the seed that release 0.6.0 gave to the turn at a place of the fold after the first reply.
func releasedSeed(s rollout.State, place string) int64 {
	return rollout.DeriveSeed("0", string(s.Task.Key()), s.Branch+"/fold-1-0", place, "fold")
}

func TestOnlyACallWhoseSeedIsTakenGetsAnother(t *testing.T) {
	s := playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (res contexts.Result, err error) {
		_, err = c.Ask(ctx, nil, say(strings.Repeat("x", scripted.DefaultWindow)))
		require.Error(t, err, "a call without a reply takes no seed")
		first, _ := c.Ask(ctx, nil, say("a"))
		res.Turns, _ = c.Ask(ctx, first, say("b"))
		for _, text := range []string{"a", "a", "c"} {
			turns, _ := c.Ask(ctx, nil, say(text))
			res.Turns = append(res.Turns, turns...)
		}
		res.Unchanged = true
		return res, nil
	})
	_, seeds := askedIn(s)
	require.Len(t, seeds, 5)
	assert.Equal(t, []int64{releasedSeed(s, "0"), releasedSeed(s, "1")}, seeds[:2])
	slices.Sort(seeds)
	assert.Len(t, slices.Compact(seeds), 5)
}

func TestTheOrderOfGoroutinesChangesNoSeedAndNoRow(t *testing.T) {
	numbered := parallel("a")
	numbered.Number = 3
	questions := []contexts.Question{parallel("a"), parallel("a"), parallel("b"), numbered}
	play := func(order ...int) ([]string, []int64) {
		return askedIn(playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
			var all sync.WaitGroup
			for _, i := range order {
				all.Go(func() {
					turns, _ := c.Ask(ctx, nil, questions[i])
					if i == 2 {
						_, _ = c.Ask(ctx, turns, parallel("b again"))
					}
				})
				if order[0] > 0 {
					all.Wait()
				}
			}
			all.Wait()
			_, err := c.AskOne(ctx, say("last"))
			return contexts.Result{Unchanged: true}, err
		}))
	}
	texts, seeds := play(0, 1, 2, 3) // at the same time
	assert.ElementsMatch(t, []string{"a", "a", "a", "b", "b again", "last"}, texts)
	assert.Contains(t, strings.Join(texts, ","), "b,b again")
	assert.Equal(t, "last", texts[5])
	assert.Len(t, slices.Compact(slices.Sorted(slices.Values(seeds))), 6)
	for _, order := range [][]int{{3, 2, 1, 0}, {2, 0, 3, 1}, {1, 3, 0, 2}} {
		otherTexts, otherSeeds := play(order...)
		assert.Equal(t, texts, otherTexts, order)
		assert.Equal(t, seeds, otherSeeds, order)
	}
}

func TestUnrelatedQuestionsShareTheBudget(t *testing.T) {
	s := playOnce(t, Config{MaxRolloutTokens: 400}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		first, _ := c.Ask(ctx, nil, say("123456789"))
		_, _ = c.Ask(ctx, nil, say("123456789"))
		_, err := c.Ask(ctx, first, say("x"))
		return contexts.Result{Unchanged: true}, err
	})
	turns := slices.Collect(s.Turns())
	assert.Equal(t, turns[1].Sampling.MaxTokens-10, turns[2].Sampling.MaxTokens)
	assert.Equal(t, turns[1].Sampling.MaxTokens-20, turns[3].Sampling.MaxTokens)
}

// delegate lets a sub-agent say each text, and gives its actions to the environment.
func delegate(ctx context.Context, c *contexts.Compaction, texts ...string) (err error) {
	q := contexts.Question{Acts: true}
	var turns []*rollout.Turn
	for _, text := range texts {
		q.Messages = append(q.Messages, rollout.User("Say "+text))
		turns, err = c.Ask(ctx, turns, q)
		if err != nil {
			return err
		}
		last := turns[len(turns)-1]
		answers, err := c.Act(ctx, last)
		if err != nil {
			return err
		}
		q.Messages = slices.Concat(q.Messages, []rollout.Message{*last.Reply}, answers)
	}
	return nil
}

func rowsOf(s rollout.State) (rows []string) {
	for _, region := range rollout.Regions(s.Turns()) {
		rows = append(rows, fmt.Sprint(len(region.Turns), " ", region.Turns[0].Kind()))
	}
	return rows
}

func TestASubAgentInGoActsInTheEnvironment(t *testing.T) {
	s := playOnce(t, Config{UniqueCallIDs: true}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		return contexts.Result{Unchanged: true}, delegate(ctx, c, add(10), add(100))
	})
	assert.Equal(t, 111.0, reward(t, s))
	assert.Equal(t, []string{"2 task", "2 sub_agent_action"}, rowsOf(s))
	assert.Equal(t, "call_2", slices.Collect(s.Turns())[2].Reply.ToolCalls[0].ID)

	s = playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		assert.ErrorIs(t, delegate(ctx, c, add(10), "done"), contexts.ErrEnded)
		assert.ErrorIs(t, delegate(ctx, c, add(100)), contexts.ErrEnded)
		return contexts.Result{Messages: c.Seed}, nil
	})
	assert.Equal(t, 11.0, reward(t, s))
	assert.Zero(t, s.ContextVersion, "nobody reads a conversation after the end")
}

func TestOnlyTheLastQuestionActs(t *testing.T) {
	s := playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		q := say(add(10))
		q.Acts = true
		first, _ := c.Ask(ctx, nil, q)
		both, _ := c.Ask(ctx, first, q)
		_, err := c.Act(ctx, first[0])
		assert.ErrorContains(t, err, "only the last turn")
		_, err = c.Act(ctx, both[1])
		assert.NoError(t, err)
		_, err = c.Act(ctx, both[1])
		assert.ErrorContains(t, err, "only once")
		return contexts.Result{Unchanged: true, Turns: both}, nil
	})
	assert.Equal(t, 11.0, reward(t, s))
	assert.Equal(t, []string{"2 task", "1 separate", "1 sub_agent_action"}, rowsOf(s), "the second does not go on from the first")
}

func TestAContextToolInGoAsksAndActs(t *testing.T) {
	for name, c := range map[string]struct {
		texts  []string
		reward float64
		result string
	}{
		"it goes on":       {[]string{add(10)}, 10, "ok"},
		"the episode ends": {[]string{add(10), "done", add(100)}, 10, "The episode has ended."},
		"it has no room":   {[]string{strings.Repeat("x", 5000)}, 0, "a limit leaves no room"},
	} {
		sub := contexts.Operation{Schema: rollout.ToolSchema{Name: "sub"}, Run: func(ctx context.Context, call contexts.OperationCall) (contexts.Operated, error) {
			return contexts.Operated{Rollout: call.Rollout, Result: "ok"}, delegate(ctx, call.Compaction(), c.texts...)
		}}
		m, err := contexts.NewContextTools(sub)
		require.NoError(t, err)
		model := func(ctx context.Context, call scripted.Call) ([]rollout.TokenID, error) {
			if call.N == 0 {
				return scripted.Encode(strings.Replace(add(0), "add", "sub", 1) + "<|im_end|>"), nil
			}
			return echoing(ctx, call)
		}
		s := playTask(t, newAgent(t, Config{Policy: scripted.NewWindow(model, 4000), Env: counting{tools: true}, Context: m}))
		assert.Equal(t, c.reward, reward(t, s), name)
		assert.Contains(t, s.Messages.At(2).Content, c.result, name)
	}
}

func TestAQuestionActsNoMoreInAClosedEnvironment(t *testing.T) {
	s := playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		c.Asked.EnvIsClosed = true
		q := say(add(10))
		q.Acts = true
		turn, err := c.AskOne(ctx, q)
		require.NoError(t, err)
		answers, err := c.Act(ctx, turn)
		assert.Equal(t, []rollout.Message{rollout.ToolResult(turn.Reply.ToolCalls[0], "Not run: no steps are left.")}, answers)
		turn.Issue = "!"
		return contexts.Result{Unchanged: true, Turns: []*rollout.Turn{turn}}, err
	})
	assert.Equal(t, 1.0, reward(t, s))
	assert.Equal(t, []string{"2 task", "1 separate"}, rowsOf(s))
	texts, _ := askedIn(s)
	assert.Equal(t, []string{"!"}, texts, "the recorded turn takes the issue of the returned one")
}

func TestActionsKeepTheirOrderWhateverTheManagerReturns(t *testing.T) {
	s := playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		err := delegate(ctx, c, add(10), add(100))
		return contexts.Result{Unchanged: true, Turns: []*rollout.Turn{c.Asked.Turns[1], c.Asked.Turns[0]}}, err
	})
	turns := slices.Collect(s.Turns())
	assert.Equal(t, "11", turns[1].Transition.Observations[0].Content)
	assert.Equal(t, "111", turns[2].Transition.Observations[0].Content)
}

func TestATurnThatALaterFoldReturnsCountsOnce(t *testing.T) {
	var kept []*rollout.Turn
	m := deciding{decide: func(ctx context.Context, c *contexts.Compaction) (res contexts.Result, err error) {
		res = contexts.Result{Unchanged: true, Turns: kept}
		if kept == nil {
			kept, err = c.Ask(ctx, nil, notesQuestion)
		}
		return res, err
	}}
	s := playDeciding(t, Config{Policy: scripted.New(undistracted(add(1), add(2), "done")), Env: counting{tools: true}}, rollout.Task{}, contexts.Base{}, m)
	assert.Equal(t, 1, s.Tagged(rollout.TagFold))
}

func TestAskOneGoesOnFromTheQuestionBefore(t *testing.T) {
	s := playOnce(t, Config{}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		q := say("a")
		_, _ = c.AskOne(ctx, q)
		q.Messages = append(q.Messages, rollout.Assistant("a"), rollout.User("Say b"))
		_, err := c.AskOne(ctx, q)
		return contexts.Result{Unchanged: true}, err
	})
	_, seeds := askedIn(s)
	assert.Equal(t, []int64{releasedSeed(s, "0"), releasedSeed(s, "1")}, seeds)
	assert.Equal(t, []string{"2 task", "2 fold"}, rowsOf(s))
}
