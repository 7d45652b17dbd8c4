package slowtest

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

// timedTest has a deadline of its own, or none if that is zero. It panics where a test would fail.
type timedTest struct {
	testing.TB
	deadline time.Time
}

func (t timedTest) Deadline() (time.Time, bool) { return t.deadline, !t.deadline.IsZero() }

func (timedTest) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

func TestWithoutADeadlineOnlyTheConditionEndsAWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		test := timedTest{TB: t}
		ctx := Context(test)
		due := time.Now().Add(20 * time.Minute)
		WaitUntil(test, "it is due", func() bool { return !time.Now().Before(due) })
		assert.WithinRange(t, time.Now(), due, due.Add(longestPause))
		assert.NoError(t, ctx.Err())
	})
}

func TestAWaitFailsInTimeToSayWhatItWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		test := timedTest{t, time.Now().Add(time.Minute)}
		assert.PanicsWithValue(t, "the time of the tests ran out while this one waited until it rains", func() {
			WaitUntil(test, "it rains", func() bool { return false })
		})
		assert.WithinDuration(t, test.deadline.Add(-timeToReport), time.Now(), longestPause)
		assert.NotPanics(t, func() { WaitUntil(test, "it is dry", func() bool { return true }) })
	})
}

func TestAContextEndsInTimeToCleanUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		test := timedTest{t, time.Now().Add(time.Minute)}
		<-Context(test).Done()
		assert.Equal(t, timeToReport, time.Until(test.deadline))
	})
}
