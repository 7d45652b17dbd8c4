package mcp_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/envtest"
	"focus/env/mcp"
	"focus/env/remote"
	"focus/rollout"
)

func call(name, arguments string) rollout.Action {
	return rollout.Calls{Calls: []rollout.ToolCall{{ID: "c", Name: name, Arguments: json.RawMessage(arguments)}}}
}

var task = rollout.Task{ID: "t", Messages: []rollout.Message{rollout.User("Keep a list.")}}

func open(t *testing.T, c mcp.Config) env.Env {
	e, err := mcp.New(c)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Abilities().Close()) })
	require.NoError(t, e.Abilities().Probe(t.Context()))
	return e
}

// both returns the configurations of the same server over HTTP and as a process.
func both(t *testing.T) map[string]mcp.Config {
	return map[string]mcp.Config{
		"http":  {URL: newSite(t).URL},
		"stdio": {Command: []string{os.Args[0], serveArgument}},
	}
}

func start(t *testing.T, e env.Env) env.Session {
	s, err := e.Reset(t.Context(), task)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Session.Close()) })
	return s.Session
}

func step(t *testing.T, e env.Env, s env.Session, a rollout.Action) *rollout.Transition {
	_, tr, err := e.Step(t.Context(), s, a)
	require.NoError(t, err)
	return tr
}

func TestSuite(t *testing.T) {
	url := newSite(t).URL
	envtest.Run(t, func(t *testing.T) env.Env { return open(t, mcp.Config{URL: url}) }, envtest.Case{
		Task:   task,
		Script: []rollout.Action{call("note", `{"word":"a"}`), call("note", `{"word":"b"}`), rollout.Text{Content: "done"}},
	})
}

func TestSessionsAreApart(t *testing.T) {
	for name, c := range both(t) {
		t.Run(name, func(t *testing.T) {
			e := open(t, c)
			a, b := start(t, e), start(t, e)
			step(t, e, a, call("note", `{"word":"one"}`))
			require.Equal(t, "two", step(t, e, b, call("note", `{"word":"two"}`)).Observations[0].Content)
			require.Equal(t, "one three", step(t, e, a, call("note", `{"word":"three"}`)).Observations[0].Content)
		})
	}
}

// The model reads about its mistakes, and the rollout goes on.
func TestErrorsOfToolsAreShown(t *testing.T) {
	e := open(t, mcp.Config{URL: newSite(t).URL})
	s := start(t, e)
	tr := step(t, e, s, call("note", `{"word":""}`))
	require.Equal(t, "error: the word is empty", tr.Observations[0].Content)
	require.Equal(t, rollout.FailureVisible, tr.Failure.Class)
	require.False(t, tr.Done)
	require.Equal(t, env.CauseBadArguments, step(t, e, s, call("note", `{}`)).Failure.Cause)
	require.Equal(t, env.CauseUnknownTool, step(t, e, s, call("paint", `{}`)).Failure.Cause)
}

// The protocol has no reward, so that of the job scores the rollout.
func TestAnswerHasNoScore(t *testing.T) {
	e := open(t, mcp.Config{URL: newSite(t).URL})
	tr := step(t, e, start(t, e), rollout.Text{Content: "42"})
	require.True(t, tr.Done)
	require.Equal(t, rollout.StopAnswered, tr.Stop)
	require.Nil(t, tr.Outcome)
	require.Empty(t, tr.Observations)
}

// A tool that gives the answer ends the rollout, also after the final instruction, but not if it
// refuses the answer.
func TestFinalTool(t *testing.T) {
	e := open(t, mcp.Config{URL: newSite(t).URL, FinalTools: []string{"note"}})
	s := start(t, e)
	require.False(t, step(t, e, s, call("note", `{"word":""}`)).Done)
	tr := step(t, e, s, call("note", `{"word":"a"}`))
	require.True(t, tr.Done)
	require.Equal(t, rollout.StopAnswered, tr.Stop)
	_, tr, err := e.Finish(t.Context(), start(t, e), call("note", `{"word":"b"}`))
	require.NoError(t, err)
	require.Equal(t, "b", tr.Observations[0].Content)
	require.Equal(t, rollout.StopAnswered, tr.Stop)
}

// lost requires a failure of the environment after which the rollout is played again.
func lost(t *testing.T, e env.Env, s env.Session, a rollout.Action) error {
	_, tr, err := e.Step(t.Context(), s, a)
	require.Nil(t, tr)
	var failure *remote.Error
	require.ErrorAs(t, err, &failure)
	require.True(t, failure.Temporary())
	require.Equal(t, string(remote.Lost), failure.Cause())
	return err
}

func TestLostSessionIsAFailure(t *testing.T) {
	t.Run("http", func(t *testing.T) {
		site := newSite(t)
		e := open(t, mcp.Config{URL: site.URL})
		s := start(t, e)
		site.lost.Store(true)
		require.ErrorContains(t, lost(t, e, s, call("note", `{"word":"a"}`)), "session not found")
	})
	t.Run("stdio", func(t *testing.T) {
		e := open(t, mcp.Config{Command: []string{os.Args[0], serveArgument}})
		s := start(t, e)
		require.ErrorContains(t, lost(t, e, s, call("exit", `{}`)), "the battery is empty")
	})
}

// A call without an end is the model's mistake only if the server answers a ping.
// A killed process leaves its sessions open. The next process of the run ends them.
func TestOldSessionsAreEnded(t *testing.T) {
	site, dir := newSite(t), t.TempDir()
	process := func() env.Env {
		e := open(t, mcp.Config{URL: site.URL, Run: "7"})
		require.NoError(t, e.Abilities().Leases(t.Context(), dir))
		return e
	}
	killed := process()
	left := start(t, killed)
	step(t, killed, left, call("note", `{"word":"a"}`))
	require.Equal(t, "focus (run 7)", site.client.Load())
	next := process()
	_, _, err := killed.Step(t.Context(), left, call("note", `{"word":"b"}`))
	lost, ok := errors.AsType[*remote.Error](err)
	require.True(t, ok, "%v", err)
	require.Equal(t, remote.Lost, lost.Why)

	s, err := next.Reset(t.Context(), task)
	require.NoError(t, err)
	require.NoError(t, s.Session.Close())
	files, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, files, "no session is open")
}

func TestCallOverItsTimeLimit(t *testing.T) {
	site := newSite(t)
	e := open(t, mcp.Config{URL: site.URL, Limits: env.Limits{CallTime: 20 * time.Millisecond, Grace: time.Hour}})
	s := start(t, e)
	require.Equal(t, env.CauseToolTimeout, step(t, e, s, call("hang", `{}`)).Failure.Cause)
	site.breaks.Store(true)
	require.ErrorContains(t, lost(t, e, s, call("hang", `{}`)), "does not answer a ping")
}

// A rollout waits for a server behind a proxy that says so, but not for one that refuses it.
func TestStatusSaysWhetherTheServerIsAway(t *testing.T) {
	for status, want := range map[int]remote.Cause{http.StatusServiceUnavailable: remote.Unreachable, http.StatusUnauthorized: remote.Refused} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		defer s.Close()
		e, err := mcp.New(mcp.Config{URL: s.URL})
		require.NoError(t, err)
		defer e.Abilities().Close()
		var failure *remote.Error
		require.ErrorAs(t, e.Abilities().Probe(t.Context()), &failure)
		require.Equal(t, want, failure.Why, status)
	}
}

func TestProbeSaysWhatToDo(t *testing.T) {
	missing := httptest.NewServer(http.NotFoundHandler())
	defer missing.Close()
	for name, c := range map[string]struct {
		config mcp.Config
		want   string
	}{
		"no server":     {mcp.Config{URL: "http://127.0.0.1:1/mcp"}, "url: the server does not answer: start it first"},
		"no final tool": {mcp.Config{URL: newSite(t).URL, FinalTools: []string{"submit"}}, `url: final_tools: the server has no tool "submit", only exit, hang, note`},
		"no program":    {mcp.Config{Command: []string{"no-such-program"}}, "command: server no-such-program: start it"},
		"no path":       {mcp.Config{URL: missing.URL}, "usually ends with /mcp"},
		"slow":          {mcp.Config{Command: []string{"python3", "-c", "input(); input()"}, RequestTime: 50 * time.Millisecond}, "no answer within request_time (50ms)"},
		"it ends":       {mcp.Config{Command: []string{"python3", "-c", "import nothing_like_it"}}, "No module named 'nothing_like_it'"},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := exec.LookPath("python3"); err != nil && slices.Contains(c.config.Command, "python3") {
				t.Skip("it needs python3")
			}
			e, err := mcp.New(c.config)
			require.NoError(t, err)
			require.ErrorContains(t, e.Abilities().Probe(t.Context()), c.want)
		})
	}
}

func TestConfig(t *testing.T) {
	for name, c := range map[string]struct {
		config mcp.Config
		want   string
	}{
		"neither":   {mcp.Config{}, "command: is missing"},
		"both":      {mcp.Config{Command: []string{"a"}, URL: "http://a"}, "use one of the two"},
		"useless":   {mcp.Config{Command: []string{"a"}, APIKeyEnv: "K"}, "api_key_env: remove it"},
		"no scheme": {mcp.Config{URL: "localhost:8000"}, `write "http://localhost:8000"`},
		"shared":    {mcp.Config{URL: "http://a", Sessions: -1, Ignore: "("}, "sessions: -1 is negative\nignore:"},
	} {
		t.Run(name, func(t *testing.T) { require.ErrorContains(t, c.config.Validate(), c.want) })
	}
}

func TestMetaNamesAMistake(t *testing.T) {
	e := open(t, mcp.Config{URL: newSite(t).URL})
	s := start(t, e)
	for word, shown := range map[string]string{"wrong": "no", "forbidden": "error: no"} {
		tr := step(t, e, s, call("note", `{"word":"`+word+`"}`))
		require.Equal(t, shown, tr.Observations[0].Content)
		require.Equal(t, new(rollout.ThisTurn), tr.MistakeTurn)
	}
	require.Nil(t, step(t, e, s, call("note", `{"word":"{\"mistake_turn\":\"this\"}"}`)).MistakeTurn)
}
