package cluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"focus/cmd/internal/job"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/testkit/slowtest"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestTheOwnerDecidesAboutFailures(t *testing.T) {
	good, bad := engine.Streak{Good: 2}, engine.Streak{Failed: 2}
	results := map[byte]engine.Results{'+': {Plays: good, Rewards: good, Searches: good}, '-': {Plays: bad}, '0': {Plays: good, Rewards: bad}}
	results['r'] = engine.Results{Plays: engine.Streak{Good: 1, Refused: engine.Refusals{Count: 1}}, Rewards: good}
	results['c'] = engine.Results{Plays: good, Rewards: good, Credit: bad}
	results['s'] = engine.Results{Searches: bad}
	const givesUp = -1
	for _, c := range []struct {
		name string
		// A step is a worker, a task and how it ends. With ? it still plays; with ! the worker leaves after it.
		// With ~ an asynchronous trainer waits for the task.
		steps   []string
		written int
	}{
		{"broken machines do not confirm each other", []string{"a1+", "b2-", "c2-", "d2-"}, 0},
		{"a machine breaks late", []string{"a1+", "b2+", "b3-"}, 0},
		{"a bad task before any group", []string{"a1?", "b2-", "a2-"}, 0},
		{"a bad task at the end", []string{"a1+", "b2+", "c3+", "a4-", "b4-"}, 1},
		{"bad tasks at the start", []string{"b1-", "b2-", "a3+", "a1-", "a2-"}, 2},
		{"a server breaks at the end", []string{"a1+", "a2-", "b3-", "b2-", "a3-"}, givesUp},
		{"a bad task while others play", []string{"a1-", "a2+", "a3?"}, 1},
		{"too soon after a failure", []string{"a1+", "a2-", "a3?"}, 0},
		{"a streamed group does not wait", []string{"a1+", "a2-~", "a3?"}, 1},
		{"all fails", []string{"a1-"}, givesUp},
		{"a reward never works", []string{"a10", "b10"}, givesUp},
		{"a credit never works", []string{"a1c", "b1c"}, givesUp},
		{"a search never works", []string{"a1s", "b1s"}, givesUp},
		{"a search fails on the last tasks", []string{"a1+", "a2s", "a3s"}, 2},
		{"a refused request in a small job", []string{"a1+", "a2r"}, givesUp},
		{"three refused requests while others play", []string{"a1r", "b2r", "c3r", "a4?"}, givesUp},
		{"one refused request on three workers", []string{"a1r", "b1r", "c1r", "a4?"}, 1},
		{"only the broken machine is left", []string{"a1+!", "b20"}, givesUp},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := &ownerRun{Owner: NewOwner(Config{}), feedEnded: true}
			p.Concurrency, p.Strategy.Rollouts = 2, 2
			p.sources[""] = source{engine.NewBreaker[rollout.TaskID](engine.GiveUp{After: 100}, engine.Earlier{}), map[*rundir.Worker]bool{}}
			for _, step := range c.steps {
				g := engine.Group{Task: rollout.Task{ID: rollout.TaskID(step[1:2])}, Results: results[step[2]]}
				m := p.join(hello{Member: step[:1], Name: step[:1]}, time.Now())
				p.add(g.Task)
				p.tasks[g.Task.Key()].streamed = step[3:] == "~"
				if step[2] != '+' {
					g.Failure = &rollout.Failure{}
				}
				assert.Equal(t, play, p.take(claim{step[:1], g.Task.Key()}))
				if step[2] != '?' && p.recordResult(m, g) {
					p.remove(g.Task.Key())
				} else if step[2] != '?' {
					assert.Equal(t, tryElsewhere, p.take(claim{step[:1], g.Task.Key()}))
				}
				if step[3:] == "!" {
					m.State = stateLeft
				}
			}
			due, err := p.due(time.Now().Add(time.Second))
			assert.Len(t, due, max(0, c.written))
			assert.Equal(t, c.written == givesUp, err != nil || p.err != nil)
		})
	}
}

func TestTheOwnerOfATrainingGivesUpAfterFourBadTasks(t *testing.T) {
	p := &ownerRun{Owner: NewOwner(Config{})}
	p.sources[""] = source{engine.NewBreaker[rollout.TaskID](engine.GiveUp{After: 100}, engine.Earlier{}), map[*rundir.Worker]bool{}}
	broke := engine.Results{Plays: engine.Streak{Good: 2}, Rewards: engine.Streak{Failed: 2}}
	for _, id := range []rollout.TaskID{"1", "2", "3", "4"} {
		assert.NoError(t, p.atRest(), "before task %s", id)
		g := engine.Group{Task: rollout.Task{ID: id}, Results: broke, Failure: &rollout.Failure{}}
		p.add(g.Task)
		for _, name := range []string{"a", "b"} {
			p.recordResult(p.join(hello{Member: name, Name: name}, time.Now()), g)
		}
	}
	assert.ErrorAs(t, p.atRest(), new(*engine.GaveUpError))
}

func TestAFailureOfAnIdleWorkerIsPlayedElsewhere(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	url, set := server(t).URL, []string{"tasks.count=3", "run.retries=-1", "run.give_up_after=100"}
	o, run := startOwner(t, Config{URL: url}, plan(nil, set...), job.Options{})
	slow, release := context.WithCancel(t.Context())
	defer release()
	startWorker(t, url, func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		<-slow.Done()
		return answer(ctx, c)
	})
	until(t, o, func() bool { return o.held == 1 })
	broken := startWorker(t, url, func(context.Context, scripted.Call) ([]rollout.TokenID, error) { return nil, errors.New("broken") })
	until(t, o, func() bool { return len(o.failed) == 2 })
	release()
	sameRun(t, alone(t, set...), must(run.wait()))
	_, err := broken.wait()
	assert.NoError(t, err, "it could have had bad tasks, so it stays")
}
