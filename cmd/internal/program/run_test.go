package program

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/rollout"
)

func TestTheSafetyLimitIsAnOutageOnlyIfOtherTasksHangToo(t *testing.T) {
	for name, c := range map[string]struct {
		otherTask   rollout.TaskID
		otherEnds   bool
		timeout     time.Duration
		wantsOutage bool
	}{
		"another task hangs":               {otherTask: "b", wantsOutage: true},
		"only the same task hangs":         {otherTask: "a"},
		"another program ends by itself":   {otherTask: "b", otherEnds: true},
		"the job has chosen its own limit": {otherTask: "b", timeout: safetyTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, Config{Timeout: c.timeout}, Job{})
			var runs []*execution
			for _, id := range []rollout.TaskID{"a", c.otherTask} {
				x := expansion(id, "")
				// With this limit, each program has been silent for more than half of it.
				e := &execution{task: x.Task, limit: time.Nanosecond, session: r.job.Gateway.Open(t.Context(), r.Model, x)}
				arguments, err := r.arguments(e)
				require.NoError(t, err)
				ask(t, arguments)
				t.Cleanup(r.track(e))
				runs = append(runs, e)
			}
			if c.otherEnds {
				r.lastEnd = time.Now().Add(time.Hour)
			}
			err := r.sharedHang(runs[0], exit{timedOut: true})
			assert.Equal(t, c.wantsOutage, err != nil && blame.Of(err) == blame.Outage, err)
		})
	}
}
