package cluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"focus/internal/base/slowtest"
	"focus/internal/engine"
	"focus/internal/job"
	"focus/internal/tally"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestTheOwnerDecidesAboutFailuresOfIdleWorkers(t *testing.T) {
	counts := map[byte]tally.Tally{
		'+': {Finished: 2, Scored: 2},
		'-': {Finished: 2, Failed: 2},
		'0': {Finished: 2, Scored: 2, Rewards: map[string]tally.RewardCount{"r": {Scored: 2, Failed: 2, AsZero: 2}}},
	}
	const givesUp = -1
	for name, c := range map[string]struct {
		// A step is a worker, a task and how it ends. With ? it still plays; with ! the worker leaves after it.
		steps   []string
		written int
	}{
		"broken machines do not confirm each other": {[]string{"a1+", "b2-", "c2-", "d2-"}, 0},
		"a machine breaks late":                     {[]string{"a1+", "b2+", "b3-"}, 0},
		"a bad task before any group":               {[]string{"a1?", "b2-", "a2-"}, 0},
		"a bad task at the end":                     {[]string{"a1+", "b2+", "c3+", "a4-", "b4-"}, 1},
		"bad tasks at the start":                    {[]string{"b1-", "b2-", "a3+", "a1-", "a2-"}, 2},
		"a server breaks at the end":                {[]string{"a1+", "a2-", "b3-", "b2-", "a3-"}, givesUp},
		"all fails":                                 {[]string{"a1-"}, givesUp},
		"a reward never works":                      {[]string{"a10", "b10"}, givesUp},
		"only the broken machine is left":           {[]string{"a1+!", "b20"}, givesUp},
	} {
		p := &playing{Owner: NewOwner(Config{}), fed: true}
		p.Count, p.GiveUpAfter, p.Strategy.Rollouts = tally.TotalsFrom(tally.Tally{}), 100, 2
		for i, step := range c.steps {
			g := engine.Group{Task: rollout.Task{ID: rollout.TaskID(step[1:2])}, Count: counts[step[2]], Ended: time.Unix(int64(i), 0)}
			m := p.join(hello{Member: step[:1], Name: step[:1]}, g.Ended)
			if p.add(g.Task); step[2] != '+' {
				g.Doubt = &rollout.Failure{}
			}
			assert.Equal(t, play, p.take(claim{step[:1], g.Task.Key()}), name)
			if step[2] != '?' && p.weigh(m, g) {
				p.Count.Add(&g.Count)
				p.remove(g.Task.Key())
			} else if step[2] != '?' {
				assert.Equal(t, elsewhere, p.take(claim{step[:1], g.Task.Key()}), name)
			}
			if step[3:] == "!" {
				m.State = stateLeft
			}
		}
		due, err := p.due()
		assert.Len(t, due, max(0, c.written), name)
		assert.Equal(t, c.written == givesUp, err != nil, name)
	}
}

func TestAFailureOfAnIdleWorkerIsPlayedElsewhere(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	url, set := server(t).URL, []string{"tasks.count=3", "run.retries=-1", "run.give_up_after=100"}
	o, run := own(t, Config{URL: url}, plan(nil, set...), job.Options{})
	slow, release := context.WithCancel(t.Context())
	defer release()
	hire(t, url, func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		<-slow.Done()
		return answer(ctx, c)
	})
	until(t, o, func() bool { return o.held == 1 })
	broken := hire(t, url, func(context.Context, scripted.Call) ([]rollout.TokenID, error) { return nil, errors.New("broken") })
	until(t, o, func() bool { return len(o.doubts) == 2 })
	release()
	sameRun(t, alone(t, set...), must(run.wait()))
	_, err := broken.wait()
	assert.NoError(t, err, "it could have had bad tasks, so it stays")
}
