package program

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/run/tally"
	"focus/rollout"
)

func TestARefusalIsNoRewardAndNoErrorToTryAgain(t *testing.T) {
	for _, c := range []struct {
		name    string
		program outsider
	}{
		{"the program gives a reward", outsider{requests: 1, reward: new(1.0)}},
		{"it crashes", outsider{requests: 1, failure: "NotFoundError"}},
		{"it has asked nothing else", outsider{failure: "NotFoundError"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newRig(t, Config{}, Job{MustReward: true})
			var program sync.WaitGroup
			defer program.Wait()
			program.Go(func() {
				arguments, _ := r.job.Rollouts.Take(t.Context())
				for range c.program.requests {
					ask(t, arguments)
				}
				request, _ := http.NewRequest(http.MethodPost, fmt.Sprint(arguments["base_url"], "/embeddings"), strings.NewReader("{}"))
				request.Header.Set("Authorization", fmt.Sprint("Bearer ", arguments["api_key"]))
				answer, err := http.DefaultClient.Do(request)
				if assert.NoError(t, err) {
					assert.NoError(t, answer.Body.Close())
				}
				assert.NoError(t, r.job.Rollouts.End(Ending{ID: fmt.Sprint(arguments["id"]), Reward: c.program.reward, Error: c.program.failure}))
			})
			s, err := r.end(t.Context(), expansion("a", "{}"))
			require.NoError(t, err)
			assert.Equal(t, rollout.StopFailed, s.Reason())
			assert.Equal(t, tally.RefusedRequest, s.Failure.Cause)
			assert.Nil(t, s.Settled)
		})
	}
}
