package cluster

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/cmd/internal/training"
	"focus/dataset"
	"focus/internal/batch/engine"
	"focus/internal/fault/blame"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestTwoRunsOnOneServerHaveTheRowsOfOneMachine(t *testing.T) {
	t.Parallel()
	q := server(t)
	url, mix := q.URL, "mix=[{name: a, tasks: {count: 3}}, {name: b, tasks: {count: 4}}]"
	o, plain := startOwner(t, Config{URL: url}, plan(nil), job.Options{})
	_, mixed := startOwner(t, Config{URL: url + "/mixed"}, plan(nil, mix), job.Options{})
	third := plan(nil)
	third.Workers = NewOwner(Config{URL: url, Access: token})
	_, err := third.Run(t.Context(), job.Options{Out: t.TempDir()})
	require.ErrorContains(t, err, "another run uses it")

	require.False(t, q.Ended(t.Context(), o.play.welcome.Run))
	only := startWorker(t, url, answer)
	startWorker(t, url+"/mixed", answer)
	startWorker(t, url+"/mixed", answer, "run.concurrency=8")
	sameRun(t, alone(t, mix), must(mixed.wait()))
	got := must(plain.wait())
	sameRun(t, alone(t), got)
	assert.True(t, q.Ended(t.Context(), o.play.welcome.Run))
	assert.Equal(t, 12, must(only.wait()).Groups)
	assert.Equal(t, []int64{24, got.Tokens}, []int64{int64(got.Workers[0].Rollouts), got.Workers[0].Tokens})
}

func TestRepliesTravelWithTheirTasks(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	url, want := server(t).URL, alone(t)
	_, run := startOwner(t, Config{URL: url}, plan(nil), job.Options{})
	script, stalled := stalling(1)
	first := startWorker(t, url, script)
	<-stalled
	first.stop()
	_, err := first.wait()
	require.ErrorIs(t, err, context.Canceled)
	assert.Equal(t, want.Turns-1, must(startWorker(t, url, answer).wait()).Replies.Asked)
	got := must(run.wait())
	sameRun(t, want, got)

	_, again := startOwner(t, Config{URL: url + "/again"}, plan(nil), job.Options{Reuse: got.Dir})
	startWorker(t, url+"/again", nil)
	sameRun(t, want, must(again.wait()))
	assert.Equal(t, want.Turns, must(again.wait()).Replies.Reused)
}

func TestAWorkerWaitsForTheNextOwner(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	url, options := server(t).URL, job.Options{Out: t.TempDir(), Resume: true}
	o, first := startOwner(t, Config{URL: url}, plan(nil), options)
	script, stalled := stalling(9)
	var resumed atomic.Bool
	w := startWorker(t, url, func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if resumed.Load() {
			return answer(ctx, c)
		}
		return script(ctx, c)
	})
	<-stalled
	until(t, o, func() bool { return o.held == 1 })
	first.stop()
	require.True(t, must(first.wait()).Stopped)
	resumed.Store(true)
	_, second := startOwner(t, Config{URL: url}, plan(nil), options)
	want := alone(t)
	sameRun(t, want, must(second.wait()))
	assert.Equal(t, want.Turns+1, must(w.wait()).Replies.Asked, "only the stalled request is sent twice")
}

func TestTasksThatTheQueueLosesAreSentAgain(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	q := server(t)
	o, run := startOwner(t, Config{URL: q.URL, Lease: 2 * time.Second}, plan(nil), job.Options{})
	until(t, o, func() bool { return len(o.tasks) > 0 })
	q.Delete(t.Context())
	startWorker(t, q.URL, answer)
	sameRun(t, alone(t), must(run.wait()))
}

// firstKey returns the task that an owner without workers offers.
func firstKey(t *testing.T, o *Owner) (key rollout.TaskID) {
	until(t, o, func() bool {
		for key = range o.tasks {
		}
		return key != ""
	})
	return key
}

func TestATaskThatKillsItsWorkersIsFailed(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	url := server(t).URL
	o, run := startOwner(t, Config{URL: url, Lease: 2 * time.Second}, plan(nil), job.Options{})
	key := firstKey(t, o)
	for i := range failAfter {
		o.change(func() { dieWith(&o.ledger, strconv.Itoa(i), key) })
	}
	startWorker(t, url, answer)
	got := must(run.wait())
	assert.Equal(t, []int{12, 2, 2, 22}, []int{got.Groups, got.Failed, got.Failures[causeWorkerDied], got.Scored})
	for g, err := range must(dataset.Read(got.Dir)).Groups(0) {
		require.NoError(t, err)
		assert.Equal(t, g.Task == key, g.Failed == 2)
	}
}

func TestTheOwnerChecksEachGroupAndTakesTheFirst(t *testing.T) {
	t.Parallel()
	q, source := server(t), must(dataset.Read(alone(t, "tasks.count=1").Dir))
	for i, c := range []struct {
		name, want string
		damage     func(dataset.Rows)
	}{
		{"undamaged", "", func(dataset.Rows) {}},
		{"another task", "not those of this task", func(r dataset.Rows) { r.Samples[0].TaskID = "other" }},
		{"a loss on the prompt", "was not sampled", func(r dataset.Rows) { r.Samples[0].LossMask[0] = 1 }},
	} {
		t.Run(c.name, func(t *testing.T) {
			var r result
			for s, err := range source.Samples() {
				r.Rows.Samples = append(r.Rows.Samples, must(s, err))
			}
			for n, err := range source.Nodes() {
				r.Rows.Nodes = append(r.Rows.Nodes, must(n, err))
			}
			c.damage(r.Rows)
			o, run := startOwner(t, Config{URL: q.URL + "/" + strconv.Itoa(i)}, plan(nil), job.Options{})
			d := delivery{claim{"late", firstKey(t, o)}, must(q.Pack(t.Context(), r))}
			require.False(t, must(o.play.receive(t.Context(), d)), "it has not joined this owner")
			o.change(func() { dieWith(&o.ledger, "late", d.Claim.Key) })
			for range 2 {
				require.Equal(t, c.want == "", must(o.play.receive(t.Context(), d)))
			}
			run.stop()
			got, err := run.wait()
			if c.want == "" {
				assert.Equal(t, 1, must(got, err).Groups)
			} else {
				assert.ErrorContains(t, err, c.want)
				assert.Zero(t, got.Groups)
			}
		})
	}
}

func TestAnUnfitWorkerSaysSoAndTakesNothing(t *testing.T) {
	q := server(t)
	o, run := startOwner(t, Config{URL: q.URL}, plan(nil, `policy.api_key="open: sesame"`), job.Options{})
	assert.NotContains(t, string(o.play.welcome.Job), "sesame")
	refused := func(want string, set ...string) {
		_, err := startWorker(t, q.URL, answer, set...).wait()
		assert.ErrorAs(t, err, new(UnfitError))
		assert.ErrorContains(t, err, want)
	}
	refused("set FOCUS_SECRET_POLICY_API_KEY")
	t.Setenv("FOCUS_SECRET_POLICY_API_KEY", "open: sesame")
	refused("do not change the training sequences", "seed=2")
	assert.Equal(t, build(), must(callHello.Ask(t.Context(), q, hello{"old", "~old", "v0.1.0"})))
	startWorker(t, q.URL, answer)
	lines := must(run.wait()).Workers
	require.Len(t, lines, 4)
	assert.Equal(t, []any{stateRefused, stateRefused, 12}, []any{lines[0].State, lines[1].State, lines[2].Groups})
	assert.Contains(t, lines[3].Reason, "has version v0.1.0")
}

func TestTheJobGivesUpWithItsLastWorker(t *testing.T) {
	t.Parallel()
	url := server(t).URL
	_, run := startOwner(t, Config{URL: url}, plan(nil), job.Options{})
	startWorker(t, url, func(context.Context, scripted.Call) ([]rollout.TokenID, error) {
		return nil, blame.Mark(blame.Job, errors.New("a package is missing"))
	})
	got, err := run.wait()
	assert.ErrorAs(t, err, new(*engine.GaveUpError))
	assert.ErrorContains(t, err, "a package is missing")
	assert.Equal(t, blame.ResumeAfterFix, blame.ResumeAfter(err))
	assert.Zero(t, got.Groups)
}

func TestOutagesLeaveTheirTaskForAResume(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	url := server(t).URL
	o, run := startOwner(t, Config{URL: url}, plan(nil), job.Options{})
	key := firstKey(t, o)
	var tries atomic.Int32
	startWorker(t, url, func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if from := policy.OriginOf(ctx); cmp.Or(from.Key, from.Session) != string(key) {
			return answer(ctx, c)
		}
		tries.Add(1)
		return nil, blame.Mark(blame.Outage, errors.New("the service is down"))
	}, "run.retries=-1", "run.give_up_after=100")
	got, err := run.wait()
	assert.ErrorContains(t, err, "1 of the groups lost a rollout to an outage")
	assert.Equal(t, blame.ResumeHelps, blame.ResumeAfter(err))
	assert.Equal(t, []int{11, 0, 2 * maxOutages}, []int{got.Groups, got.Failed, int(tries.Load())})
}

// Each reply begins with the version that the "servers" had when they sampled it.
func TestTokensHaveTheVersionOfTheirWeights(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	url, ctx := server(t).URL, t.Context()
	var weights atomic.Int32
	script := func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		return slices.Concat(scripted.Encode(strconv.Itoa(int(weights.Load()))), must(answer(ctx, c))), nil
	}
	s, p := training.New(training.Config{MaxStaleness: 1, Version: "0"}), plan(nil, "tasks.count=40", "run.concurrency=4")
	p.Mode = job.Trainer{Driver: s}
	o, run := startOwner(t, Config{URL: url}, p, job.Options{})
	o.change(func() { dieWith(&o.ledger, "cut off") })
	for step := range 5 {
		if step%2 == 0 {
			startWorker(t, url, script)
		}
		assert.LessOrEqual(t, must(s.Batch(ctx, 4)).Metrics["staleness/max"], 1.0)
		require.NoError(t, s.Pause(ctx))
		require.NoError(t, s.Resume(training.Moved{Version: rollout.PolicyVersion(strconv.Itoa(int(weights.Add(1))))}))
	}
	assert.True(t, must(o.answer(ctx, status{Member: "cut off", State: stateLeft})).Void)

	evaluation := plan(nil, "seed=9")
	evaluation.Policy, evaluation.Workers = o.job.Model.Policy, o.Beside()
	assert.Equal(t, 24, must(evaluation.Run(ctx, job.Options{Out: t.TempDir()})).Scored)

	run.stop()
	seen := map[rollout.PolicyVersion]bool{}
	for row, err := range must(dataset.Read(must(run.wait()).Dir)).Samples() {
		for _, span := range must(row, err).Spans {
			seen[span.Version] = true
			if span.Version != "" {
				require.Equal(t, scripted.Encode(string(span.Version))[0], row.TokenIDs[span.Start])
			}
		}
	}
	assert.Greater(t, len(seen), 3)
}
