package view

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/cmd/internal/engine/tally"
	"focus/cmd/internal/job/rundir"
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
	require.Equal(t, []string{"01234567", "01234567-2", "abcdefgh", "4"}, s.names())
	for _, name := range s.names() {
		assert.Contains(t, metrics, `focus_running{name="",run="`+name+`"} 0`+"\n")
	}
}

// promlint is the library behind `promtool check metrics`.
func TestTheMetricsPassPromtoolAndKeepTheSumOfRewards(t *testing.T) {
	dir := made(t, viewtest.Run{ID: "0123456789", Name: "sums", Tasks: 1, Size: 1})
	require.NoError(t, viewtest.Measure(dir, rundir.Progress{
		Elapsed: 99,
		Scored:  4, Reward: -2.5, Successes: tally.Successes{Scored: 4},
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
	assert.Contains(t, metrics, `focus_reward_sum{name="sums",run="01234567"} -2.5`+"\n")
	assert.Contains(t, metrics, `focus_reward_count{name="sums",run="01234567"} 4`+"\n")
}
