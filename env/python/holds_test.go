package python

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/host/account"
)

func TestAWaitCountsForWhatHoldsTheWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &process{calls: make(chan *call, 8)}
		s := &slot{proc: p, life: 1}
		h := &Host{slots: []*slot{s}}
		h.job = h
		send := func(a account.Activity) *call {
			c := &call{home: s, activity: a}
			require.NoError(t, h.queue(c))
			return c
		}
		reward := send(account.Reward)
		time.Sleep(time.Second)
		step := send(account.Environment)
		time.Sleep(4 * time.Second)
		h.readCaller(s, p, []byte(`{"id": 1,"ok":{}}`))
		time.Sleep(time.Second)
		h.readCaller(s, p, []byte(`{"id": 2,"ok":{}}`))
		require.Zero(t, reward.others)
		require.Equal(t, account.Times{account.Reward: 4 * time.Second}, step.others)

		step = send(account.Environment)
		time.Sleep(3 * time.Second)
		h.readCaller(s, p, []byte(`{"held": 60, "by": 0}`))
		time.Sleep(time.Second)
		h.readCaller(s, p, []byte(`{"id": 3,"ok":{}}`))
		require.Equal(t, account.Times{account.Waiting: 3 * time.Second}, step.others, "the caller was sampling")

		require.NoError(t, h.queue(&call{home: s, together: true, activity: account.Reward}))
		step = send(account.Environment)
		time.Sleep(2 * time.Second)
		h.readCaller(s, p, []byte(`{"held": 2, "by": 4}`))
		h.readCaller(s, p, []byte(`{"id": 5,"ok":{}}`))
		require.Equal(t, account.Times{account.Reward: 2 * time.Second}, step.others, "an async reward has blocked")
	})
}
