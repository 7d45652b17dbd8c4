package program

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/python"
	"focus/internal/batch/facts"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

func TestARefusalIsNoRewardAndNoErrorToTryAgain(t *testing.T) {
	for _, c := range []struct {
		name    string
		program outsider
	}{
		{"the program gives a reward", outsider{requests: 1, reward: new(1.0)}},
		{"it crashes", outsider{requests: 1, failure: "NotFoundError"}},
		{"it has asked nothing else", outsider{failure: "NotFoundError"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newRig(t, Config{}, Job{MustReward: true})
			var program sync.WaitGroup
			defer program.Wait()
			program.Go(func() {
				arguments, _ := r.job.Rollouts.Take(t.Context())
				for range c.program.requests {
					ask(t, arguments)
				}
				request, _ := http.NewRequest(http.MethodPost, fmt.Sprint(arguments["base_url"], "/embeddings"), strings.NewReader("{}"))
				request.Header.Set("Authorization", fmt.Sprint("Bearer ", arguments["api_key"]))
				answer, err := http.DefaultClient.Do(request)
				if assert.NoError(t, err) {
					assert.NoError(t, answer.Body.Close())
				}
				assert.NoError(t, r.job.Rollouts.End(Ending{ID: fmt.Sprint(arguments["id"]), Reward: c.program.reward, Error: c.program.failure}))
			})
			s, err := r.end(t.Context(), expansion("a", "{}"))
			require.NoError(t, err)
			assert.Equal(t, rollout.StopFailed, s.Reason())
			assert.Equal(t, facts.RefusedRequest, s.Failure.Cause)
			assert.Nil(t, s.Settled)
		})
	}
}

func requireRefused(t *testing.T, s rollout.State, name string) {
	t.Helper()
	require.Equal(t, rollout.StopFailed, s.Reason())
	assert.Equal(t, facts.RefusedRequest, s.Failure.Cause)
	assert.Contains(t, s.Failure.Detail, name)
	assert.Nil(t, s.Settled)
}

func TestARefusalOfAFunctionIsNoReward(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	file := filepath.Join(t.TempDir(), "agent.py")
	require.NoError(t, os.WriteFile(file, []byte(`
import json, urllib.error, urllib.request

async def play(row, messages, base_url, api_key):
    try:
        for fields in {}, {"logit_bias": {"1": 9}}:
            body = json.dumps({"messages": messages, **fields}).encode()
            request = urllib.request.Request(base_url + "/chat/completions", body, {"Authorization": "Bearer " + api_key})
            urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).read()
    except urllib.error.HTTPError:
        if not row["catches"]:
            raise
    return 0
`), 0o600))
	host := python.New(python.Config{Workers: 1})
	defer func() { require.NoError(t, host.Close()) }()
	r := newRig(t, Config{Path: file}, Job{Python: host, MustReward: true})
	for _, row := range []string{`{"catches": true}`, `{"catches": false}`} {
		t.Run(row, func(t *testing.T) {
			s, err := r.end(t.Context(), expansion("a", row))
			require.NoError(t, err)
			requireRefused(t, s, "logit_bias")
		})
	}
}

// askWithUnknownField adds the field trace to a message.
const askWithUnknownField = `ask '1", "trace": "x'`

func TestARefusalInTheSandboxGivesNoRewardAndLeavesTheEarlierBranchPoint(t *testing.T) {
	x := expansion("a", needsDone)
	x.Keep = true
	path, err := inSandbox(t, "ask; ask 1; "+askWithUnknownField+"; touch done").Play(t.Context(), x)
	require.NoError(t, err)
	require.Len(t, path, 2)
	requireRefused(t, path[1].State, "messages.trace")
}

func TestARefusalInABranchLeavesItWithoutAReward(t *testing.T) {
	r := inSandbox(t, "ask; ask 1; touch done")
	x := expansion("a", needsDone)
	x.Keep = true
	path, err := r.Play(t.Context(), x)
	require.NoError(t, err)
	require.Len(t, path, 2)
	require.Equal(t, new(1.0), outcomeOf(path[1].State))

	x.From = &path[0].State
	x.Branch = "1"
	s, err := inSandbox(t, "ask; ask 1; "+askWithUnknownField+"; touch done").end(t.Context(), x)
	require.NoError(t, err)
	requireRefused(t, s, "messages.trace")
	assert.Equal(t, 2, s.Len())
}
