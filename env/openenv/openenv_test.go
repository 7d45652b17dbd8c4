package openenv_test

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"focus/env"
	"focus/env/envtest"
	"focus/env/openenv"
	"focus/env/remote"
	"focus/internal/testkit/openenvtest"
	"focus/rollout"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func say(word string) rollout.Action {
	arguments, _ := json.Marshal(map[string]string{"word": word})
	return rollout.Calls{Calls: []rollout.ToolCall{{ID: "c", Name: "say", Arguments: arguments}}}
}

var task = rollout.Task{ID: "t", Seed: 1<<40 + 3, Meta: json.RawMessage(`{"level":2,"unknown":"x"}`)}

func open(t *testing.T, s *openenvtest.Server, c openenv.Config) env.Env {
	if s.Server == nil {
		s.Start(t)
	}
	c.URL = s.URL
	e, err := openenv.New(c)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Abilities().Close()) })
	require.NoError(t, e.Abilities().Probe(t.Context()))
	return e
}

func begin(t *testing.T, e env.Env) env.Start {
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
	t.Run("text", func(t *testing.T) {
		s := &openenvtest.Server{}
		s.Start(t)
		envtest.Run(t, func(t *testing.T) env.Env { return open(t, s, openenv.Config{}) }, envtest.Case{
			Task: task, Script: []rollout.Action{rollout.Text{Content: "a"}, rollout.Text{Content: "b"}, rollout.Text{Content: "end"}},
		})
	})
	t.Run("tools", func(t *testing.T) {
		s := &openenvtest.Server{Tools: true}
		s.Start(t)
		envtest.Run(t, func(t *testing.T) env.Env { return open(t, s, openenv.Config{}) }, envtest.Case{
			Task: task, Script: []rollout.Action{say("a"), say("b"), say("end")},
		})
	})
}

func TestRepliesAreActions(t *testing.T) {
	s := &openenvtest.Server{}
	e := open(t, s, openenv.Config{System: "Play.", Exceptions: "show"})
	start := begin(t, e)
	require.Equal(t, []rollout.Message{rollout.System("Play."), rollout.User("say words")}, start.Messages)
	require.Equal(t, map[string]any{"level": 2.0, "unknown": "x", "seed": 3.0}, s.Resets[0])

	tr := step(t, e, start.Session, rollout.Text{Content: "a"})
	require.Equal(t, []rollout.Message{rollout.User("a")}, tr.Observations)
	require.Equal(t, 0.5, *tr.Reward)

	// The session goes on after a mistake.
	for word, want := range map[string]string{"": "error: word: Field required", "raise": "error: no such word"} {
		tr = step(t, e, start.Session, rollout.Text{Content: word})
		require.Equal(t, want, tr.Observations[0].Content)
		require.Equal(t, rollout.FailureVisible, tr.Failure.Class)
	}
	tr = step(t, e, start.Session, rollout.Text{Content: "end"})
	require.True(t, tr.Done)
	require.Equal(t, rollout.StopEnvDone, tr.Stop)
	require.Equal(t, "a end", tr.Observations[0].Content)
}

func TestRolloutNeedsAPrompt(t *testing.T) {
	e := open(t, &openenvtest.Server{}, openenv.Config{System: "Play.", Observation: "nothing"})
	_, err := e.Reset(t.Context(), task)
	require.ErrorContains(t, err, "has no prompt")
}

func TestToolsAreCalled(t *testing.T) {
	e := open(t, &openenvtest.Server{Tools: true}, openenv.Config{})
	require.Equal(t, "say", e.Abilities().Tools[0].Name)
	require.True(t, e.Abilities().IgnoresFinalAnswer)
	s := begin(t, e).Session
	require.Equal(t, "a", step(t, e, s, say("a")).Observations[0].Content)
	require.Equal(t, "error: no such word", step(t, e, s, say("raise")).Observations[0].Content)
	tr := step(t, e, s, rollout.Text{Content: "That is all."})
	require.True(t, tr.Done)
	require.Equal(t, rollout.StopAnswered, tr.Stop)
}

func TestRewards(t *testing.T) {
	one := 1.0
	for reward, want := range map[string]*float64{"null": nil, "true": &one, "1": &one, `"1"`: nil} {
		t.Run(reward, func(t *testing.T) {
			e := open(t, &openenvtest.Server{Reward: reward}, openenv.Config{})
			tr := step(t, e, begin(t, e).Session, rollout.Text{Content: "end"})
			require.Equal(t, want, tr.Reward)
			require.Nil(t, tr.Outcome)
		})
	}
}

func TestActionsFromTheSchema(t *testing.T) {
	schema := func(fields string) string { return `{"type":"object","properties":{"metadata":{},` + fields + `}}` }
	for name, c := range map[string]struct {
		schema, key, tool, problem string
	}{
		"the only text":  {schema: schema(`"word":{"type":"string"},"n":{"type":"integer"}`)},
		"the only field": {schema: schema(`"word":{"type":"integer"}`)},
		"two texts":      {schema: schema(`"word":{"type":"string"},"b":{"type":"string"}`), tool: "act"},
		"a key":          {schema: schema(`"word":{"type":"string"},"b":{"type":"string"}`), key: "word"},
		"a wrong key":    {schema: schema(`"word":{"type":"string"}`), key: "w", problem: `action: the server's action has no field "w", only word`},
		"no field":       {schema: `{"type":"object","properties":{"metadata":{}}}`, problem: "neither tools nor an action with fields"},
	} {
		t.Run(name, func(t *testing.T) {
			s := &openenvtest.Server{Action: c.schema}
			e, err := openenv.New(openenv.Config{URL: s.Start(t), Action: c.key})
			require.NoError(t, err)
			defer e.Abilities().Close()
			err = e.Abilities().Probe(t.Context())
			if c.problem != "" {
				require.ErrorContains(t, err, c.problem)
				return
			}
			require.NoError(t, err)
			action := rollout.Action(rollout.Text{Content: "end"})
			if c.tool != "" {
				require.Equal(t, c.tool, e.Abilities().Tools[0].Name)
				action = rollout.Calls{Calls: []rollout.ToolCall{{Name: c.tool, Arguments: json.RawMessage(`{"word":"end"}`)}}}
			}
			require.True(t, step(t, e, begin(t, e).Session, action).Done)
		})
	}
}

// play plays a rollout to its end.
func play(ctx context.Context, e env.Env) error {
	start, err := e.Reset(ctx, task)
	if err != nil {
		return err
	}
	defer start.Session.Close()
	s := start.Session
	for _, word := range []string{"a", "b", "end"} {
		if s, _, err = e.Step(ctx, s, rollout.Text{Content: word}); err != nil {
			return err
		}
	}
	return nil
}

func TestFewSessions(t *testing.T) {
	for name, sessions := range map[string]int{"the job knows": 2, "the server says so": 0} {
		t.Run(name, func(t *testing.T) {
			s := &openenvtest.Server{Capacity: 2}
			e := open(t, s, openenv.Config{Sessions: sessions})
			var wg sync.WaitGroup
			errs := make([]error, 8)
			for i := range errs {
				wg.Go(func() { errs[i] = play(t.Context(), e) })
			}
			wg.Wait()
			for _, err := range errs {
				require.NoError(t, err)
			}
		})
	}
}

func TestALateStepIsScoredOnlyIfTheJobSaysThatTheModelCausesIt(t *testing.T) {
	const limit = 20 * time.Millisecond
	for name, c := range map[string]struct {
		config remote.Config
		broke  bool
	}{
		"by default":                  {remote.Config{Limits: env.Limits{CallTime: limit, Grace: time.Hour}}, true},
		"exceptions: show":            {remote.Config{Limits: env.Limits{CallTime: limit, Grace: time.Hour}, Exceptions: "show"}, false},
		"the episode's time is spent": {remote.Config{Limits: env.Limits{EpisodeTime: limit, Grace: time.Hour}}, false},
	} {
		e := open(t, &openenvtest.Server{}, openenv.Config{Config: c.config})
		tr := step(t, e, begin(t, e).Session, rollout.Text{Content: "hang"})
		require.True(t, tr.Done, name)
		require.Equal(t, c.broke, tr.Broke, name)
	}
}

// A step without an end is the fault of the action only if the server answers other requests.
func TestStepOverItsTimeLimit(t *testing.T) {
	s := &openenvtest.Server{}
	e := open(t, s, openenv.Config{Limits: env.Limits{CallTime: 20 * time.Millisecond, Grace: time.Hour}})
	first, second := begin(t, e).Session, begin(t, e).Session
	tr := step(t, e, first, rollout.Text{Content: "hang"})
	require.Equal(t, rollout.StopTimeLimit, tr.Stop)
	require.NoError(t, s.Listener.Close())
	s.CloseClientConnections()
	_, _, err := e.Step(t.Context(), second, rollout.Text{Content: "hang"})
	var failure *remote.Error
	require.ErrorAs(t, err, &failure)
	require.ErrorContains(t, err, "does not answer a ping")
}

func TestKilledServerIsAFailure(t *testing.T) {
	e := open(t, &openenvtest.Server{}, openenv.Config{})
	_, tr, err := e.Step(t.Context(), begin(t, e).Session, rollout.Text{Content: "kill"})
	require.Nil(t, tr)
	var failure *remote.Error
	require.ErrorAs(t, err, &failure)
	require.True(t, failure.Temporary())
	require.Equal(t, string(remote.Lost), failure.Cause())
}

// Servers close connections that do not answer pings, for example while the policy is slow.
func TestPingsAreAnswered(t *testing.T) {
	s := &openenvtest.Server{Pinged: make(chan error, 1)}
	begin(t, open(t, s, openenv.Config{}))
	require.NoError(t, <-s.Pinged)
}

func TestTasksOfTheServer(t *testing.T) {
	t.Run("none", func(t *testing.T) {
		can := open(t, &openenvtest.Server{}, openenv.Config{}).Abilities()
		require.Nil(t, can.List)
		require.Equal(t, can.Task(1, 2), can.Task(1, 2))
		require.NotEqual(t, can.Task(1, 2).Seed, can.Task(1, 3).Seed)
	})
	t.Run("a split", func(t *testing.T) {
		can := open(t, &openenvtest.Server{Splits: []string{"test", "train"}}, openenv.Config{}).Abilities()
		require.Nil(t, can.Task)
		tasks, err := can.List(t.Context(), 1, 3, 0)
		require.NoError(t, err)
		require.Len(t, tasks, 2)
		require.Equal(t, rollout.TaskID("openenv-train-3"), tasks[0].ID)
		require.JSONEq(t, `{"split":"train","index":3}`, string(tasks[0].Meta))
		require.JSONEq(t, `{"id":3}`, string(tasks[0].Row))
	})
	t.Run("a wrong split", func(t *testing.T) {
		s := &openenvtest.Server{Splits: []string{"a", "b"}}
		e, err := openenv.New(openenv.Config{URL: s.Start(t)})
		require.NoError(t, err)
		defer e.Abilities().Close()
		require.ErrorContains(t, e.Abilities().Probe(t.Context()), `split: the server has no part "train", only a, b`)
	})
}

// The error of a server that asks for a key names the key to set.
func TestServerThatAsksForAKey(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer s.Close()
	e, err := openenv.New(openenv.Config{URL: s.URL})
	require.NoError(t, err)
	defer e.Abilities().Close()
	require.ErrorContains(t, e.Abilities().Probe(t.Context()), "/ws answered 403 Forbidden (set api_key_env")
}

func TestProbeWithoutServer(t *testing.T) {
	e, err := openenv.New(openenv.Config{URL: "http://127.0.0.1:1"})
	require.NoError(t, err)
	require.ErrorContains(t, e.Abilities().Probe(t.Context()), "url: the server does not answer: start it first, or correct the address (dial tcp 127.0.0.1:1:")
}

func TestMetadataOfAStep(t *testing.T) {
	e := open(t, &openenvtest.Server{Tools: true}, openenv.Config{})
	s := begin(t, e).Session
	for fields, shown := range map[string]string{`"result":"no"`: "no", `"error":{"message":"no"}`: "error: no"} {
		tr := step(t, e, s, say(`fields "metadata":{"mistake_turn":"this"},"tool_name":"say",`+fields))
		require.Equal(t, shown, tr.Observations[0].Content)
		require.Equal(t, new(rollout.ThisTurn), tr.MistakeTurn)
	}
	require.Nil(t, step(t, e, s, say(`{"mistake_turn":"this"}`)).MistakeTurn)
	require.Equal(t, rollout.Metrics{"lives": 2}, step(t, e, s, say(`fields "metadata":{"lives":2,"mistake_turn":0},"shown":3`)).Metrics)
}
