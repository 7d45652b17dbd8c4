package queue

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// JetStream serves those who wait in turn. Tickets that also come back in turn meet the same takers again.
func TestReturnedTicketsReachAnotherTaker(t *testing.T) {
	const pause, most = 100 * time.Millisecond, 100
	q := listen(t, token)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	takers, own := []*Taker{{Queue: q}, {Queue: q}}, []Ticket{}
	for i, key := range []string{"a", "b"} {
		require.NoError(t, q.Offer(ctx, key))
		own = append(own, must(takers[i].Take(ctx)))
	}
	var all sync.WaitGroup
	for i, ticket := range own {
		all.Go(func() {
			defer cancel()
			for range most {
				ticket.Return(pause)
				again, err := takers[i].Take(ctx)
				if err != nil || again.Key() != ticket.Key() {
					return
				}
				ticket = again
			}
			assert.Fail(t, "the taker got only its own ticket")
		})
		time.Sleep(pause / 2) // half a round apart; the server has no virtual time
	}
	all.Wait()
}
