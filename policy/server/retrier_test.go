package server

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
)

// retrierOf returns a retrier for the replicas of a fleet. It repeats a request twice, without a wait.
func retrierOf(t *testing.T, f *fleet) *retrier {
	a := attempterOf(t, f)
	return &retrier{fleet: f, served: f.served, attempter: a, sender: a.sender, pauser: a.pauser, stats: f.stats, retries: 2}
}

func TestRetrierRepeatsOnlyWhatCanEndDifferently(t *testing.T) {
	for name, c := range map[string]struct {
		hosts    string
		status   int
		attempts int
	}{
		"a refusal":              {"a", http.StatusBadRequest, 1},
		"an error of the server": {"a", http.StatusInternalServerError, 3},
		"each retry asks two":    {"a b", http.StatusInternalServerError, 6},
	} {
		line := &trip{answers: []func(*http.Request) (*http.Response, error){status(c.status)}}
		f := fleetOf(replicasAt(t, line, c.hosts))
		conv := f.pool.Begin("")
		_, _, err := retrierOf(t, f).request(t.Context(), conv, shortRequest())
		conv.End()
		assert.Equal(t, c.status, statusOf(err), name)
		assert.Len(t, line.at, c.attempts, name)
		assert.EqualValues(t, c.attempts-1, f.stats.retried.Load(), name)
	}
}
