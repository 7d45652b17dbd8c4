package nemogym_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/envtest"
	"focus/env/nemogym"
	"focus/env/remote"
	"focus/rollout"
)

func add(by int) rollout.Action {
	return rollout.Calls{Calls: []rollout.ToolCall{{Name: "add", Arguments: fmt.Appendf(nil, `{"by":%d}`, by)}}}
}

func task(row string) rollout.Task {
	return rollout.Task{
		ID: "t", Row: json.RawMessage(row), Messages: []rollout.Message{rollout.User("Add 1 and 2.")},
		Tools: []rollout.ToolSchema{{Name: "add", Description: "Adds.", Parameters: json.RawMessage(`{"type":"object","properties":{"by":{"type":"integer"}},"required":["by"]}`)}},
	}
}

var sums = task(`{"responses_create_params":{"input":"Add 1 and 2."},"start":4,"want":7}`)

func open(t *testing.T, s *server) env.Env {
	e, err := nemogym.New(nemogym.Config{URL: s.URL})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Abilities().Close()) })
	require.NoError(t, e.Abilities().Probe(t.Context()))
	return e
}

func begin(t *testing.T, e env.Env, task rollout.Task) env.Start {
	s, err := e.Reset(t.Context(), task)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Session.Close()) })
	return s
}

func step(t *testing.T, e env.Env, s env.Session, a rollout.Action) *rollout.Transition {
	_, tr, err := e.Step(t.Context(), s, a)
	require.NoError(t, err)
	return tr
}

func TestSuite(t *testing.T) {
	t.Run("verify", func(t *testing.T) {
		s := newServer(t, &server{})
		envtest.Run(t, func(t *testing.T) env.Env { return open(t, s) },
			envtest.Case{Task: sums, Script: []rollout.Action{add(1), add(2), rollout.Text{Content: "7"}}})
	})
	t.Run("step", func(t *testing.T) {
		s := newServer(t, &server{steps: true})
		envtest.Run(t, func(t *testing.T) env.Env { return open(t, s) },
			envtest.Case{Task: sums, Script: []rollout.Action{rollout.Text{Content: "1"}, rollout.Text{Content: "2"}}})
	})
}

func TestEachRolloutHasItsCookies(t *testing.T) {
	s := newServer(t, &server{})
	e := open(t, s)
	a, b := begin(t, e, sums).Session, begin(t, e, sums).Session
	require.Equal(t, `{"count":5}`+"\n", step(t, e, a, add(1)).Observations[0].Content)
	require.Equal(t, `{"count":14}`+"\n", step(t, e, b, add(10)).Observations[0].Content)
	require.Equal(t, `{"detail":"by is 0"}`+"\n", step(t, e, a, add(0)).Observations[0].Content)
	require.Equal(t, `{"count":7}`+"\n", step(t, e, a, add(2)).Observations[0].Content)

	tr := step(t, e, a, rollout.Text{Content: "It is 7."})
	require.Equal(t, 1.0, *tr.Outcome)
	require.Equal(t, rollout.StopAnswered, tr.Stop)
	require.Equal(t, 0.0, *step(t, e, b, rollout.Text{Content: "7"}).Outcome)
}

// The server reads the rollout as a reply of the Responses API.
func TestVerifyGetsTheRollout(t *testing.T) {
	s := newServer(t, &server{})
	e := open(t, s)
	session := begin(t, e, sums).Session
	step(t, e, session, rollout.Calls{Content: "First 3.", Calls: []rollout.ToolCall{{Name: "add", Arguments: json.RawMessage(`{"by":3}`)}}})
	step(t, e, session, rollout.Text{Content: "7"})
	require.Equal(t, 7.0, s.verified["want"])
	output, err := json.Marshal(s.verified["response"].(map[string]any)["output"])
	require.NoError(t, err)
	require.JSONEq(t, `[
		{"type":"message","id":"msg_0","role":"assistant","status":"completed","content":[{"type":"output_text","text":"First 3.","annotations":[]}]},
		{"type":"function_call","id":"fc_0","status":"completed","call_id":"call_0","name":"add","arguments":"{\"by\":3}"},
		{"type":"function_call_output","call_id":"call_0","output":"{\"count\":7}\n"},
		{"type":"message","id":"msg_3","role":"assistant","status":"completed","content":[{"type":"output_text","text":"7","annotations":[]}]}
	]`, string(output))
}

func TestMaskedRewardIsNone(t *testing.T) {
	e := open(t, newServer(t, &server{masked: true}))
	tr := step(t, e, begin(t, e, sums).Session, rollout.Text{Content: "7"})
	require.True(t, tr.Done)
	require.Nil(t, tr.Outcome)
}

// A rollout without an answer is scored too, or the model would learn to give none.
func TestRolloutWithoutAnswerIsScored(t *testing.T) {
	e := open(t, newServer(t, &server{}))
	s := begin(t, e, sums).Session
	step(t, e, s, add(3))
	score, err := e.Abilities().Score(t.Context(), s)
	require.NoError(t, err)
	require.Equal(t, 1.0, *score)
}

func TestSteps(t *testing.T) {
	s := newServer(t, &server{steps: true})
	e := open(t, s)
	start, err := e.Reset(t.Context(), sums)
	require.NoError(t, err)
	require.Equal(t, "Add 1 and 2.\n\nCount to 2.", start.Messages[0].Content)
	tr := step(t, e, start.Session, add(1))
	require.Equal(t, `{"count": 1}`, tr.Observations[0].Content)
	require.Equal(t, 0.25, *tr.Reward)
	tr = step(t, e, start.Session, rollout.Text{Content: "2"})
	require.True(t, tr.Done)
	require.Nil(t, tr.Outcome)
	require.NoError(t, start.Session.Close())
	require.Equal(t, 1, s.closed)
}

// A killed process leaves its sessions open. The next process of the run ends them.
func TestOldSessionsAreEnded(t *testing.T) {
	s, dir := newServer(t, &server{steps: true}), t.TempDir()
	killed, next := open(t, s), open(t, s)
	require.NoError(t, killed.Abilities().Leases(t.Context(), dir))
	begin(t, killed, sums)
	other, err := killed.Reset(t.Context(), sums)
	require.NoError(t, err)
	require.NoError(t, other.Session.Close())
	require.Equal(t, []int{0, ended}, s.counters)
	require.NoError(t, next.Abilities().Leases(t.Context(), dir))
	require.Equal(t, []int{ended, ended}, s.counters)
	require.Equal(t, 2, s.closed, "the second session is not closed again")
}

func TestServerRefusesTheRow(t *testing.T) {
	e := open(t, newServer(t, &server{}))
	bad := task(`{"responses_create_params":{}}`)
	_, err := e.Reset(t.Context(), bad)
	require.ErrorContains(t, err, "start: Field required")
	var failure *remote.Error
	require.ErrorAs(t, err, &failure)
	require.False(t, failure.Temporary())

	require.ErrorContains(t, e.Abilities().CheckTask(t.Context(), task(`{}`)), "responses_create_params")
}

func TestDeadServerIsAFailure(t *testing.T) {
	s := newServer(t, &server{})
	e := open(t, s)
	session := begin(t, e, sums).Session
	s.Close()
	for _, a := range []rollout.Action{add(1), rollout.Text{Content: "7"}} {
		_, tr, err := e.Step(t.Context(), session, a)
		require.Nil(t, tr)
		var failure *remote.Error
		require.ErrorAs(t, err, &failure)
		require.True(t, failure.Temporary())
	}
}

func TestOtherServersAreRefused(t *testing.T) {
	s := newServer(t, &server{})
	e, err := nemogym.New(nemogym.Config{URL: s.URL + "/add"})
	require.NoError(t, err)
	require.ErrorContains(t, e.Abilities().Probe(t.Context()), "url: ")
}

func TestInfoOfAStep(t *testing.T) {
	e := open(t, newServer(t, &server{steps: true}))
	s := begin(t, e, sums).Session
	tr := step(t, e, s, add(1))
	require.Equal(t, new(rollout.ThisTurn), tr.MistakeTurn)
	require.Equal(t, rollout.Metrics{"count": 1}, tr.Metrics)
	require.Nil(t, step(t, e, s, rollout.Text{Content: "2"}).MistakeTurn)
}
