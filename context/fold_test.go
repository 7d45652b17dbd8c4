package contexts_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/agent"
	contexts "focus/context"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestThePenaltyForMalformedNotes(t *testing.T) {
	const (
		good = `{"facts": ["a"], "done": [], "open": [], "next": "go on"}`
		bad  = "no JSON"
	)
	for _, c := range []struct {
		name  string
		limit *float64
		// notes are the replies of two folds, and penalties has one for each.
		notes     []string
		penalties []float64
		reward    float64
	}{
		{"none is malformed", nil, []string{good, good}, []float64{0, 0}, 1},
		{"each is repaired", nil, []string{bad, good, bad, good}, []float64{-0.1, 0, -0.1, 0}, 1},
		{"the repair is malformed", nil, []string{bad, bad}, []float64{-0.1, -0.1}, 0},
		{"the repair is empty", nil, []string{bad, ""}, []float64{-0.1, 0}, 0},
		{"the cap within a fold", new(0.15), []string{bad, bad}, []float64{-0.1, -0.05}, 0},
		{"the cap across folds", new(0.15), []string{bad, good, bad, bad}, []float64{-0.1, 0, -0.05, 0}, 0},
		{"a cap of 0", new(0.0), []string{bad, good, good}, []float64{0, 0, 0}, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := evenWalk(2, 1)
			w.notes = c.notes
			keys := contexts.SummarizeConfig{Trigger: contexts.Turns{}, StructuredSummary: true, PenaltyCap: c.limit}
			s := w.play(t, agent.Config{}, summarize(t, keys))
			turns := foldTurns(s)
			assert.Len(t, turns, len(c.notes))
			for i, turn := range turns {
				assert.InDelta(t, c.penalties[i], turn.Penalty, 1e-12, "reply %d", i)
				assert.Equal(t, c.notes[i] == good, turn.Issue == "", "reply %d has the issue %q", i, turn.Issue)
			}
			assert.Equal(t, &c.reward, s.Scores().Outcome)
		})
	}
}

func TestAFoldThatCannotWaitKeepsFewerTurns(t *testing.T) {
	w := evenWalk(2, 10)
	a := w.agent(t, agent.Config{}, summarize(t, contexts.SummarizeConfig{KeepTurns: 2}))
	s, err := a.Compact(t.Context(), steps(t, a, start(t, a), 2), "")
	assert.NoError(t, err)
	assert.Equal(t, "tt f t", rowTags(steps(t, a, s, 1)))
	assert.Equal(t, []int{1}, w.shown(w.prompts[2]), "the notes must replace a turn")
}

func TestAFoldInPlaceContinuesItsRowAfterAnEarlierFold(t *testing.T) {
	for name, wrap := range map[string]func(*scripted.Policy) policy.Policy{
		"the template drops reasoning": withTemplate(t, ""),
		"the window is unknown":        func(p *scripted.Policy) policy.Policy { return windowless{p} },
	} {
		w := evenWalk(4, 10)
		w.before = "<think>hmm</think>"
		w.wrap = wrap
		assert.Equal(t, "ttf ttf t", rowTags(w.play(t, agent.Config{}, inPlace(t, 2))), name)
	}
}

func TestStructuredNotesInPlaceNeedRoomForARepair(t *testing.T) {
	m := summarize(t, contexts.SummarizeConfig{
		InPlace: true, Trigger: contexts.Turns{Every: 2}, MaxReplyTokens: 200, StructuredSummary: true,
	})
	playIn := func(window int) rollout.State {
		w := evenWalk(2, 1000)
		w.window = window
		w.notes = []string{`{"facts": ["a"], "done": [], "open": [], "next": "go on"}`}
		return w.play(t, agent.Config{}, m)
	}
	needed := foldTurns(playIn(100_000))[0].PrefixLen + 2*200
	assert.Equal(t, "ttf t", rowTags(playIn(needed)))
	assert.Equal(t, "tt f t", rowTags(playIn(needed-1)))
}
