package server

import (
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"focus/internal/host/account"
	"focus/rollout"
)

func TestTheWaitForAConnectionIsNoTimeOfTheServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slowly := func(req *http.Request) (*http.Response, error) {
			time.Sleep(time.Second)
			return repliesTo(req)
		}
		p := offline(t, &trip{answers: []func(*http.Request) (*http.Response, error){slowly}}, func(c *Config) { c.Connections = 1 })
		got := make([]rollout.Seconds, 2)
		var both sync.WaitGroup
		for i := range got {
			both.Go(func() {
				var clock account.Clock
				ctx := account.With(t.Context(), &clock)
				defer account.Begin(ctx, account.Request).End()
				_, err := p.Generate(ctx, prompt(1), sampling(4))
				assert.NoError(t, err)
				got[i] = clock.Seconds()
			})
		}
		both.Wait()
		assert.ElementsMatch(t, []rollout.Seconds{{Server: 1}, {Server: 1, Queue: 1}}, got)
	})
}
