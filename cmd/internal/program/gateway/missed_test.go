package gateway

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/host/pausetime"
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
		r.model.abilities.PausedTime = r.clock.Total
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
	s, err := r.session.Finish(stop, nil)
	require.ErrorContains(r, err, "raise the timeout or the retries of its client")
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
	t.Run("long after the pause it gets a new generation", func(t *testing.T) {
		inPause(t, func(t *testing.T, r pausedRig) {
			giveUp(r.waiting)
			r.clock.End()
			time.Sleep(2 * retryGracePeriod)
			r.ask("late", r.request)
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
		"it ends with the connection open": func(_ *testing.T, r pausedRig) { r.requireNoReward(rollout.StopAnswered) },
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
		"it repeats only one of two equal requests": func(_ *testing.T, r pausedRig) {
			second := r.start(r.request)
			time.Sleep(time.Second)
			giveUp(r.waiting)
			giveUp(second)
			r.clock.End()
			time.Sleep(2 * retryGracePeriod)
			r.ask("late", r.request)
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
		"a request in the background is open at the end": func(_ *testing.T, r pausedRig) {
			r.clock.End()
			r.chat("done", user("another conversation"))
			r.end()
		},
		"the program leaves a request that no pause has delayed": func(_ *testing.T, r pausedRig) {
			r.clock.End()
			r.waiting.reply("late")
			giveUp(r.start(body(user("never mind"))))
			r.end()
		},
	} {
		t.Run(name, func(t *testing.T) { inPause(t, test) })
	}
}
