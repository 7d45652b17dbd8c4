package replies

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/policy/scripted"
	"focus/rollout"
)

// slow returns a policy that needs so many seconds as the seed says.
func slow() *scripted.Policy {
	return scripted.New(func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(time.Duration(c.Sampling.Seed) * time.Second):
			return []rollout.TokenID{scripted.IMEnd}, nil
		}
	})
}

// Replies that were under way when the process died are counted when they are asked for again, in
// each life.
func TestRepliesThatWereCutOffAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		first := open(t, dir)
		src := first.source(slow())
		for _, seconds := range []int64{0, 1, 20, 21, 22} {
			go ask(t, src, "a", seconds)
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		// The first process dies here, and the second one 3 seconds later.
		second := open(t, dir)
		require.Zero(t, second.Counts().Resent, "nobody has asked again")
		for _, seconds := range []int64{0, 1, 20, 21} {
			go ask(t, second.source(slow()), "a", seconds)
		}
		time.Sleep(3 * time.Second)
		synctest.Wait()
		require.Equal(t, Counts{Replayed: 2, Asked: 2, Resent: 2}, second.Counts())
		third := open(t, dir)
		require.EqualValues(t, 2, third.Counts().Resent)
		ask(t, third.source(slow()), "a", 20)
		require.Equal(t, Counts{Asked: 1, Resent: 3}, third.Counts())
		time.Sleep(time.Minute) // the requests of the first lives end
	})
}

func TestARequestThatWasCutOffHidesNoReplyOfAnotherRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answered, cutOff := t.TempDir(), t.TempDir()
		ask(t, open(t, answered).source(slow()), "a", 20)
		go ask(t, open(t, cutOff).source(slow()), "a", 20)
		time.Sleep(2 * time.Second)
		synctest.Wait()
		both := open(t, t.TempDir(), answered, cutOff)
		ask(t, both.source(slow()), "a", 20)
		require.Zero(t, both.Counts().Asked)
		time.Sleep(time.Minute) // the request that was cut off ends
	})
}
