package metrics

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cluster"
	"focus/cmd/internal/training"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/fault/secret"
	"focus/policy"
	"focus/rollout"
)

func get(p *Process, path string) (int, string) {
	answer := httptest.NewRecorder()
	p.handler().ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "http://10-1-2-3.default.pod:9464"+path, nil))
	return answer.Code, answer.Body.String()
}

// scrape returns the lines of the metrics of focus, without their prefix and the label command.
func scrape(t *testing.T, p *Process) (lines []string) {
	t.Helper()
	status, text := get(p, "/metrics")
	require.Equal(t, http.StatusOK, status)
	own := fmt.Sprintf("command=%q", p.command)
	short := strings.NewReplacer("{"+own+"}", "", own+",", "", ","+own, "")
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(strings.TrimSpace(line), "focus_"); ok {
			lines = append(lines, short.Replace(rest))
		}
	}
	return lines
}

func begun(before tally.Tally) *Process {
	p := New("run", &secret.Set{})
	p.Began(before)
	return p
}

func TestCountersLeaveOutEarlierProcessesAndNeverFall(t *testing.T) {
	before := tally.Tally{Finished: 100, Scored: 100, Reward: 50, Tokens: 1000, Failures: map[string]int{"raised": 7}}
	before.Seconds = tally.Account{Rollouts: 100, Mean: rollout.Seconds{Server: 2}}
	p := begun(before)
	assert.Subset(t, scrape(t, p), []string{"generated_tokens_total 0", "reward_positive_total 0", "rollouts_finished 100"})

	now := tally.Tally{Finished: 110, Scored: 108, Reward: 53, Negative: 2, Tokens: 1300, Failures: map[string]int{"raised": 9}}
	now.Seconds = tally.Account{Rollouts: 110, Mean: rollout.Seconds{Server: 3}}
	p.Report(rundir.Progress{Tally: now, Dropped: 2, Waiting: 5, Waited: 61, Bound: tally.Bound{By: "run.concurrency", Share: 0.75}})
	assert.Subset(t, scrape(t, p), []string{
		"generated_tokens_total 300", "reward_positive_total 5", "reward_negative_total 2", "rollouts_finished 110", `failures_total{cause="raised"} 2`,
		`rollout_seconds_total{part="server"} 130`, `groups_dropped_total{reason="outage"} 2`, "rollouts_waiting 5", "outage_seconds 61",
		`bound_ratio{by="run.concurrency"} 0.75`,
	})

	now.Tokens = 1200 // a group has started again
	p.Report(rundir.Progress{Tally: now})
	assert.Subset(t, scrape(t, p), []string{"generated_tokens_total 300", "rollouts_waiting 0"})
}

func TestATrainingHasItsSteps(t *testing.T) {
	p := begun(tally.Tally{})
	p.Training = func() training.Totals {
		return training.Totals{
			Steps: 3, Updates: 40, Waited: 1.5, Staleness: map[int]int{0: 4, 1: 6, 3: 2, 50: 1},
			Dropped: training.Dropped{Stale: 1, ZeroSpread: 2, Failed: 3, Outage: 4}, Bound: tally.Bound{By: "rewards", Share: 0.5},
		}
	}
	p.Report(rundir.Progress{Dropped: 4})
	assert.Subset(t, scrape(t, p), []string{
		"steps_total 3", "weight_updates 40", "trainer_wait_seconds_total 1.5", `bound_ratio{by="rewards"} 0.5`,
		`groups_dropped_total{reason="stale"} 1`, `groups_dropped_total{reason="zero_spread"} 2`,
		`groups_dropped_total{reason="failed"} 3`, `groups_dropped_total{reason="outage"} 4`,
		`group_staleness_bucket{le="0"} 4`, `group_staleness_bucket{le="2"} 10`, `group_staleness_bucket{le="32"} 12`,
		"group_staleness_count 13", "group_staleness_sum 62",
	})
}

func TestAWaitThatWasNotMeasuredIsNotZero(t *testing.T) {
	p := begun(tally.Tally{})
	p.Training = func() training.Totals { return training.Totals{Steps: 3} }
	lines := scrape(t, p)
	assert.Contains(t, lines, "steps_total 3")
	assert.NotContains(t, lines, "trainer_wait_seconds_total 0")
}

func TestLabelsHaveNoTextAndNoSecret(t *testing.T) {
	p := New("run", secret.Of(secret.With(t.Context(), "SECRET_TOKEN")))
	p.Began(tally.Tally{})
	p.Report(rundir.Progress{
		Visible: map[string]int{"What is the SECRET word?": 1, "bad-SECRET_TOKEN": 2, "\xff": 4},
		Servers: []policy.Server{
			{URL: "http://me:SECRET@gpu:8000/SECRET/a?k=SECRET", State: policy.ServerDown, Reason: "SECRET", Version: "SECRET", Requests: 1},
			{URL: "http://gpu:8000/b", State: policy.ServerUp, Requests: 2},
		},
		Workers: []rundir.Worker{{Name: "SECRET", State: "failed", Reason: "SECRET"}},
		Bound:   tally.Bound{By: "servers", Reason: "SECRET"},
	})
	lines := scrape(t, p)
	assert.NotContains(t, strings.Join(lines, "\n"), "SECRET")
	assert.Subset(t, lines, []string{`mistakes_total{cause="other"} 7`, `server_requests_total{server="http://gpu:8000"} 3`, `workers{state="failed"} 1`})
}

func TestAScrapeDoesNotGrowWithTheRun(t *testing.T) {
	linesAfter := func(n int) int {
		now := rundir.Progress{Failures: map[string]int{}}
		for i := range n {
			now.Failures[fmt.Sprint("cause-", i)] = 1
			now.Servers = append(now.Servers, policy.Server{URL: fmt.Sprint("http://gpu-", i), State: policy.ServerLeft})
			now.Workers = append(now.Workers, rundir.Worker{Name: fmt.Sprint(i), State: "lost"})
		}
		p := begun(tally.Tally{})
		p.Report(now)
		return len(scrape(t, p))
	}
	assert.Equal(t, linesAfter(100), linesAfter(1000))
}

func TestOnlyAFailedJobIsUnhealthy(t *testing.T) {
	for name, c := range map[string]struct {
		do     func(*Process)
		state  string
		status int
	}{
		"a job that starts":      {func(*Process) {}, "starting", 200},
		"an outage":              {func(p *Process) { p.Began(tally.Tally{}); p.Report(rundir.Progress{Waiting: 8, Waited: 800}) }, "running", 200},
		"a worker that waits":    {func(p *Process) { p.Watch(cluster.Activity{Up: true}) }, "waiting_for_coordinator", 200},
		"a worker that joins":    {func(p *Process) { p.Watch(cluster.Activity{Answered: true}) }, "starting", 200},
		"a worker that is up":    {func(p *Process) { p.Watch(cluster.Activity{Answered: true, Up: true}) }, "running", 200},
		"a job that was stopped": {func(p *Process) { p.End(nil) }, "ended", 200},
		"a job that gave up":     {func(p *Process) { p.End(errors.New("a text of a task")) }, "failed", 503},
	} {
		p := New("job", &secret.Set{})
		c.do(p)
		status, text := get(p, "/healthz")
		assert.Equal(t, c.status, status, name)
		assert.Equal(t, c.state+"\n", text, name)
		assert.Contains(t, scrape(t, p), fmt.Sprintf("state{state=%q} 1", c.state), name)
	}
}
