package agent

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/internal/testkit/slowtest"
	"focus/policy/scripted"
	"focus/rollout"
)

// addsAndNotes calls add in each turn of the task, and writes notes of 100 tokens in a fold.
func addsAndNotes(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	text := add(1)
	if strings.Contains(c.Text(), "Write the notes") {
		text = strings.Repeat("n", 99)
	}
	return append(scripted.Encode(text), scripted.IMEnd), nil
}

func summarizing(t *testing.T, trigger contexts.Trigger, maxNotes int) contexts.Manager {
	m, err := contexts.NewSummarize(contexts.SummarizeConfig{Trigger: trigger, MaxReplyTokens: maxNotes})
	require.NoError(t, err)
	return m
}

func foldingEachTurn(t *testing.T) []contexts.Manager {
	eachTurn := contexts.Turns{}
	recent := contexts.KeepRecent{Trigger: eachTurn}
	return []contexts.Manager{summarizing(t, eachTurn, 100), summarizing(t, eachTurn, 5000), recent}
}

// playToAReply plays a rollout that must not end with a fold.
func playToAReply(t *testing.T, c Config) rollout.State {
	c.Policy = scripted.New(addsAndNotes)
	s := playTask(t, newAgent(t, c))
	require.Equal(t, rollout.TagTask, s.Last().Tag)
	require.Equal(t, s.ContextVersion, s.Last().ContextVersion, "the last context was never read")
	return s
}

func TestAReplyFollowsEachFold(t *testing.T) {
	for _, m := range foldingEachTurn(t) {
		for steps := 1; steps < 7; steps++ {
			s := playToAReply(t, Config{Context: m, MaxSteps: steps, FinalAnswer: new(false)})
			require.Equal(t, (steps-1)/2, s.Compactions)
			require.Equal(t, steps, s.Steps())
			s = playToAReply(t, Config{Context: m, MaxSteps: steps})
			require.Equal(t, steps/2, s.Compactions, "the final answer follows the last step")
		}
	}
}

func TestAFoldLeavesATokenForAReply(t *testing.T) {
	reply := len(scripted.Encode(add(1))) + 1
	managers := foldingEachTurn(t)
	for _, c := range []struct {
		name          string
		manager       contexts.Manager
		tokens, folds int
	}{
		{"the second notes would take the rest", managers[0], 2 * (reply + 100), 1},
		{"they would leave one token", managers[0], 2*(reply+100) + 1, 1},
		{"they leave an eighth", managers[0], 2*(reply+100)*8/7 + 1, 2},
		{"the first half allows notes with any limit", managers[1], 2*(reply+100) + 1, 1},
		{"no token is left", managers[2], reply, 0},
		{"one is left", managers[2], reply + 1, 1},
	} {
		s := playToAReply(t, Config{Context: c.manager, MaxSteps: 99, MaxRolloutTokens: c.tokens})
		require.Equal(t, c.folds, s.Compactions, c.name)
	}
}

func TestAReplyFollowsEachFoldUnderAnyLimitOfTokens(t *testing.T) {
	slowtest.Mark(t)
	for _, m := range foldingEachTurn(t) {
		for tokens := 200; tokens < 360; tokens++ {
			s := playToAReply(t, Config{Context: m, MaxSteps: 99, MaxRolloutTokens: tokens})
			require.Positive(t, s.Compactions)
			require.Equal(t, tokens, s.Generated())
		}
	}
}

// questioning asks after each reply, and changes nothing.
func questioning(question func(*contexts.Compaction) contexts.Question) deciding {
	ask := func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		turns, err := c.Ask(ctx, nil, question(c))
		return contexts.Result{Turns: turns, Unchanged: true}, err
	}
	return deciding{contexts.Base{Trigger: eachTurn{}}, ask}
}

func TestAQuestionCostsAStepOnlyIfAReplyCanSpareIt(t *testing.T) {
	asks := questioning(func(*contexts.Compaction) contexts.Question { return notesQuestion })
	drops := asks
	drops.decide = func(_ context.Context, c *contexts.Compaction) (contexts.Result, error) {
		return contexts.Result{Messages: c.Seed}, nil
	}
	for _, c := range []struct {
		name        string
		manager     contexts.Manager
		steps       int
		finalAnswer bool
		// log has t for a turn of the task, and f for a question.
		log string
	}{
		{"a step to spare", asks, 3, false, "tft"},
		{"the reply needs the last step", asks, 2, false, "tft"},
		{"the final answer needs none", asks, 2, true, "tft"},
		{"no step is left", asks, 1, true, "tft"},
		{"no_step", contexts.WithoutStep(asks), 3, false, "tftft"},
		{"a rewrite without a question", drops, 3, false, "ttt"},
	} {
		cfg := Config{Context: c.manager, MaxSteps: c.steps, FinalAnswer: &c.finalAnswer}
		cfg.Policy = scripted.New(undistracted(add(1)))
		log := ""
		for turn := range playTask(t, newAgent(t, cfg)).Turns() {
			log += string(turn.Tag[:1])
			require.False(t, turn.Accepted, "%s: no notes have replaced the context", c.name)
		}
		require.Equal(t, c.log, log, c.name)
	}
}

func TestAFoldThatWasPutOffBeginsInAFullContext(t *testing.T) {
	play := func(m contexts.Manager, steps, tokens int) rollout.State {
		return playTask(t, newAgent(t, Config{
			Policy: scripted.NewWindow(addsAndNotes, 3000), Context: m, MaxSteps: steps, MaxRolloutTokens: tokens, FinalAnswer: new(false),
		}))
	}
	full := play(nil, 99, 0)
	require.Equal(t, rollout.StopContextFull, full.Reason())
	m := summarizing(t, contexts.PromptTokens{Max: 2900}, 500)
	s := play(m, 99, full.Generated()+200)
	require.Equal(t, 1, s.Folds())
	require.Equal(t, full.Len()+1, s.CompactedAt)

	s = play(m, full.Len()+1, full.Generated()+200)
	require.Equal(t, rollout.StopMaxSteps, s.Reason())
	require.Equal(t, 1, s.Folds())
	require.Equal(t, full.Len()+1, s.TurnsTaken(), "the fold has left the last step to a reply")
}

func TestAStateThatIsPassedOnHasNotChanged(t *testing.T) {
	type state struct {
		n    int
		hook func()
	}
	var before any = state{1, func() {}}
	require.True(t, sameState(before, contexts.Result{State: before}.State))
	require.False(t, sameState(before, state{n: 2}))
}

func TestNotesLeaveRoomForAReply(t *testing.T) {
	endless := func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if strings.Contains(c.Text(), "Write the notes") || strings.Contains(c.Text(), "Notes?") {
			return scripted.Encode(strings.Repeat("n", 999)), nil
		}
		return append(scripted.Encode(add(1)), scripted.IMEnd), nil
	}
	strict, err := contexts.NewSummarize(contexts.SummarizeConfig{Trigger: contexts.Turns{}, RequireCompleteReply: true})
	require.NoError(t, err)
	for name, c := range map[string]struct {
		manager contexts.Manager
		// upToNotes counts the tokens of the first reply and the notes after it.
		upToNotes int
		sum       float64
	}{
		"summarize":      {manager: summarizing(t, contexts.Turns{}, 5000), upToNotes: 700, sum: 2},
		"a question":     {manager: questioning(func(*contexts.Compaction) contexts.Question { return notesQuestion }), upToNotes: 700, sum: 2},
		"unusable notes": {manager: strict, upToNotes: 700, sum: 1},
	} {
		cfg := Config{Policy: scripted.New(endless), Context: c.manager, MaxRolloutTokens: 800, MaxSteps: 3, FinalAnswer: new(false), MaxFoldFailures: 1}
		s := playTask(t, newAgent(t, cfg))
		turns := slices.Collect(s.Turns())
		require.Equal(t, c.upToNotes, len(turns[0].Sampled())+len(turns[1].Sampled()), name)
		require.Equal(t, c.sum, reward(t, s), name)
	}
}

func TestASideQuestionEndsNoRow(t *testing.T) {
	shorten := func(c *contexts.Compaction) []rollout.Message {
		c.Messages[len(c.Messages)-1].Content = "short"
		return c.Messages
	}
	for name, c := range map[string]struct {
		rewrite  func(*contexts.Compaction) []rollout.Message
		response int
		// rows has t for a turn of the task, and f for a question.
		rows string
	}{
		"nothing changes":           {rows: "ttt f f"},
		"the new result is shorter": {rewrite: shorten, rows: "ttt f f"},
		"the row keeps its limit":   {response: 100, rows: "tt f f"},
		"the history is dropped":    {rewrite: func(c *contexts.Compaction) []rollout.Message { return c.Seed }, rows: "t f t f t"},
	} {
		cfg := Config{Policy: scripted.New(undistracted(add(1), add(2), "done")), Env: counting{tools: true}, MaxResponseTokens: c.response}
		s := playDeciding(t, cfg, rollout.Task{}, contexts.Base{}, deciding{decide: func(ctx context.Context, in *contexts.Compaction) (res contexts.Result, err error) {
			res.Turns, err = in.Ask(ctx, nil, notesQuestion)
			res.Unchanged = c.rewrite == nil
			if c.rewrite != nil {
				res.Messages = c.rewrite(in)
			}
			return res, err
		}})
		var rows []string
		for _, region := range rollout.Regions(s.Turns()) {
			rows = append(rows, strings.Repeat(string(region.Tag[:1]), len(region.Turns)))
		}
		require.Equal(t, c.rows, strings.Join(rows, " "), name)
	}
}

// inquisitive asks whenever it may, changes nothing, and records the room of the training sequence.
type inquisitive struct {
	contexts.Base
	room *[]int
}

func (m inquisitive) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	*m.room = append(*m.room, c.MaxSequence)
	turns, err := c.Ask(ctx, nil, notesQuestion)
	return contexts.Result{Turns: turns, Unchanged: true}, err
}

func TestAFreeManagerAsksOnceBeforeEachReply(t *testing.T) {
	var room []int
	m := contexts.WithoutStep(inquisitive{contexts.Base{Trigger: contexts.Turns{}}, &room})
	both, err := contexts.Combine(m, m)
	require.NoError(t, err)
	s := playTask(t, newAgent(t, Config{Policy: scripted.New(undistracted(add(1), add(2), "done")), Context: both, MaxResponseTokens: 500, MaxRolloutTokens: 500}))
	require.Equal(t, rollout.StopAnswered, s.Reason())
	require.Equal(t, slices.Repeat([]int{slices.Collect(s.Turns())[0].PrefixLen + 500}, 4), room)
}
