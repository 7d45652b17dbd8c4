package engine_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/internal/batch/rewind"
	"focus/rollout"
	"focus/search"
)

// inOrder plays the edges of a script from wherever the search says, with a checkpoint after each move.
type inOrder struct{ *script }

func (p inOrder) Play(_ context.Context, x agent.Expansion) (path []agent.Checkpoint, _ error) {
	state := rollout.NewState(x.Task, []rollout.Message{rollout.User("q")}, nil, nil)
	if x.From != nil {
		state = *x.From
	}
	state.Branch = x.Branch
	for _, next := range p.left[0].moves {
		state = next(state)
		path = append(path, agent.Checkpoint{State: state, Branchable: !state.Done()})
	}
	p.left = p.left[1:]
	return path, nil
}

// rewinding plays the first edges as a group of this size, and the next two as the branches of one rewind.
func rewinding(size int) setting {
	return func(j *job) {
		j.source.Player = inOrder{&j.script}
		j.config.Strategy = search.Rewind{Size: size, When: "all_fail", Rewinds: 1, Branches: 2}.Strategy()
	}
}

// judgedBy adds a judge of mistakes that passes its probe. It gives this answer if it is shown the solution.
func judgedBy(t *testing.T, status int, answer string) setting {
	const solution = "take the left door"
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text := "OK"
		if body, _ := io.ReadAll(r.Body); bytes.Contains(body, []byte(solution)) {
			w.WriteHeader(status)
			text = answer
		}
		_, _ = fmt.Fprintf(w, `{"choices": [{"finish_reason": "stop", "message": {"content": %q}}]}`, text)
	}))
	server.Config.SetKeepAlivesEnabled(false) // an open connection would stop the clock of synctest
	server.Start()
	t.Cleanup(server.Close)
	return func(j *job) {
		judge, err := rewind.NewJudge(rewind.JudgeConfig{URL: server.URL, Model: "m", Retries: -1})
		assert.NoError(t, err)
		j.config.Judge = judge
		j.source.Solution = func(rollout.Task) string { return solution }
	}
}

func TestARewindBranchesBeforeTheMistake(t *testing.T) {
	var (
		after      = func(last move) tree { return tree{root(reply, reply, last), won, lost} }
		one        = rewinding(1)
		judge      = func(answer string) setting { return judgedBy(t, http.StatusOK, answer) }
		failed     = "0: +0 +0 +0"
		beforeOne  = rows{failed, "1: _ +0.5", "0: _ -0.5"}
		beforeLast = rows{failed, "1: _ _ +0.5", "0: _ _ -0.5"}
	)
	checkRows(t, []rowsCase{
		{"the first turn", after(names(0, 0)), settings{one}, rows{failed, "1: +0.5", "0: -0.5"}},
		{"a later turn", after(names(1, 0)), settings{one}, beforeOne},
		{"the last turn", after(names(2, 0)), settings{one}, beforeLast},
		{"a turn that does not exist", after(names(3, 0)), settings{one}, rows{failed}},
		{"no turn is named", after(end(0)), settings{one}, rows{failed}},
		{"a success", after(names(1, 1)), settings{one}, rows{"1: +0 +0 +0"}},
		{
			"the rollout with a named turn is taken",
			append(tree{lost}, after(names(1, 0))...), settings{rewinding(2)}, append(rows{"0: +0"}, beforeOne...),
		},
		{
			"only one of two is rewound",
			tree{root(reply, reply, names(1, 0)), root(names(0, 0)), won, lost},
			settings{rewinding(2)}, append(beforeOne, "0: +0"),
		},
		{"the judge names it", after(end(0)), settings{one, judge("Mistake turn: 1")}, beforeOne},
		{"the environment comes first", after(names(2, 0)), settings{one, judge("Mistake turn: 1")}, beforeLast},
		{"the judge names none", after(end(0)), settings{one, judge("Mistake turn: none")}, rows{failed}},
		{
			"the credit punishes the same turn",
			after(names(1, 0)), settings{one, punishMistakes}, rows{"0: +0 -2 +0", "1: _ +0.5", "0: _ -0.5"},
		},
	})
}

func TestTheCreditPunishesOnlyATurnThatTheJudgeHasNamed(t *testing.T) {
	two := tree{root(reply, end(0)), root(reply, end(1))}
	judge := func(answer string) settings { return settings{punishMistakes, judgedBy(t, http.StatusOK, answer)} }
	plain := rows{"0: -0.5 -0.5", "1: +0.5 +0.5"}
	checkRows(t, []rowsCase{
		{"a turn", two, judge("Mistake turn: 1"), rows{"0: +0 -2.5", "1: +0.5 +0.5"}},
		{"none", two, judge("Mistake turn: none"), plain},
		{"a turn that does not exist", two, judge("Mistake turn: 2"), plain},
		{
			"it is asked only about failures", tree{won, root(unscored)},
			settings{punishMistakes, judgedBy(t, http.StatusUnauthorized, "")}, rows{"1: +0", "none: no credit"},
		},
		{"no readable answer", two, judge("Who knows?"), plain},
	})
}

func TestWhatAFailureOfTheJudgeCosts(t *testing.T) {
	for _, c := range []struct {
		name    string
		status  int
		with    settings
		written bool
	}{
		{"a refusal costs the mistake", http.StatusBadRequest, nil, true},
		{"an outage costs the group", http.StatusServiceUnavailable, nil, false},
		{"an outage that is not waited for", http.StatusServiceUnavailable, settings{neverWait}, true},
		{"a rejected key", http.StatusUnauthorized, nil, false},
	} {
		for asker, asks := range map[string]setting{"search": rewinding(1), "credit": punishMistakes} {
			t.Run(c.name+"/"+asker, func(t *testing.T) {
				j := play(t, tree{root(reply, end(0))}, append(c.with, asks, judgedBy(t, c.status, ""))...)
				if c.written {
					require.NoError(t, j.handedBack)
					assert.Equal(t, rows{"0: +0 +0"}, j.drawRows())
					return
				}
				assert.Error(t, j.err)
				assert.Error(t, j.handedBack)
				assert.Empty(t, j.drawRows())
			})
		}
	}
}
