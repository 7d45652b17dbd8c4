package gateway

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd/internal/e2e/backendtest"
	"focus/internal/fault/blame"
	"focus/internal/host/pausetime"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// pausedRig is a rig whose program has got one reply. Its second request waits, and a pause has lasted for ten minutes.
type pausedRig struct {
	*rig
	clock   *pausetime.Clock
	request obj
	waiting *openRequest
}

func inPause(t *testing.T, test func(*testing.T, pausedRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := pausedRig{rig: open(t), clock: new(pausetime.Clock)}
		backendtest.Override(&r.model.abilities).PausedTime = r.clock.Total
		r.request = body(user("hi"), r.chat("first", user("hi")), user("go on"))
		r.waiting = r.start(r.request)
		r.clock.Begin()
		time.Sleep(10 * time.Minute)
		test(t, r)
	})
}

// giveUp closes the connection of a request, as a client does at its timeout.
func giveUp(o *openRequest) {
	o.leave()
	synctest.Wait()
}

func (r pausedRig) requireNoReward(stop rollout.StopReason) {
	r.Helper()
	r.waiting.text <- "late"
	s, err := r.session.Finish(stop, nil)
	require.ErrorIs(r, err, errAbandoned)
	require.False(r, s.Done(), "a rollout that has ended is scored")
}

func TestARetryGetsItsReplyAfterAPause(t *testing.T) {
	t.Run("it joins the first request, however late in the pause", func(t *testing.T) {
		inPause(t, func(t *testing.T, r pausedRig) {
			giveUp(r.waiting)
			time.Sleep(10 * retryGracePeriod)
			second := r.send(r.request)
			r.clock.End()
			synctest.Wait()
			r.waiting.reply("late")
			require.Equal(t, http.StatusOK, second.status())
			require.Equal(t, "late", messageOf(second.response.Body.String())["content"])
			require.Equal(t, 10*time.Minute+10*retryGracePeriod, r.session.Waited(), "none of this is the program's own time")
			require.Equal(t, []row{mainRow(2)}, r.end().rows())
		})
	})
	t.Run("long after the pause it still gets that reply", func(t *testing.T) {
		inPause(t, func(t *testing.T, r pausedRig) {
			giveUp(r.waiting)
			r.clock.End()
			r.waiting.text <- "late"
			time.Sleep(2 * retryGracePeriod)
			require.Equal(t, "late", r.ask("other", r.request)["content"])
			require.Equal(t, []row{mainRow(2)}, r.end().rows())
		})
	})
}

func TestAProgramThatGivesUpInAPauseGetsNoReward(t *testing.T) {
	for name, test := range map[string]func(*testing.T, pausedRig){
		"it crashes": func(_ *testing.T, r pausedRig) {
			giveUp(r.waiting)
			r.requireNoReward(rollout.StopProgramFailed)
		},
		"it asks something else until its time is up": func(_ *testing.T, r pausedRig) {
			giveUp(r.waiting)
			r.clock.End()
			r.ask("other", body(user("hi"), assistant("first"), user("stop")))
			r.requireNoReward(rollout.StopTimeLimit)
		},
		"its retry after the pause gives up too": func(_ *testing.T, r pausedRig) {
			giveUp(r.waiting)
			r.clock.End()
			second := r.send(r.request)
			synctest.Wait()
			giveUp(second)
			r.requireNoReward(rollout.StopAnswered)
		},
	} {
		t.Run(name, func(t *testing.T) { inPause(t, test) })
	}
}

func TestAPauseCostsNoOtherRolloutItsReward(t *testing.T) {
	for name, test := range map[string]func(*testing.T, pausedRig){
		"the program waits": func(_ *testing.T, r pausedRig) {
			r.clock.End()
			r.waiting.reply("late")
			r.end()
		},
		"focus ends the program": func(_ *testing.T, r pausedRig) { r.endWith(rollout.StopTimeLimit, nil) },
		"a known agent has a request open in the background": func(_ *testing.T, r pausedRig) {
			r.model.KnownAgent = true
			r.clock.End()
			r.chat("done", user("another conversation"))
			r.end()
		},
	} {
		t.Run(name, func(t *testing.T) { inPause(t, test) })
	}
}

// memoryLog stands for the log of replies: it answers a request with a known seed at once.
type memoryLog struct {
	policy.Policy
	bySeed sync.Map
}

func (l *memoryLog) Generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	if logged, ok := l.bySeed.Load(sp.Seed); ok {
		return logged.(rollout.Completion), nil
	}
	began := time.Now()
	c, err := l.Policy.Generate(ctx, prompt, sp)
	c.Started = began
	if err == nil {
		l.bySeed.Store(sp.Seed, c)
	}
	return c, err
}

// playAll plays a program until it needs no further play. A reply takes a second, or ten if its prompt says "slow".
func playAll(t *testing.T, program func(r *rig, play int)) (s rollout.State, count int, err error) {
	r := open(t)
	r.willRun(func(ctx context.Context, call scripted.Call) ([]rollout.TokenID, error) {
		delay := time.Second
		if strings.Contains(call.Text(), "slow") {
			delay *= 10
		}
		time.Sleep(delay)
		return replyIDs("ok"), ctx.Err()
	})
	log := &memoryLog{Policy: r.policy}
	var plays Plays
	for again := true; again; count++ {
		r.session = r.gateway.Open(t.Context(), r.model, agent.Expansion{Task: rollout.Task{ID: "task"}, Branch: "0", Replies: log})
		plays.Prepare(r.session)
		program(r, count)
		s, _ = r.session.Finish(rollout.StopAnswered, nil)
		again, err = plays.Again(r.session)
	}
	return s, count, err
}

// askWithin reports whether a reply has come before the deadline.
func (r *rig) askWithin(deadline time.Duration, text string) bool {
	o := r.send(body(user(text)))
	select {
	case <-o.done:
		return o.response.Code == http.StatusOK
	case <-time.After(deadline):
		giveUp(o)
		return false
	}
}

func TestAnAbandonedRequestIsPlayedAgainFromTheLog(t *testing.T) {
	for name, c := range map[string]struct {
		program      func(r *rig, play int)
		plays, turns int
	}{
		"each of ten requests in turn": {func(r *rig, _ int) {
			for i := 0; i < 10 && r.askWithin(2*time.Second, fmt.Sprint("slow ", i)); {
				i++
			}
		}, 11, 10},
		"it goes on with a default": {func(r *rig, _ int) {
			for i := range 3 {
				r.askWithin(2*time.Second, fmt.Sprint("slow ", i))
			}
		}, 2, 3},
		"it ends with the connection open": {func(r *rig, _ int) {
			r.send(body(user("slow")))
			time.Sleep(time.Second)
		}, 2, 1},
		"a retry gets the reply": {func(r *rig, _ int) {
			for !r.askWithin(3*time.Second, "slow") {
				time.Sleep(time.Second)
			}
		}, 1, 1},
		"it races requests that differ in each play": {func(r *rig, play int) {
			for i := range 5 {
				fast, slow := r.send(body(user(fmt.Sprint("fast ", play, i)))), r.send(body(user(fmt.Sprint("slow ", play, i))))
				<-fast.done
				giveUp(slow)
			}
		}, 2, 10},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, plays, err := playAll(t, c.program)
				require.NoError(t, err)
				require.Equal(t, rollout.StopAnswered, s.Reason())
				require.Equal(t, c.plays, plays)
				require.Equal(t, c.turns, s.Len())
			})
		})
	}
}

func TestAProgramThatNoLogCanServeStopsTheJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, plays, err := playAll(t, func(r *rig, play int) { r.askWithin(2*time.Second, fmt.Sprint("slow ", play)) })
		require.Equal(t, blame.Job, blame.Of(err))
		require.Equal(t, maxPlaysInVain+1, plays)
		require.False(t, s.Done())
	})
}
