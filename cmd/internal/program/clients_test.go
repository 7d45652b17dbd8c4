package program

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/mcp"
	"focus/env/python"
	"focus/env/reward"
	"focus/internal/fault/blame"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

const clientsDir = "../../../internal/fault/blame/testdata/clients"

// verdictsOfClients follows from what the service did in each case, and not from the error that its client raised.
func verdictsOfClients() map[string]blame.Verdict {
	want := map[string]blame.Verdict{}
	set := func(v blame.Verdict, client string, cases ...string) {
		for _, c := range cases {
			want[client+" "+c] = v
		}
	}
	set(blame.Outage, "psycopg", "refused", "hung up", "hung up before", "shutdown")
	set(blame.Policy, "psycopg", "slow query", "syntax")
	set(blame.Outage, "pymongo", "refused", "hung up")
	set(blame.Policy, "pymongo", "bad name")
	set(blame.Outage, "redis", "refused", "hung up", "timeout", "loading")
	set(blame.Policy, "redis", "wrong type")
	set(blame.Outage, "grpc", "refused", "timeout", "unavailable")
	set(blame.Policy, "grpc", "bad argument")
	for _, client := range []string{"requests", "httpx", "aiohttp"} {
		set(blame.Outage, client, "refused", "hung up", "timeout", "401", "429", "500", "503", "529")
		set(blame.Policy, client, "400")
	}
	for _, client := range []string{"openai", "anthropic"} {
		set(blame.Outage, client, "refused", "hung up", "timeout", "429", "500", "503", "529", "stream")
		set(blame.Policy, client, "400")
		set(blame.Job, client, "401")
	}
	set(blame.Job, "anthropic", "no credit")
	return want
}

// verdictOfAction plays one action, and returns Policy if the environment has answered it.
func verdictOfAction(t *testing.T, e env.Env, task rollout.Task, a rollout.Action) blame.Verdict {
	start, err := e.Reset(t.Context(), task)
	require.NoError(t, err)
	defer func() { assert.NoError(t, start.Session.Close()) }()
	_, tr, err := e.Step(t.Context(), start.Session, a)
	if err != nil {
		t.Log(err)
		return blame.Of(err)
	}
	require.NotNil(t, tr.Failure, "the client has not failed")
	t.Log(tr.Failure.Detail)
	return blame.Of(tr.Failure)
}

func callOfLookUp(arguments string) rollout.Action {
	return rollout.Calls{Calls: []rollout.ToolCall{{ID: "1", Name: "look_up", Arguments: []byte(arguments)}}}
}

// With FOCUS_CLIENTS_PYTHON, the real clients fail again. Without it, their recorded errors are raised.
func TestEachErrorOfAClientHasOneVerdictOnAllPaths(t *testing.T) {
	slowtest.Mark(t)
	interpreter, err := exec.LookPath(cmp.Or(os.Getenv("FOCUS_CLIENTS_PYTHON"), "python3"))
	if err != nil {
		t.Skip("needs python3")
	}
	t.Setenv("PYTHONDONTWRITEBYTECODE", "1")
	file, err := filepath.Abs(filepath.Join(clientsDir, "paths.py"))
	require.NoError(t, err)
	host := python.New(python.Config{Interpreter: interpreter, Workers: 1, Limit: time.Minute})
	t.Cleanup(func() { require.NoError(t, host.Close()) })
	probed := func(e env.Env) env.Env {
		require.NoError(t, e.Abilities().Probe(t.Context()))
		return e
	}
	tool := probed(host.Env(python.EnvConfig{Path: file, Name: "Tool"}, 0))
	step := probed(host.Env(python.EnvConfig{Path: file, Name: "Step", Convention: "gymnasium"}, 0))
	scorer, err := host.Reward(t.Context(), python.RewardConfig{Path: file, Name: "reward"})
	require.NoError(t, err)
	served := mcp.Config{Command: []string{interpreter, file, "serve"}}
	served.Limits.CallTime = time.Minute // the first call of each client imports it, which takes long on a busy machine
	server, err := mcp.New(served)
	require.NoError(t, err)
	session, err := probed(server).Reset(t.Context(), rollout.Task{Messages: []rollout.Message{rollout.User("go")}})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, session.Session.Close()) })
	function := newRig(t, Config{Path: file}, Job{Python: host})
	command := newRig(t, Config{Command: []string{interpreter, file}}, Job{})

	var recorded map[string]any
	text, err := os.ReadFile(filepath.Join(clientsDir, "errors.json"))
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &recorded))
	want := verdictsOfClients()
	names := slices.Sorted(maps.Keys(want))
	require.Equal(t, slices.Sorted(maps.Keys(recorded)), names)

	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			row := fmt.Sprintf(`{"error": %q}`, name)
			task := expansion("a", row).Task
			assert.Equal(t, want[name], verdictOfAction(t, tool, task, callOfLookUp("{}")), "in a tool")
			assert.Equal(t, want[name], verdictOfAction(t, step, task, rollout.Text{Content: "ok"}), "in step")
			score := scorer.Score(t.Context(), []reward.Sample{{Task: task, Text: "ok"}})[0]
			assert.Equal(t, want[name], blame.Of(score.Failure), "in a reward: %v", score.Failure)
			assert.Equal(t, want[name], verdictOf(t, function, row), "in a function")
			assert.Equal(t, want[name], verdictOf(t, command, row), "in a command")
			_, tr, err := server.Step(t.Context(), session.Session, callOfLookUp(fmt.Sprintf(`{"error": "%x"}`, name)))
			if err == nil {
				err = tr.Failure
			}
			assert.Equal(t, want[name], blame.Of(err), "in a tool server: %v", err)
		})
	}
}
