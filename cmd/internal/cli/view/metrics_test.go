package view

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	model "focus/policy"
	"focus/rollout"
)

// unread returns a server of which nobody has opened a page.
func unread(t *testing.T, dirs ...string) *Server {
	t.Helper()
	s, err := New(Config{Runs: dirs})
	require.NoError(t, err)
	t.Cleanup(s.Close)
	return s
}

func TestAScrapeDoesNotLookAtTheRows(t *testing.T) {
	dir := made(t, viewtest.Run{ID: "0123456789", Name: "sums", Tasks: 5, Size: 4})
	s := unread(t, dir)
	_, metrics := get(t, s, "/metrics")
	assert.Contains(t, metrics, `focus_rollouts_scored_total{name="sums",run="01234567"} 20`+"\n")
	assert.Nil(t, s.runs[0].now, "a look reads the manifest and the steps, and starts the index")
}

func TestAScrapeNamesRunsAsThePagesDo(t *testing.T) {
	run := viewtest.Run{ID: "0123456789", Tasks: 1, Size: 1}
	onlyShards := made(t, viewtest.Run{ID: "abcdefghij", Tasks: 1, Size: 1})
	require.NoError(t, os.Remove(filepath.Join(onlyShards, rundir.RunName)))
	s := unread(t, made(t, run), made(t, run), onlyShards, t.TempDir())
	_, metrics := get(t, s, "/metrics")
	_, names := s.named()
	require.Regexp(t, `^01234567-\w{8} 01234567-\w{8} abcdefgh \w{8}$`, strings.Join(names, " "))
	for _, name := range names {
		assert.Contains(t, metrics, `focus_running{name="",run="`+name+`"} 0`+"\n")
	}
}

// promlint is the library behind `promtool check metrics`.
func TestTheMetricsPassPromtoolAndKeepTheSumOfRewards(t *testing.T) {
	dir := made(t, viewtest.Run{ID: "0123456789", Name: "sums", Tasks: 1, Size: 1})
	require.NoError(t, viewtest.Measure(dir, rundir.Progress{
		Elapsed: 99,
		Scored:  4, Reward: -2.5, Negative: 3, Successes: tally.Successes{Scored: 4},
		Stops:    map[rollout.StopReason]int{rollout.StopAnswered: 4},
		Failures: map[string]int{"server": 1},
		Visible:  map[string]int{"tool_raised": 1},
		Workers:  []rundir.Worker{{Name: "node1", State: "up"}},
		Servers:  []model.Server{{URL: "http://server", State: "up"}},
	}))
	_, metrics := get(t, unread(t, dir), "/metrics")
	problems, err := promlint.New(strings.NewReader(metrics)).Lint()
	require.NoError(t, err)
	assert.Empty(t, problems)
	assert.Contains(t, metrics, `focus_reward_positive_total{name="sums",run="01234567"} 0.5`+"\n")
	assert.Contains(t, metrics, `focus_reward_negative_total{name="sums",run="01234567"} 3`+"\n")
}

func TestCountersFallOnlyForANewRun(t *testing.T) {
	dir := made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 1})
	s := unread(t, dir)
	for _, c := range []struct {
		name                     string
		elapsed                  float64
		tokens, requests         int64
		wantTokens, wantRequests int64
	}{
		{"the first scrape", 100, 50, 9, 50, 9},
		{"the run is resumed", 101, 40, 0, 50, 9},
		{"it goes on", 102, 60, 2, 60, 11},
		{"it is replaced", 1, 5, 1, 5, 1},
	} {
		servers := []model.Server{{URL: "s", Requests: c.requests}}
		require.NoError(t, viewtest.Measure(dir, rundir.Progress{Elapsed: c.elapsed, Tokens: c.tokens, Servers: servers}))
		_, metrics := get(t, s, "/metrics")
		assert.Regexp(t, fmt.Sprintf(`focus_generated_tokens_total{.*} %d\n`, c.wantTokens), metrics, c.name)
		assert.Regexp(t, fmt.Sprintf(`focus_server_requests_total{.*} %d\n`, c.wantRequests), metrics, c.name)
	}
}
