package agent

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/policy/scripted"
	"focus/rollout"
)

// fallible folds before each reply but the first. Its verdicts say in order which notes are usable (+) and which are
// not (-). With ! it fails without a question. With > it asks for another call, and with = it does so without a
// rewrite. After the last, it declines.
type fallible struct {
	everyTurn
	counterIsSpent bool
}

func (m fallible) Abilities() contexts.Abilities {
	can := m.everyTurn.Abilities()
	can.MustRelieve = func(*contexts.Compaction) bool { return m.counterIsSpent }
	return can
}

func newFallible(verdicts string) fallible {
	return fallible{compact: func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		if c.Rollout.Len() == 0 || c.Rollout.Compactions >= len(verdicts) {
			return contexts.Result{}, contexts.ErrDeclined
		}
		verdict := string(verdicts[c.Rollout.Compactions])
		if verdict == "!" {
			return contexts.Result{}, &contexts.IncompleteError{}
		}
		_, err := c.AskOne(ctx, say(verdict))
		if err == nil && verdict == "-" {
			err = &contexts.IncompleteError{Reasons: []string{"bad"}}
		}
		return contexts.Result{Messages: c.Seed, Unchanged: verdict == "=", Again: verdict == ">" || verdict == "="}, err
	}}
}

// playAdding plays a model that never stops calling its tool.
func playAdding(t *testing.T, c Config, m contexts.Manager, window int) rollout.State {
	c.Policy = scripted.NewWindow(func(ctx context.Context, call scripted.Call) ([]rollout.TokenID, error) {
		call.N = 0
		return echoing(ctx, call)
	}, window)
	c.Env = counting{tools: true}
	c.Context = m
	c.FinalAnswer = new(false)
	return playTask(t, newAgent(t, c))
}

func TestARolloutGoesOnAfterUnusableNotes(t *testing.T) {
	for name, c := range map[string]struct {
		most           int
		verdicts, want string
		spent, fails   bool
	}{
		"a limit of 1 ends it":                 {most: 1, verdicts: "-", want: "task -", fails: true},
		"by default it goes on":                {verdicts: "----", want: "task - task - task - task - task task"},
		"by default a chain is given up":       {verdicts: ">--------", want: "task > - - - - - - - - task task task task"},
		"by default also without notes":        {verdicts: "!", want: "task task task task task task"},
		"by default also with a spent counter": {verdicts: "-", spent: true, want: "task - task task task task task"},
		"failures cost no step":                {most: 3, verdicts: "--", want: "task - task - task task task task"},
		"the limit counts in a row":            {most: 2, verdicts: "-+-", want: "task - task + task - task task"},
		"the limit ends it":                    {most: 2, verdicts: "--", want: "task - task -", fails: true},
		"a chain repeats the call":             {most: 3, verdicts: ">--+", want: "task > - - + task task task task"},
		"a chain cannot loop":                  {most: 3, verdicts: ">----", want: "task > - - -", fails: true},
		"a chain counts in a row":              {most: 2, verdicts: "=-=-+", want: "task = - = - + task task task task"},
		"the policy has not been asked":        {most: 3, verdicts: "!", want: "task", fails: true},
		"a counter is spent":                   {most: 3, verdicts: "-", spent: true, want: "task -", fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			m := newFallible(c.verdicts)
			m.counterIsSpent = c.spent
			s := playAdding(t, Config{MaxSteps: 6, MaxFoldFailures: c.most}, m, scripted.DefaultWindow)
			require.Equal(t, c.want, strings.Join(story(s), " "))
			require.Equal(t, c.fails, s.Reason() == rollout.StopFoldFailed)
			for turn := range s.Turns() {
				if turn.Reply.Content == "-" && turn != s.Last() {
					require.False(t, turn.Accepted)
					require.Contains(t, turn.Issue, "bad")
				}
			}
			_, seeds := askedIn(s)
			slices.Sort(seeds)
			require.Len(t, slices.Compact(slices.Clone(seeds)), len(seeds))
		})
	}
}

func TestAReaderDoesNotLoseItsDocumentWithTheFirstChunk(t *testing.T) {
	for failures, want := range map[int]string{2: "n0 n1 n2 n3 task task", 3: "n0 n1 n2"} {
		m := everyTurn{compact: func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
			if c.Rollout.TurnsTaken() > 0 {
				return contexts.Result{}, contexts.ErrDeclined
			}
			call := c.Rollout.Compactions
			_, err := c.AskOne(ctx, say(fmt.Sprint("n", call)))
			if err == nil && call < failures {
				err = &contexts.IncompleteError{}
			}
			return contexts.Result{Messages: c.Seed, Again: call == failures}, err
		}}
		s := playAdding(t, Config{MaxSteps: 3, MaxFoldFailures: 3}, m, scripted.DefaultWindow)
		require.Equal(t, want, strings.Join(story(s), " "))
		_, seeds := askedIn(s)
		slices.Sort(seeds)
		require.Len(t, slices.Compact(slices.Clone(seeds)), len(seeds))
	}
}

func TestDiscardedNotesDoNotEndTheRowOfTheTask(t *testing.T) {
	s := playAdding(t, Config{MaxSteps: 3, MaxFoldFailures: 2}, newFallible("-"), scripted.DefaultWindow)
	require.Len(t, rollout.Regions(s.Turns()), 2, "one for the task, and one for the notes")
}

func TestUnusableNotesEndARolloutWithoutRoom(t *testing.T) {
	roomy := playAdding(t, Config{MaxSteps: 2}, contexts.AppendOnly{}, scripted.DefaultWindow)
	first := slices.Collect(roomy.Turns())[0]
	secondPrompt := roomy.Last().PrefixLen
	for name, c := range map[string]struct{ window, response int }{
		"window":            {window: secondPrompt + 2},
		"training sequence": {window: scripted.DefaultWindow, response: secondPrompt - first.PrefixLen + 2},
	} {
		for _, most := range []int{0, 9} {
			s := playAdding(t, Config{MaxFoldFailures: most, MaxResponseTokens: c.response}, newFallible("-"), c.window)
			require.Equal(t, []string{"task", "-"}, story(s), name)
			require.Equal(t, rollout.StopFoldFailed, s.Reason(), name)
		}
	}
}

func TestUnusableNotesArePenalisedAndNeverOutweighASuccess(t *testing.T) {
	penalties := func(c Config) (all []float64) {
		s := playAdding(t, c, newFallible("---"), scripted.DefaultWindow)
		for turn := range s.Turns() {
			if turn.Tag == rollout.TagFold {
				all = append(all, turn.Penalty)
			}
		}
		return all
	}
	require.Equal(t, []float64{-0.1, -0.05, -0.025}, penalties(Config{MaxSteps: 5}))
	require.Equal(t, []float64{0, 0, 0}, penalties(Config{MaxSteps: 5, MaxFoldFailures: 9}), "a job's own limit")
}
