package blame

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

var errService = errors.New("status 500")

// lasting returns a call that begins now, when it has ended.
func lasting(d time.Duration, tool, input string) Call {
	c := Call{Tool: tool, Input: []byte(input), Began: time.Now()}
	time.Sleep(d)
	c.Ended = time.Now()
	return c
}

// failsAgainAndAgain returns the verdict of the last of many tries, which is "" if the model is to blame.
func failsAgainAndAgain(ctx context.Context, l *Ledger, input string, between func()) Verdict {
	ctx = WithTries(ctx, "task")
	var err error
	for range enoughFailures {
		err = l.Failed(ctx, lasting(time.Second, "buy", input), errService)
		between()
	}
	return Of(err)
}

func TestAStatusIsTheModelsOnlyWhileOtherCallsWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Ledger
		l.Worked(lasting(time.Second, "buy", "tea"))
		time.Sleep(time.Second)
		assert.Equal(t, Outage, failsAgainAndAgain(t.Context(), &l, "rum", func() {}), "the service has gone down")
		look := func() { l.Worked(lasting(time.Second, "look", "")) }
		assert.Equal(t, Outage, failsAgainAndAgain(t.Context(), &l, "gin", look), "only another tool works")
		buy := func() { l.Worked(lasting(time.Second, "buy", "tea")) }
		assert.Empty(t, failsAgainAndAgain(t.Context(), &l, "ale", buy), "the service works for others")
		time.Sleep(time.Second)
		assert.Empty(t, failsAgainAndAgain(t.Context(), &l, "ale", func() {}), "the same mistake in the last rollout")
		assert.Equal(t, Outage, failsAgainAndAgain(t.Context(), &l, "tea", func() {}), "this call has worked before")
	})
}

func TestACallThatWasUnderWayProvesNothingAboutAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Ledger
		slow := Call{Tool: "buy", Input: []byte("tea"), Began: time.Now(), Ended: time.Now().Add(time.Hour)}
		assert.Equal(t, Outage, Of(l.Failed(WithTries(t.Context(), "other"), lasting(time.Second, "buy", "gin"), errService)))
		assert.Equal(t, Outage, failsAgainAndAgain(t.Context(), &l, "rum", func() { l.Worked(slow) }))
	})
}

func TestAHangIsTheModelsUnlessUnrelatedCallsHangToo(t *testing.T) {
	for name, c := range map[string]struct {
		otherTask, otherInput string
		othersWork            bool
		want                  Verdict
	}{
		"its group hangs":              {"a", `{"q":2}`, false, ""},
		"each task has the same sleep": {"b", `{"q":1}`, false, ""},
		"another task hangs":           {"b", `{"q":2}`, false, Outage},
		"two sleep, and others work":   {"b", `{"q":2}`, true, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			var l Ledger
			own := WithTries(t.Context(), "a")
			assert.Equal(t, Neighbour, Of(l.Hung(own, lasting(time.Minute, "run", `{"q":1}`), errService)), name)
			if c.othersWork {
				l.Worked(lasting(time.Second, "run", `{"q":3}`))
			}
			assert.Error(t, l.Hung(WithTries(t.Context(), c.otherTask), lasting(time.Minute, "run", c.otherInput), errService), name)
			assert.Equal(t, c.want, Of(l.Hung(own, lasting(time.Minute, "run", `{"q":1}`), errService)), name)
		})
	}
}

func TestCallsThatHangBeyondTheOutageWaitStopTheJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Ledger
		job := WithOutageWait(t.Context(), &OutageWait{Limit: 2 * time.Minute})
		a, b := WithTries(job, "a"), WithTries(job, "b")
		for _, ctx := range []context.Context{a, b} {
			assert.NotErrorIs(t, l.Hung(ctx, lasting(time.Minute, "build", "{}"), errService), ErrStillGone)
		}
		assert.ErrorIs(t, l.Hung(a, lasting(time.Minute, "build", "{}"), errService), ErrStillGone)
	})
}

func TestTheTextOfAServer(t *testing.T) {
	const broken = "Error executing tool get: Server error '500 Internal Server Error' for url 'http://a.test/x'"
	assert.Equal(t, Finding{Verdict: Outage, Error: broken, Disputed: true}, Outages{}.FindInText(broken, Model{}))
	assert.Equal(t, Policy, Outages{}.OfText(broken, Model{Arguments: [][]byte{[]byte(`{"url": "http://a.test/x"}`)}}))

	const missing = "Error executing tool buy: name 'math' is not defined"
	assert.Equal(t, "math", MissingName(missing, `{"item": "tea"}`))
	assert.Equal(t, "math", MissingName(`"NameError(\"name 'math' is not defined\")"`, ""))
	assert.Empty(t, MissingName(missing, `{"code": "math.pi"}`))
	assert.Empty(t, MissingName("Traceback (most recent call last):\nNameError: name 'solve' is not defined", ""))
}
